#include "secrets/aws.h"

#include "api/secret_name.h"
#include "api/value.h"
#include "base/base64.h"
#include "base/mem.h"
#include "base/proxy.h"
#include "base/utf8.h"

#define LOWER_AND_DIGITS   "abcdefghijklmnopqrstuvwxyz0123456789"
#define LETTERS_AND_DIGITS LOWER_AND_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define QUOTE_BYTES_MAX    200

static bool consists_of(const char *text, const char *characters)
{
	return text[0] != '\0' && text[strspn(text, characters)] == '\0';
}

/* ---- settings ---- */

char *aws_address(const json_t *settings)
{
	const char *region = value_str(settings, "region");

	if (value_text(settings, "address") != NULL)
		return pk_strdup(value_text(settings, "address"));
	return pk_asprintf("https://" AWS_SERVICE ".%s.amazonaws.com%s", region,
			   strncmp(region, "cn-", 3) == 0 ? ".cn" : "");
}

static const char *settings_fault(const json_t *in)
{
	struct pk_url url = { .https = true };

	if (!consists_of(value_str(in, "region"), LOWER_AND_DIGITS "-") ||
	    strlen(value_str(in, "region")) > 63)
		return "a region looks like eu-central-1";
	if (!consists_of(value_str(in, "access_key_id"), LETTERS_AND_DIGITS) ||
	    !external_is_word(value_str(in, "secret_access_key")))
		return "give an access key's id and its secret, each one word";
	if (value_at(in, "address") != NULL &&
	    (!pk_url_parse(value_str(in, "address"), &url) || !(url.http || url.https) ||
	     url.login.len > 0 || url.path[strspn(url.path, "/")] != '\0'))
		return "the endpoint must look like "
		       "https://secretsmanager.eu-central-1.amazonaws.com";
	if (value_at(in, "proxy") != NULL &&
	    (!pk_proxy_is_valid(value_str(in, "proxy")) || !url.https))
		return "a proxy is written " PK_PROXY_FORM ", and needs an endpoint with https://";
	return external_refresh_fault(in);
}

json_t *aws_settings_read(const json_t *in, struct pk_err *err)
{
	static const char *const known[] = {
		"format", "region",    "access_key_id", "secret_access_key",
		"allow",  "refresh_s", "address",       "proxy",
		NULL
	};
	const char *unknown = external_unknown_member(in, known), *fault = settings_fault(in);
	json_t *rules = NULL;

	if (value_int(in, "format") > AWS_FORMAT)
		pk_err_set(err, PK_EFOREIGN,
			   "the settings for AWS have format %lld, and this version reads %d",
			   (long long)value_int(in, "format"), AWS_FORMAT);
	else if (unknown != NULL)
		pk_err_set(err, PK_EINVAL, "the settings for AWS have no member '%.60s'", unknown);
	else if (fault != NULL)
		pk_err_set(err, PK_EINVAL, "%s", fault);
	else
		rules = external_rules_read(value_at(in, "allow"), "paddock/*", err);
	if (rules == NULL)
		return NULL;
	json_t *settings = json_deep_copy(in);

	json_object_update_new(settings,
			       json_pack("{si so}", "format", AWS_FORMAT, "allow", rules));
	value_ensure(settings, "refresh_s", json_integer(EXTERNAL_REFRESH_S_DEFAULT));
	return settings;
}

json_t *aws_settings_view(const json_t *settings)
{
	char *address = aws_address(settings);
	json_t *view = json_pack(
		"{ss sO sO sO sO ss*}", "address", address, "region", value_at(settings, "region"),
		"access_key_id", value_at(settings, "access_key_id"), "allow",
		value_at(settings, "allow"), "refresh_s", value_at(settings, "refresh_s"), "proxy",
		pk_proxy_without_login(value_text(settings, "proxy")));

	free(address);
	return view;
}

/* An ARN is refused, because its colons would get past the rules, which compare names. */
int aws_reference_parse(struct external_reference *out, const char *text, struct pk_err *err)
{
	if (strspn(text, LETTERS_AND_DIGITS "/_+=.@-") == strcspn(text, "#") &&
	    external_reference_parse(out, text))
		return 0;
	return pk_err_set(err, PK_EINVAL,
			  "a secret in AWS is named aws:NAME or aws:NAME#FIELD, with its name and "
			  "not its ARN");
}

