/* paddock secret vault and paddock secret aws: the settings with which the gateways reach those sources of secrets. */
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/gateway_io.h"
#include "cli/security/password_io.h"

#define CA_BYTES_MAX (512u << 10)

struct source {
	const char *name, *target;
	const char *example; /* of the arguments of `set` */
	/* Prints where the source is and how the gateways log in. `verdict` says whether that works. */
	void (*say)(const json_t *settings, const char *verdict);
	/* Adds the source's own options to the body. `place` is the argument of `set`, or NULL. */
	int (*read_options)(struct remote *r, const char *place, json_t *body);
};

static int add_rules_and_refresh(struct remote *r, json_t *body)
{
	const struct pk_strs *rules = &r->cli->set.vault_allow;

	for (size_t k = 0; k < rules->count; k++) {
		const char *rule = rules->items[k], *sign = strrchr(rule, '=');

		if (sign == NULL)
			return pk_err_set(&r->err, PK_EINVAL,
					  "--allow %s: write PATH=GROUP, such as secret/shop=/shop",
					  rule);
		pk_text_auto_t *path = pk_strndup(rule, (size_t)(sign - rule));
		json_array_append_new(value_ensure(body, "allow", json_array()),
				      json_pack("{so so}", "path", value_string(path), "group",
						value_string(sign + 1)));
	}
	if (r->cli->set.vault_refresh_ms != 0)
		json_object_set_new(body, "refresh_s",
				    json_integer((r->cli->set.vault_refresh_ms + 999) / 1000));
	return 0;
}

/* Sets a member of the object to a text from --login-file, a prompt or standard input. */
static int read_login(struct remote *r, const char *what, json_t *object, const char *member)
{
	const char *file = r->cli->set.vault_login;
	pk_buf_auto_t line = PK_BUF_INIT;
	int rc = password_read(file != NULL || isatty(STDIN_FILENO) ? file : "-", what, false,
			       &line, &r->err);
	struct pk_bytes trimmed = pk_text_trim(pk_bytes(pk_buf_str(&line), line.len));

	json_object_set_new(object, member, json_stringn((const char *)trimmed.data, trimmed.len));
	return rc;
}

static bool has_settings(const struct cli *c)
{
	const struct cli_settings *set = &c->set;

	return c->args.count > 1 || set->vault_allow.count > 0 || set->vault_ca != NULL ||
	       set->vault_role != NULL || set->vault_mount != NULL || set->vault_login != NULL ||
	       set->vault_refresh_ms != 0 || set->vault_namespace != NULL ||
	       set->gateway_proxy != NULL || set->aws_key != NULL || set->aws_endpoint != NULL;
}

static int show(struct remote *r, const struct source *source)
{
	json_auto_t *settings = NULL;
	int rc = remote_gateway(r, &(struct request){ .target = source->target }, &settings);
	bool works = value_at(settings, "problem") == NULL;

	if (rc != 0)
		return rc;
	if (r->cli->set.json) {
		doc_print(settings);
	} else {
		source->say(settings, works ? "accepted" : "not working");
		cli_say("refresh  every %d s", (int)value_int(settings, "refresh_s"));
		DOC_EACH (rule, value_at(settings, "allow"))
			cli_say("allow    %s=%s", value_str(rule.at, "path"),
				value_str(rule.at, "group"));
	}
	return works ? 0 : pk_err_set(&r->err, PK_ESTATE, "%s", value_str(settings, "problem"));
}

static int set_up(struct remote *r, const struct source *source)
{
	const struct pk_strs *args = &r->cli->args;
	json_auto_t *body = json_pack("{so*}", "proxy", value_string(r->cli->set.gateway_proxy));

	if (add_rules_and_refresh(r, body) != 0 ||
	    source->read_options(r, args->count > 1 ? args->items[1] : NULL, body) != 0)
		return r->err.code;
	int rc = remote_gateway(r, &(struct request){ "PUT", source->target, .json = body }, NULL);

	return rc == 0 ? show(r, source) : rc;
}

