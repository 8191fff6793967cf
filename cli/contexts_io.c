/*
 * paddock context: lists, switches and removes contexts.
 */
#include "base/file.h"
#include "base/mem.h"
#include "cli/gateway_io.h"
#include "cli/table.h"
#include "trust/issue_io.h"

#define CA_BYTES_MAX (1u << 20)

/* Returns an owned description, which has no token. */
static json_t *describe(const struct context *c, bool is_current)
{
	struct trust_cert_info authority = { 0 };
	pk_buf_auto_t pem = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	json_t *gateways = json_array();

	if (c->ca_file != NULL && pk_file_read(c->ca_file, CA_BYTES_MAX, &pem, &err) == 0)
		pk_ignore(trust_cert_read(pk_buf_bytes(&pem), &authority, &err), "none is shown");
	for (size_t i = 0; i < c->gateways.count; i++)
		json_array_append_new(gateways, json_sprintf("%s://%s", c->plain ? "http" : "https",
							     c->gateways.items[i]));
	const char *user = c->user != NULL            ? c->user
			   : c->identity_file != NULL ? "(certificate)"
			   : c->token != NULL         ? "(token)"
						      : "";
	return json_pack("{s:s, s:b, s:o, s:o, s:s}", "name",
			 c->name != NULL ? c->name : "(machine)", "current", is_current, "user",
			 value_string(user), "gateways", gateways, "fingerprint",
			 authority.fingerprint);
}

static json_t *describe_all(void)
{
	pk_strs_auto_t names = context_names();
	struct pk_err err = PK_ERR_INIT;
	pk_text_auto_t *current = context_current();
	json_t *all = json_array();
	struct context c;

	for (size_t i = 0; i < names.count; i++) {
		if (context_load(&c, names.items[i], &err) == 0)
			json_array_append_new(
				all, describe(&c, current != NULL && strcmp(current, c.name) == 0));
		else
			cli_note("warning: %s", err.text);
		context_release(&c);
	}
	if (context_load_directory(&c, CONTEXT_MACHINE_DIR, &err) == 0)
		json_array_append_new(all, describe(&c, current == NULL));
	context_release(&c);
	return all;
}

static void print_table(const json_t *all)
{
	struct table t = table_new("current name user gateway authority");

	DOC_EACH (c, all) {
		table_text(&t, value_flag(c.at, "current") ? "*" : "");
		table_text(&t, value_str(c.at, "name"));
		table_text(&t, value_str(c.at, "user"));
		const char *first = json_string_value(
			json_array_get(value_at(c.at, "gateways"), 0));
		table_text(&t, first != NULL ? first : "");
		table_text(&t, value_str(c.at, "fingerprint"));
	}
	table_print(&t, "There is no context: paddock login URL saves one.");
	DOC_EACH (c, all)
		if (value_flag(c.at, "current") && !value_is(c.at, "name", "(machine)"))
			gateway_warn_of_local_cluster(value_str(c.at, "name"));
}

static bool exists(const char *name)
{
	pk_strs_auto_t names = context_names();

	return pk_strs_has(&names, name);
}

int cmd_context(struct remote *r)
{
	const struct cli *c = r->cli;
	const char *verb = c->args.count > 0 ? c->args.items[0] : "";
	const char *name = c->args.count > 0 ? c->args.items[c->args.count - 1] : NULL;
	bool removes = c->set.remove_context;

	if (c->args.count == 2 &&
	    (strcmp(verb, "rm") == 0 || strcmp(verb, "remove") == 0 || strcmp(verb, "delete") == 0))
		removes = true;
	else if (c->args.count == 2 && strcmp(verb, "use") != 0)
		return pk_err_set(&r->err, PK_EINVAL, "write use NAME or rm NAME");
	if ((strcmp(verb, "ls") == 0 || strcmp(verb, "list") == 0) && !exists(verb))
		name = NULL;
	if (name == NULL && removes)
		return pk_err_set(&r->err, PK_EINVAL, "name the context to remove");
	if (name == NULL) {
		json_auto_t *all = describe_all();

		if (c->set.json)
			doc_print(all);
		else
			print_table(all);
		return 0;
	}
	int rc = removes ? context_remove(name, &r->err) : context_use(name, &r->err);
	if (rc == 0 && removes)
		cli_say("The context %s and its token are removed.", name);
	else if (rc == 0)
		cli_say("The current context is now %s.", name);
	return rc;
}
