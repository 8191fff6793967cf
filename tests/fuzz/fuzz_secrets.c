/* tests/fuzz/fuzz_secrets.c - requests about secrets, and the settings, paths and answers of Vault and AWS. */
#include "api/secret_name.h"
#include "api/value.h"
#include "base/mem.h"
#include "secrets/aws.h"
#include "secrets/secret_body.h"
#include "secrets/vault.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_reference(const char *text, const json_t *settings)
{
	struct pk_buf target = PK_BUF_INIT;
	struct external_reference r;

	if (secret_name_check(text, NULL) == 0)
		PK_ASSERT(secret_name_check_user(text, text, NULL) == 0);
	if (vault_reference_parse(&r, text, NULL) != 0)
		return;
	vault_mount_target(r.path, &target);
	PK_ASSERT(strstr(pk_buf_str(&target), "/../") == NULL);
	PK_ASSERT(strpbrk(pk_buf_str(&target), "?# \r\n") == NULL);
	pk_ignore(vault_check_user(settings, r.path, "/shop/web", NULL), "any answer is right");
	external_reference_release(&r);
	pk_buf_release(&target);
}

static void check_settings(const json_t *in)
{
	json_auto_t *settings = vault_settings_read(in, NULL);

	if (settings == NULL)
		return;
	json_auto_t *again = vault_settings_read(settings, NULL);
	json_auto_t *view = vault_settings_view(settings);
	PK_ASSERT(json_equal(settings, again));
	PK_ASSERT(view != NULL && value_at(view, "token") == NULL);
	check_reference("secret/shop/db", settings);
}

static void check_answer(const json_t *answer)
{
	struct pk_buf out = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	struct vault_lease lease;

	PK_ASSERT(vault_refusal(503, answer, &err) == PK_EAGAIN);
	PK_ASSERT(strchr(err.text, '\n') == NULL);
	if (vault_read_target(answer, "secret/shop/db", &out, NULL) > 0)
		PK_ASSERT(strncmp(pk_buf_str(&out), "/v1/secret/", 11) == 0);
	pk_ignore(vault_read_value(answer, 1, NULL, &out, &err), "any answer is right");
	pk_ignore(vault_read_value(answer, 2, "user", &out, &err), "any answer is right");
	if (vault_lease_read(answer, &lease, NULL) == 0)
		PK_ASSERT(lease.life_ms >= 0);
	pk_buf_release(&out);
}

static void check_aws(const json_t *in, const char *text)
{
	json_auto_t *settings = aws_settings_read(in, NULL);
	struct external_reference r = { 0 };
	struct aws_request q = { 0 };
	struct pk_buf out = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;

	if (aws_reference_parse(&r, text, NULL) == 0)
		PK_ASSERT(strchr(r.path, ':') == NULL);
	if (settings != NULL) {
		aws_request_make(&q, settings, "a", 1);
		PK_ASSERT(strpbrk(pk_buf_str(&q.authorization), "\r\n") == NULL &&
			  strpbrk(pk_buf_str(&q.host), "\r\n") == NULL);
	}
	PK_ASSERT(aws_refusal(400, in, &err) != 0 && strchr(err.text, '\n') == NULL);
	pk_ignore(aws_read_value(in, NULL, &out, &err), "any answer is right");
	pk_ignore(aws_read_value(in, "user", &out, &err), "any answer is right");
	pk_buf_release(&out);
	aws_request_release(&q);
	external_reference_release(&r);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pk_bytes in = pk_bytes(data, size);
	char *text = pk_strndup((const char *)data, size);
	json_auto_t *tree = value_parse(in, &PK_ERR_INIT);
	json_auto_t *rules = json_pack("{s[{ss ss}]}", "allow", "path", "secret/*", "group", "/*");

	json_decref(secret_body_read(in, false, NULL));
	json_decref(secret_body_read(in, true, NULL));
	json_decref(resolve_body_read(in, NULL));
	check_reference(text, rules);
	check_settings(tree);
	check_answer(tree);
	check_aws(tree, text);
	free(text);
	return 0;
}
