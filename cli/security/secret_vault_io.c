/* paddock secret vault: the settings with which the gateways reach HashiCorp Vault. */
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/gateway_io.h"
#include "cli/security/password_io.h"

#define TARGET       "/secrets/v1/vault"
#define CA_BYTES_MAX (512u << 10)

static int show(struct remote *r)
{
	json_auto_t *vault = NULL;
	int rc = remote_gateway(r, &(struct request){ .target = TARGET }, &vault);

	if (rc != 0)
		return rc;
	if (r->cli->set.json) {
		doc_print(vault);
	} else {
		cli_say("address  %s%s", doc_text(vault, "address"),
			value_flag(vault, "own_ca") ? ", with its own certificate authority" : "");
		if (value_at(vault, "namespace") != NULL)
			cli_say("         in the namespace %s", doc_text(vault, "namespace"));
		if (value_at(vault, "proxy") != NULL)
			cli_say("proxy    %s", doc_text(vault, "proxy"));
		cli_say("login    %s, %s", doc_text(vault, "login"),
			value_at(vault, "problem") != NULL ? "not working" : "accepted");
		cli_say("refresh  every %d s", (int)value_int(vault, "refresh_s"));
		DOC_EACH (rule, value_at(vault, "allow"))
			cli_say("allow    %s=%s", doc_text(rule.at, "path"),
				doc_text(rule.at, "group"));
	}
	if (value_at(vault, "problem") != NULL)
		return pk_err_set(&r->err, PK_ESTATE, "%s", doc_text(vault, "problem"));
	return 0;
}

static int add_rules(struct remote *r, json_t *body)
{
	const struct pk_strs *rules = &r->cli->set.vault_allow;

	for (size_t k = 0; k < rules->count; k++) {
		const char *rule = rules->items[k], *sign = strrchr(rule, '=');

		if (sign == NULL)
			return pk_err_set(&r->err, PK_EINVAL,
					  "--allow %s: write PATH=GROUP, such as secret/shop=/shop",
					  rule);
		char *path = pk_strndup(rule, (size_t)(sign - rule));
		json_array_append_new(value_ensure(body, "allow", json_array()),
				      json_pack("{so so}", "path", value_string(path), "group",
						value_string(sign + 1)));
		free(path);
	}
	return 0;
}

static int add_authority(struct remote *r, json_t *body)
{
	struct pk_buf pem = PK_BUF_INIT;
	int rc = pk_file_read(r->cli->set.vault_ca, CA_BYTES_MAX, &pem, &r->err);

	json_object_set_new(body, "ca", value_string(pk_buf_str(&pem)));
	pk_buf_release(&pem);
	return rc == 0 ? 0 : pk_err_wrap(&r->err, "--vault-ca");
}

/* The token, or with --role-id the secret id, comes from --login-file, a prompt or standard input. */
static int add_login(struct remote *r, json_t *body)
{
	const struct cli_settings *set = &r->cli->set;
	const char *what = set->vault_role != NULL ? "Secret id" : "Vault token";
	struct pk_buf line = PK_BUF_INIT;
	int rc = password_read(set->vault_login != NULL || isatty(STDIN_FILENO) ? set->vault_login
										: "-",
			       what, false, &line, &r->err);
	struct pk_bytes word = pk_text_trim(pk_bytes(pk_buf_str(&line), line.len));
	json_t *login = json_stringn((const char *)word.data, word.len);

	if (set->vault_role == NULL)
		json_object_set_new(body, "token", login);
	else
		json_object_set_new(body, "approle",
				    json_pack("{so so* so*}", "role_id",
					      value_string(set->vault_role), "secret_id", login,
					      "mount", value_string(set->vault_mount)));
	pk_buf_release(&line);
	return rc;
}

static int set_up(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	const char *address = r->cli->args.count > 1 ? r->cli->args.items[1] : NULL;
	json_auto_t *body = json_pack("{so* so* so*}", "address", value_string(address),
				      "namespace", value_string(set->vault_namespace), "proxy",
				      value_string(set->gateway_proxy));
	int rc = add_rules(r, body);

	if (rc == 0 && set->vault_mount != NULL && set->vault_role == NULL)
		rc = pk_err_set(&r->err, PK_EINVAL, "--approle-mount needs --role-id");
	if (set->vault_refresh_ms != 0)
		json_object_set_new(body, "refresh_s",
				    json_integer((set->vault_refresh_ms + 999) / 1000));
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
	       set->gateway_proxy != NULL;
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
