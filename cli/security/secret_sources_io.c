/* paddock secret vault and paddock secret aws: the settings with which the gateways reach those sources of secrets. */
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/gateway_io.h"
#include "cli/security/password_io.h"

#define TARGET       "/secrets/v1/vault"
#define AWS_TARGET   "/secrets/v1/aws"
#define CA_BYTES_MAX (512u << 10)

static void show_rules(const json_t *settings)
{
	cli_say("refresh  every %d s", (int)value_int(settings, "refresh_s"));
	DOC_EACH (rule, value_at(settings, "allow"))
		cli_say("allow    %s=%s", value_str(rule.at, "path"), value_str(rule.at, "group"));
}

static int show(struct remote *r)
{
	json_auto_t *vault = NULL;
	int rc = remote_gateway(r, &(struct request){ .target = TARGET }, &vault);

	if (rc != 0)
		return rc;
	if (r->cli->set.json) {
		doc_print(vault);
	} else {
		cli_say("address  %s%s", value_str(vault, "address"),
			value_flag(vault, "own_ca") ? ", with its own certificate authority" : "");
		if (value_at(vault, "namespace") != NULL)
			cli_say("         in the namespace %s", value_str(vault, "namespace"));
		if (value_at(vault, "proxy") != NULL)
			cli_say("proxy    %s", value_str(vault, "proxy"));
		cli_say("login    %s, %s", value_str(vault, "login"),
			value_at(vault, "problem") != NULL ? "not working" : "accepted");
		show_rules(vault);
	}
	if (value_at(vault, "problem") != NULL)
		return pk_err_set(&r->err, PK_ESTATE, "%s", value_str(vault, "problem"));
	return 0;
}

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

static int add_authority(struct remote *r, json_t *body)
{
	pk_buf_auto_t pem = PK_BUF_INIT;
	int rc = pk_file_read(r->cli->set.vault_ca, CA_BYTES_MAX, &pem, &r->err);

	json_object_set_new(body, "ca", value_string(pk_buf_str(&pem)));
	return rc == 0 ? 0 : pk_err_wrap(&r->err, "--vault-ca");
}

/* Sets *word to an owned text from --login-file, a prompt or standard input. */
static int read_login(struct remote *r, const char *what, json_t **word)
{
	const char *file = r->cli->set.vault_login;
	pk_buf_auto_t line = PK_BUF_INIT;
	int rc = password_read(file != NULL || isatty(STDIN_FILENO) ? file : "-", what, false,
			       &line, &r->err);
	struct pk_bytes trimmed = pk_text_trim(pk_bytes(pk_buf_str(&line), line.len));

	*word = json_stringn((const char *)trimmed.data, trimmed.len);
	return rc;
}

static int add_login(struct remote *r, json_t *body)
{
	const struct cli_settings *set = &r->cli->set;
	json_t *login;
	int rc = read_login(r, set->vault_role != NULL ? "Secret id" : "Vault token", &login);

	if (set->vault_role == NULL)
		json_object_set_new(body, "token", login);
	else
		json_object_set_new(body, "approle",
				    json_pack("{so so* so*}", "role_id",
					      value_string(set->vault_role), "secret_id", login,
					      "mount", value_string(set->vault_mount)));
	return rc;
}

static int set_up(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	const char *address = r->cli->args.count > 1 ? r->cli->args.items[1] : NULL;
	json_auto_t *body = json_pack("{so* so* so*}", "address", value_string(address),
				      "namespace", value_string(set->vault_namespace), "proxy",
				      value_string(set->gateway_proxy));
	int rc = add_rules_and_refresh(r, body);

	if (rc == 0 && set->vault_mount != NULL && set->vault_role == NULL)
		rc = pk_err_set(&r->err, PK_EINVAL, "--approle-mount needs --role-id");
	if (rc == 0 && set->vault_ca != NULL)
		rc = add_authority(r, body);
	if (rc == 0 && (address != NULL || set->vault_role != NULL || set->vault_login != NULL))
		rc = add_login(r, body);
	if (rc == 0)
		rc = remote_gateway(r, &(struct request){ "PUT", TARGET, .json = body }, NULL);
	return rc == 0 ? show(r) : rc;
}