int aws_check_user(const json_t *settings, const char *path, const char *user, struct pk_err *err)
{
	if (external_rules_allow(settings, path, user))
		return 0;
	return pk_err_set(err, PK_EAUTH,
			  "no rule gives this secret of AWS to %.200s (an admin adds one with "
			  "paddock secret aws set --allow)",
			  user);
}

/* ---- answers ---- */

/* The type may have a namespace before it, as in com.amazon.coral.service#AccessDeniedException. */
static bool has_type(const json_t *body, const char *type)
{
	const char *text = value_str(body, "__type"), *mark = strrchr(text, '#');

	return strcmp(mark != NULL ? mark + 1 : text, type) == 0;
}

bool aws_accepts_key(const json_t *body)
{
	return has_type(body, "ResourceNotFoundException") ||
	       has_type(body, "AccessDeniedException");
}

int aws_refusal(unsigned status, const json_t *body, struct pk_err *err)
{
	const char *said = value_text_or(body, "message",
					 value_text_or(body, "Message", value_str(body, "__type")));
	struct pk_buf line = PK_BUF_INIT;
	int rc;

	pk_utf8_add_line(&line, pk_utf8_cut(pk_bytes_str(said), QUOTE_BYTES_MAX));
	if (has_type(body, "ResourceNotFoundException"))
		rc = pk_err_set(err, PK_ENOENT, "AWS has no such secret in this region");
	else if (has_type(body, "AccessDeniedException") && strstr(said, "Access to KMS") != NULL)
		rc = pk_err_set(err, PK_EAUTH,
				"AWS denies access: the key's policy needs kms:Decrypt for the KMS "
				"key of this secret");
	else if (has_type(body, "AccessDeniedException"))
		rc = pk_err_set(err, PK_EAUTH,
				"AWS denies access: the key's policy needs "
				"secretsmanager:GetSecretValue for this secret");
	else if (status == 403 || has_type(body, "UnrecognizedClientException") ||
		 has_type(body, "InvalidSignatureException"))
		rc = pk_err_set(err, PK_EAUTH,
				"AWS refuses the request: check the access key, its policy and "
				"this machine's clock%s%s",
				line.len > 0 ? ". It says: " : "", pk_buf_str(&line));
	else
		rc = pk_err_set(err,
				status >= 429 || has_type(body, "ThrottlingException") ? PK_EAGAIN
										       : PK_EPROTO,
				"AWS answers with status %u%s%s", status, line.len > 0 ? ": " : "",
				pk_buf_str(&line));
	pk_buf_release(&line);
	return rc;
}

/* The parser's message is dropped, for it may quote the value. */
static int read_field(const json_t *text, const char *field, struct pk_buf *out, struct pk_err *err)
{
	json_auto_t *fields = value_parse(
		pk_bytes_str(json_is_string(text) ? json_string_value(text) : ""), &PK_ERR_INIT);
	const json_t *value = json_object_get(fields, field);

	if (value == NULL)
		return pk_err_set(err, PK_ENOENT,
				  json_is_object(fields) ? "the secret in AWS has no such field"
							 : "the secret in AWS is no JSON object, "
							   "so it has no fields: leave #FIELD out");
	if (json_is_string(value))
		pk_buf_add(out, json_string_value(value), json_string_length(value));
	else
		value_format(value, out);
	return 0;
}

int aws_read_value(const json_t *answer, const char *field, struct pk_buf *out, struct pk_err *err)
{
	const json_t *text = value_at(answer, "SecretString");
	const char *binary = value_text(answer, "SecretBinary");
	int rc = 0;

	if (field != NULL)
		rc = read_field(text, field, out, err);
	else if (json_is_string(text))
		pk_buf_add(out, json_string_value(text), json_string_length(text));
	else if (binary == NULL || pk_base64_decode(pk_bytes_str(binary), out, &PK_ERR_INIT) != 0)
		rc = pk_err_set(err, PK_EPROTO, "the answer is not that of AWS Secrets Manager");
	if (rc == 0 && out->len > SECRET_VALUE_BYTES_MAX)
		rc = pk_err_set(err, PK_ELIMIT, "the secret in AWS has more than %u KiB",
				SECRET_VALUE_BYTES_MAX >> 10);
	return rc;
}
