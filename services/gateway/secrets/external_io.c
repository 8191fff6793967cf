/* Reads from Vault or AWS by a secret's name, and the steps that the routes for their settings share. */
#include "secrets/secrets_impl.h"

#include "api/json_tree.h"

int external_find(const struct secrets *s, const char *name, struct external_secret *out,
		  struct pk_err *err)
{
	*out = (struct external_secret){ .in_aws = secret_name_in_aws(name) != NULL };
	if (out->in_aws) {
		out->settings = s->aws != NULL ? aws_settings(s->aws) : NULL;
		return aws_reference_parse(&out->reference, secret_name_in_aws(name), err);
	}
	out->settings = s->vault != NULL ? vault_settings(s->vault) : NULL;
	return vault_reference_parse(&out->reference, secret_name_in_vault(name), err);
}

int external_read(struct secrets *s, const struct external_secret *e, const char *user,
		  external_done_f *done, void *owner, struct pk_err *err)
{
	if (e->settings == NULL)
		return (*err = e->in_aws ? s->no_aws : s->no_vault).code;
	if (user != NULL && (e->in_aws ? aws_check_user : vault_check_user)(
				    e->settings, e->reference.path, user, err) != 0)
		return err->code;
	if (e->in_aws)
		return aws_read(s->aws, &e->reference, done, owner, err);
	vault_read(s->vault, &e->reference, done, owner);
	return 0;
}

int64_t external_refresh_s(const struct secrets *s)
{
	int64_t vault = s->vault != NULL ? value_int(vault_settings(s->vault), "refresh_s") : 0;
	int64_t aws = s->aws != NULL ? value_int(aws_settings(s->aws), "refresh_s") : 0;

	return vault == 0 || (aws != 0 && aws < vault) ? aws : vault;
}

/* ---- settings ---- */

json_t *external_settings_body(const struct pending *c, struct pk_err *err)
{
	json_auto_t *body = json_tree_parse_file(net_http_body(c->q.http), err);

	if (body == NULL || json_is_object(body))
		return json_incref(body);
	pk_err_set(err, PK_EINVAL, "the settings are a JSON object");
	return NULL;
}

void external_on_state(void *owner, struct pk_bytes value, const struct pk_err *result)
{
	struct pending *c = owner;

	pk_ignore(value, "a probe has none");
	json_object_set_new(c->state, "problem",
			    result->code != 0 ? value_string(result->text) : json_null());
	pending_reply(c, 200, json_incref(c->state));
}

static void refuse_settings(struct pending *c)
{
	struct pk_err err = PK_ERR_INIT;

	pk_err_set(&err, PK_EINVAL, "nothing was saved: %s", value_str(c->state, "problem"));
	pending_fail(c, &err);
}

/* Both ways answer in a later turn, because the answer closes the candidate. */
void external_on_tried(void *owner, struct pk_bytes value, const struct pk_err *result)
{
	struct pending *c = owner;

	pk_ignore(value, "a probe has none");
	if (c->all->closing)
		return;
	if (result->code != 0) {
		json_object_set_new(c->state, "problem", value_string(result->text));
		pending_after_sync(c, refuse_settings);
		return;
	}
	c->step = NULL;
	c->success = 204;
	table_put(c->settings_table, SETTINGS_KEY, c->state, REVISION_ANY, pending_written, c);
}
