/*
 * paddock quota. UPDATE_QUOTA replaces a role's whole quota, so what is not named is read first.
 */
#include "cli/remote_io.h"
#include "cli/table.h"
#include "cli/tasks/scalars.h"

/* The quota objects of /roles: of one role, or (NULL) of all that have a quota. */
static int load_quotas(struct remote *r, const char *role, json_t **quotas)
{
	json_auto_t *roles = NULL;
	int rc = remote_master_list(r, "/roles", "roles", &roles);

	*quotas = json_array();
	DOC_EACH (each, roles) {
		bool has_quota = value_count(each.at, "quota.limit") > 0 ||
				 value_count(each.at, "quota.guarantee") > 0;

		if (has_quota && (role == NULL || value_is(each.at, "name", role)))
			json_array_append(*quotas, value_at(each.at, "quota"));
	}
	return rc;
}

/* {"cpus": 4} becomes {"cpus": {"value": 4}}. */
static json_t *as_values(json_t *scalars)
{
	json_t *values = json_object();

	DOC_MEMBERS (scalars, name, value)
		json_object_set_new(values, name, json_pack("{s:O}", "value", value));
	return values;
}

static int update(struct remote *r, const char *role)
{
	const struct cli *c = r->cli;
	json_auto_t *limits = json_object(), *guarantees = json_object(), *old = NULL;
	int rc = c->set.unset ? 0 : load_quotas(r, role, &old);

	json_object_update(limits, value_at(doc_last(old), "limit"));
	json_object_update(guarantees, value_at(doc_last(old), "guarantee"));
	for (size_t i = 1; rc == 0 && i < c->args.count; i++)
		rc = scalars_parse(limits, c->args.items[i], &r->err);
	if (rc == 0 && c->set.guarantee != NULL)
		rc = scalars_parse(guarantees, c->set.guarantee, &r->err);
	if (rc != 0)
		return rc;
	json_t *config = json_pack("{s:s, s:o, s:o}", "role", role, "limits", as_values(limits),
				   "guarantees", as_values(guarantees));
	json_t *fields = json_pack("{s:b, s:[o]}", "force", c->set.force_quota, "quota_configs",
				   config);

	return remote_master_call(r, "UPDATE_QUOTA", fields, NULL);
}

static void print_quotas(const json_t *quotas)
{
	static const char *const columns[] = { "limit", "guarantee", "consumed" };
	struct table t = table_new("role limit guarantee consumed");

	DOC_EACH (quota, quotas) {
		table_text(&t, value_str(quota.at, "role"));
		for (size_t i = 0; i < PK_COUNT(columns); i++) {
			struct pk_buf text = PK_BUF_INIT;

			scalars_format(value_at(quota.at, columns[i]), &text);
			table_take(&t, &text);
		}
	}
	table_print(&t, "no quota; paddock quota ROLE cpus=4 mem=8GiB sets one");
}

int cmd_quota(struct remote *r)
{
	const struct cli *c = r->cli;
	const char *role = c->args.count > 0 ? c->args.items[0] : NULL;
	bool changes = c->args.count > 1 || c->set.guarantee != NULL || c->set.unset;
	json_auto_t *quotas = NULL;

	if (role != NULL ? strchr(role, '=') != NULL : changes)
		return pk_err_set(&r->err, PK_EINVAL,
				  "name the role first: paddock quota dev cpus=4");
	int rc = changes ? update(r, role) : 0;
	if (rc == 0)
		rc = load_quotas(r, role, &quotas);
	if (rc == 0 && c->set.json)
		doc_print(quotas);
	else if (rc == 0)
		print_quotas(quotas);
	return rc;
}
