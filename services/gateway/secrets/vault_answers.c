/* The requests to Vault, and its answers. */
#include "secrets/vault.h"

#include "api/secret_name.h"
#include "api/value.h"
#include "base/encode.h"
#include "base/utf8.h"

#define LIFE_S_MAX       (INT64_C(100) * 365 * 86400)
#define FIELDS_NAMED_MAX 8
#define QUOTE_BYTES_MAX  200

int vault_refusal(unsigned status, const json_t *body, struct pk_err *err)
{
	const char *said = json_string_value(json_array_get(value_at(body, "errors"), 0));
	struct pk_buf line = PK_BUF_INIT;
	int rc;

	pk_utf8_add_line(&line,
			 pk_utf8_cut(pk_bytes_str(said != NULL ? said : ""), QUOTE_BYTES_MAX));
	if (status == 503 && strstr(pk_buf_str(&line), "sealed") != NULL)
		rc = pk_err_set(err, PK_EAGAIN, "Vault is sealed");
	else if (status == 403)
		rc = pk_err_set(err, PK_EAUTH,
				"Vault denies access: its policy does not allow this, or the token "
				"has expired");
	else if (status == 404)
		rc = pk_err_set(err, PK_ENOENT, "Vault has no such secret");
	else if (status == 307)
		rc = pk_err_set(err, PK_EAGAIN,
				"Vault redirects to its active server: give the address of that "
				"server, or of a balancer");
	else
		rc = pk_err_set(err, status >= 429 ? PK_EAGAIN : PK_EPROTO,
				"Vault answers with status %u%s%s", status,
				line.len > 0 ? ": " : "", pk_buf_str(&line));
	pk_buf_release(&line);
	return rc;
}

void vault_explain_login(unsigned status, struct pk_err *err)
{
	if (status == 403)
		pk_err_set(err, PK_EAUTH,
			   "Vault denies it. After five failed logins it locks a role for 15 "
			   "minutes: see vault read sys/locked-users. Otherwise check "
			   "--approle-mount and --namespace");
	pk_err_wrap(err, "the AppRole login fails");
}

static void add_path(const char *path, struct pk_buf *out)
{
	pk_percent_encode(path, PK_PERCENT_UNRESERVED "/", out);
}

void vault_mount_target(const char *path, struct pk_buf *out)
{
	pk_buf_add_str(out, "/v1/sys/internal/ui/mounts/");
	add_path(path, out);
}

int vault_read_target(const json_t *mount, const char *path, struct pk_buf *out, struct pk_err *err)
{
	const char *prefix = value_str(mount, "data.path");
	int version = value_is(mount, "data.options.version", "2") ? 2 : 1;
	size_t len = strlen(prefix);

	if (len == 0 || prefix[len - 1] != '/' || strncmp(path, prefix, len) != 0)
		return pk_err_set(err, PK_EPROTO, "Vault names no mount for this path");
	if (!value_is(mount, "data.type", "kv") && !value_is(mount, "data.type", "generic"))
		return pk_err_set(err, PK_EINVAL,
				  "this mount of Vault is not a key-value secrets engine");
	pk_buf_add_str(out, "/v1/");
	add_path(prefix, out);
	pk_buf_add_str(out, version == 2 ? "data/" : "");
	add_path(path + len, out);
	return version;
}

static int name_fields(json_t *fields, const char *wanted, struct pk_err *err)
{
	struct pk_buf names = PK_BUF_INIT;
	size_t count = 0;
	const char *name;
	json_t *value;

	json_object_foreach (fields, name, value) {
		if (count++ == FIELDS_NAMED_MAX)
			break;
		pk_buf_add_str(&names, count > 1 ? ", #" : "#");
		pk_utf8_add_line(&names, pk_utf8_cut(pk_bytes_str(name), 40));
	}
	pk_err_set(err, PK_ENOENT, "the secret in Vault has %s: end its name with one of %s",
		   wanted != NULL ? "no such field" : "several fields", pk_buf_str(&names));
	pk_buf_release(&names);
	return PK_ENOENT;
}

int vault_read_value(const json_t *answer, int version, const char *field, struct pk_buf *out,
		     struct pk_err *err)
{
	json_t *fields = value_at(answer, version == 2 ? "data.data" : "data");
	json_t *value = json_object_get(fields, field != NULL ? field : "value");
	size_t before = out->len;

	if (json_object_size(fields) == 0)
		return pk_err_set(err, PK_ENOENT, "the secret in Vault has no fields");
	if (field == NULL && json_object_size(fields) == 1)
		value = json_object_iter_value(json_object_iter(fields));
	if (value == NULL)
		return name_fields(fields, field, err);
	if (json_is_string(value))
		pk_buf_add(out, json_string_value(value), json_string_length(value));
	else
		value_format(value, out);
	if (out->len - before <= SECRET_VALUE_BYTES_MAX)
		return 0;
	out->len = before;
	return pk_err_set(err, PK_ELIMIT, "the secret in Vault has more than %u KiB",
			  SECRET_VALUE_BYTES_MAX >> 10);
}

int vault_lease_read(const json_t *answer, struct vault_lease *out, struct pk_err *err)
{
	const json_t *auth = value_at(answer, "auth");
	const json_t *life = auth != NULL ? value_at(auth, "lease_duration")
					  : value_at(answer, "data.ttl");
	int64_t life_s = json_integer_value(life);

	if (!json_is_integer(life) || life_s < 0 ||
	    (auth != NULL && *value_str(auth, "client_token") == '\0'))
		return pk_err_set(err, PK_EPROTO, "the answer is not that of a Vault server");
	*out = (struct vault_lease){ .token = value_text(auth, "client_token"),
				     .life_ms = 1000 * (life_s < LIFE_S_MAX ? life_s : LIFE_S_MAX),
				     .renewable = value_flag(
					     auth != NULL ? auth : value_at(answer, "data"),
					     "renewable") };
	return 0;
}