static int run(struct remote *r, const struct source *source)
{
	const char *action = r->cli->args.count > 0 ? r->cli->args.items[0] : "show";

	if (strcmp(action, "set") == 0)
		return set_up(r, source);
	if (has_settings(r->cli) || (strcmp(action, "show") != 0 && strcmp(action, "rm") != 0))
		return pk_err_set(&r->err, PK_EINVAL, "write show, rm, or set with %s",
				  source->example);
	if (strcmp(action, "show") == 0)
		return show(r, source);
	int rc = remote_gateway(r, &(struct request){ "DELETE", .target = source->target }, NULL);

	if (rc == 0 && !r->cli->set.json)
		cli_say("%s is not used any more; new tasks that need it will wait", source->name);
	return rc;
}

/* ---- Vault ---- */

static void say_vault(const json_t *vault, const char *verdict)
{
	cli_say("address  %s%s", value_str(vault, "address"),
		value_flag(vault, "own_ca") ? ", with its own certificate authority" : "");
	if (value_at(vault, "namespace") != NULL)
		cli_say("         in the namespace %s", value_str(vault, "namespace"));
	if (value_at(vault, "proxy") != NULL)
		cli_say("proxy    %s", value_str(vault, "proxy"));
	cli_say("login    %s, %s", value_str(vault, "login"), verdict);
}

static int read_vault_options(struct remote *r, const char *address, json_t *body)
{
	const struct cli_settings *set = &r->cli->set;
	pk_buf_auto_t pem = PK_BUF_INIT;

	if (set->vault_mount != NULL && set->vault_role == NULL)
		return pk_err_set(&r->err, PK_EINVAL, "--approle-mount needs --role-id");
	if (set->vault_ca != NULL && pk_file_read(set->vault_ca, CA_BYTES_MAX, &pem, &r->err) != 0)
		return pk_err_wrap(&r->err, "--vault-ca");
	json_object_set_new(body, "address", value_string(address));
	json_object_set_new(body, "namespace", value_string(set->vault_namespace));
	if (set->vault_ca != NULL)
		json_object_set_new(body, "ca", value_string(pk_buf_str(&pem)));
	if (set->vault_role != NULL) {
		json_t *approle = json_pack("{so so*}", "role_id", value_string(set->vault_role),
					    "mount", value_string(set->vault_mount));

		json_object_set_new(body, "approle", approle);
		return read_login(r, "Secret id", approle, "secret_id");
	}
	if (address == NULL && set->vault_login == NULL)
		return 0;
	return read_login(r, "Vault token", body, "token");
}

int cmd_secret_vault(struct remote *r)
{
	static const struct source vault = {
		"Vault", "/secrets/v1/vault",
		"an address and options: paddock secret vault set https://vault.example.com:8200",
		say_vault, read_vault_options
	};

	return run(r, &vault);
}

/* ---- AWS ---- */

static void say_aws(const json_t *aws, const char *verdict)
{
	cli_say("region   %s, at %s", value_str(aws, "region"), value_str(aws, "address"));
	if (value_at(aws, "proxy") != NULL)
		cli_say("proxy    %s", value_str(aws, "proxy"));
	cli_say("key      %s, %s", value_str(aws, "access_key_id"), verdict);
}

static int read_aws_options(struct remote *r, const char *region, json_t *body)
{
	const struct cli_settings *set = &r->cli->set;

	json_object_set_new(body, "region", value_string(region));
	json_object_set_new(body, "access_key_id", value_string(set->aws_key));
	json_object_set_new(body, "address", value_string(set->aws_endpoint));
	if (set->aws_key == NULL && set->vault_login == NULL)
		return 0;
	return read_login(r, "Secret access key", body, "secret_access_key");
}

int cmd_secret_aws(struct remote *r)
{
	static const struct source aws = {
		"AWS", "/secrets/v1/aws",
		"a region and options: paddock secret aws set eu-central-1 --access-key ID",
		say_aws, read_aws_options
	};

	return run(r, &aws);
}