static bool has_settings(const struct cli *c)
{
	const struct cli_settings *set = &c->set;

	return c->args.count > 1 || set->vault_allow.count > 0 || set->vault_ca != NULL ||
	       set->vault_role != NULL || set->vault_mount != NULL || set->vault_login != NULL ||
	       set->vault_refresh_ms != 0 || set->vault_namespace != NULL ||
	       set->gateway_proxy != NULL || set->aws_key != NULL || set->aws_endpoint != NULL;
}

int cmd_secret_vault(struct remote *r)
{
	const char *action = r->cli->args.count > 0 ? r->cli->args.items[0] : "show";

	if (strcmp(action, "set") == 0)
		return set_up(r);
	if (has_settings(r->cli) || (strcmp(action, "show") != 0 && strcmp(action, "rm") != 0))
		return pk_err_set(&r->err, PK_EINVAL,
				  "write show, rm, or set with an address and options: paddock "
				  "secret vault set https://vault.example.com:8200");
	if (strcmp(action, "show") == 0)
		return show(r);
	int rc = remote_gateway(r, &(struct request){ .method = "DELETE", .target = TARGET }, NULL);
	if (rc == 0 && !r->cli->set.json)
		cli_say("Vault is not used any more; new tasks that need it will wait");
	return rc;
}

/* ---- AWS ---- */

static int show_aws(struct remote *r)
{
	json_auto_t *aws = NULL;
	int rc = remote_gateway(r, &(struct request){ .target = AWS_TARGET }, &aws);

	if (rc != 0)
		return rc;
	if (r->cli->set.json) {
		doc_print(aws);
	} else {
		cli_say("region   %s, at %s", value_str(aws, "region"), value_str(aws, "address"));
		if (value_at(aws, "proxy") != NULL)
			cli_say("proxy    %s", value_str(aws, "proxy"));
		cli_say("key      %s, %s", value_str(aws, "access_key_id"),
			value_at(aws, "problem") != NULL ? "not working" : "accepted");
		show_rules(aws);
	}
	return value_at(aws, "problem") == NULL
		       ? 0
		       : pk_err_set(&r->err, PK_ESTATE, "%s", value_str(aws, "problem"));
}

static int set_up_aws(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	json_auto_t *body = json_pack(
		"{so* so* so* so*}", "region",
		value_string(r->cli->args.count > 1 ? r->cli->args.items[1] : NULL),
		"access_key_id", value_string(set->aws_key), "address",
		value_string(set->aws_endpoint), "proxy", value_string(set->gateway_proxy));
	json_auto_t *secret = NULL;
	int rc = add_rules_and_refresh(r, body);

	if (rc == 0 && (set->aws_key != NULL || set->vault_login != NULL))
		rc = read_login(r, "Secret access key", &secret);
	json_object_set(body, "secret_access_key", secret);
	if (rc == 0)
		rc = remote_gateway(r, &(struct request){ "PUT", AWS_TARGET, .json = body }, NULL);
	return rc == 0 ? show_aws(r) : rc;
}

int cmd_secret_aws(struct remote *r)
{
	const char *action = r->cli->args.count > 0 ? r->cli->args.items[0] : "show";

	if (strcmp(action, "set") == 0)
		return set_up_aws(r);
	if (has_settings(r->cli) || (strcmp(action, "show") != 0 && strcmp(action, "rm") != 0))
		return pk_err_set(&r->err, PK_EINVAL,
				  "write show, rm, or set with a region and options: paddock "
				  "secret aws set eu-central-1 --access-key ID");
	if (strcmp(action, "show") == 0)
		return show_aws(r);
	int rc = remote_gateway(r, &(struct request){ .method = "DELETE", .target = AWS_TARGET },
				NULL);

	if (rc == 0 && !r->cli->set.json)
		cli_say("AWS is not used any more; new tasks that need it will wait");
	return rc;
}
