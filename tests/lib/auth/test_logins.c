/* Tests a request's login, the caller that the policy makes of it, and tokens. */
#include "tests/lib/test.h"

#include <openssl/pem.h>

#include "api/value.h"
#include "auth/login_cache.h"
#include "auth/policy.h"
#include "auth/token_io.h"
#include "base/mem.h"

#define POLICY(grants, more)                                                                       \
	"{\"format\": 1, \"revision\": 9, \"users\": {\"ann\": {\"stamp\": 5, \"grants\": " grants \
		more "}}}"

static json_t *policy_of(const char *text)
{
	json_t *policy = policy_parse(pk_bytes_str(text), NULL);

	assert_non_null(policy);
	return policy;
}

static bool is_text(struct pk_bytes bytes, const char *text)
{
	return bytes.len == strlen(text) && memcmp(bytes.data, text, bytes.len) == 0;
}

static void test_authorization_comes_before_the_cookie(void **state)
{
	const char *cookies = "x" AUTH_COOKIE "=other; " AUTH_COOKIE "=jar; last=1";
	struct pk_bytes secret;

	(void)state;
	assert_int_equal(login_secret_find(NULL, cookies, &secret), LOGIN_TOKEN);
	assert_true(is_text(secret, "jar"));
	assert_int_equal(login_secret_find("bearer  head ", cookies, &secret), LOGIN_TOKEN);
	assert_true(is_text(secret, "head"));
	assert_int_equal(login_secret_find("Basic YTpi", cookies, &secret), LOGIN_BASIC);
	assert_int_equal(login_secret_find("Digest x", cookies, &secret), LOGIN_MALFORMED);
	assert_int_equal(login_secret_find("token=", cookies, &secret), LOGIN_MALFORMED);
	assert_int_equal(login_secret_find(NULL, NULL, &secret), LOGIN_NONE);
}

static void test_a_basic_password_may_hold_colons_but_no_nul(void **state)
{
	static const char *const bad[] = { "YW5u", "OnB3", "YW5uOmEAYg==", "!!!!" };
	struct pk_buf pair = PK_BUF_INIT;

	(void)state;
	assert_string_equal(login_basic_split(pk_bytes_str("YW5uOmE6Yg=="), &pair), "a:b");
	assert_string_equal((const char *)pair.data, "ann");
	for (size_t i = 0; i < PK_COUNT(bad); i++) {
		pk_buf_release(&pair);
		assert_null(login_basic_split(pk_bytes_str(bad[i]), &pair));
	}
	pk_buf_release(&pair);
}

static void test_no_user_can_have_the_name_of_a_daemon(void **state)
{
	(void)state;
	assert_true(identity_name_is_valid(pk_bytes_str("ann+ci@example.com")));
	assert_false(identity_name_is_valid(pk_bytes_str("paddock:admin")));
	assert_false(identity_name_is_valid(pk_bytes_str("ann 5")));
	assert_false(identity_name_is_valid(pk_bytes_str("..")));
}

static void test_only_daemons_that_forward_may_name_a_caller(void **state)
{
	(void)state;
	assert_true(proof_is_believed(TRUST_KIND_AGENT, TRUST_KIND_GATEWAY, "POST"));
	assert_true(proof_is_believed(TRUST_KIND_AGENT, TRUST_KIND_MASTER, "POST"));
	assert_true(proof_is_believed(TRUST_KIND_SCHEDULER, TRUST_KIND_SCOPE, "POST"));
	assert_false(proof_is_believed(TRUST_KIND_GATEWAY, TRUST_KIND_SCOPE, "POST"));
	assert_false(proof_is_believed(TRUST_KIND_AGENT, TRUST_KIND_NODE, "POST"));
	assert_true(proof_is_believed(TRUST_KIND_MASTER, TRUST_KIND_SCHEDULER, "GET"));
	assert_false(proof_is_believed(TRUST_KIND_MASTER, TRUST_KIND_SCHEDULER, "POST"));
	assert_false(proof_is_believed(TRUST_KIND_GATEWAY, TRUST_KIND_MASTER, "GET"));
	assert_false(proof_is_believed(TRUST_KIND_MASTER, TRUST_KIND_AGENT, "GET"));
	assert_false(proof_is_believed(TRUST_KIND_MASTER, TRUST_KIND_NONE, "GET"));
}

static void test_a_login_ends_with_its_stamp_its_session_or_a_lost_right(void **state)
{
	static const struct {
		const char *policy;
		bool holds;
	} later[] = {
		{ POLICY("{\"/\": 3}", ""), true },
		{ POLICY("{\"/shop\": 3}", ", \"ended\": [\"other\"]"), true },
		{ POLICY("{\"/shop\": 3}", ", \"ended\": [\"s1\"]"), false },
		{ POLICY("{\"/shop\": 1}", ""), false },
		{ POLICY("{\"/shop/web\": 3}", ""), false },
		{ POLICY("{\"/shop\": 3}", ", \"stamp\": 6"), false },
		{ "{\"format\": 1, \"users\": {}}", false },
	};
	json_auto_t *policy = policy_of(POLICY("{\"/shop\": 3}", ""));
	const struct caller *ann = policy_caller(
		policy, &(struct auth_identity){ .user = "ann", .stamp = 5, .session = "s1" });

	(void)state;
	assert_true(caller_may(ann, RIGHT_OPERATE, "/shop/web"));
	assert_false(caller_may(ann, RIGHT_VIEW, "/shopping"));
	for (size_t i = 0; i < PK_COUNT(later); i++) {
		json_auto_t *next = policy_of(later[i].policy);

		assert_int_equal(policy_upholds(next, ann), later[i].holds);
	}
	assert_ptr_equal(policy_find(NULL, "ann"), &caller_nobody);
	caller_unref(ann);
}

static void test_a_policy_of_a_later_format_is_refused(void **state)
{
	struct pk_err err = PK_ERR_INIT;

	(void)state;
	assert_null(policy_parse(pk_bytes_str("{\"format\": 2, \"users\": {}}"), &err));
	assert_int_equal(err.code, PK_EFOREIGN);
}

static void test_the_cache_forgets_the_expired_and_the_oldest(void **state)
{
	struct login_cache cache = { 0 };
	const struct cached_login entry = { .until_ms = 100 };
	const uint32_t first = 0, second = 1;

	(void)state;
	for (uint32_t n = 0; n <= LOGIN_CACHE_ENTRIES_MAX; n++)
		login_cache_put(&cache, pk_bytes(&n, sizeof(n)), &entry);
	assert_null(login_cache_find(&cache, pk_bytes(&first, sizeof(first)), 0));
	assert_non_null(login_cache_find(&cache, pk_bytes(&second, sizeof(second)), 99));
	assert_null(login_cache_find(&cache, pk_bytes(&second, sizeof(second)), 100));
	login_cache_release(&cache);
}

struct pair { /* owned PEM */
	char *private_key, *public_key;
};

static char *pem_of(EVP_PKEY *key, bool is_private)
{
	BIO *text = BIO_new(BIO_s_mem());
	char *data = NULL;

	assert_true(is_private ? PEM_write_bio_PrivateKey(text, key, NULL, NULL, 0, NULL, NULL)
			       : PEM_write_bio_PUBKEY(text, key));
	long len = BIO_get_mem_data(text, &data);
	char *copy = pk_strndup(data, (size_t)len);

	BIO_free(text);
	return copy;
}

/* Takes the key. */
static struct pair pair_of(EVP_PKEY *key)
{
	struct pair pair = { pem_of(key, true), pem_of(key, false) };

	EVP_PKEY_free(key);
	return pair;
}

static void expect_only_own_key_verifies(const struct pair *own, const struct pair *other)
{
	json_auto_t *claims = json_pack("{ss}", "uid", "ann");
	char *token = token_sign(claims, "k1", own->private_key);

	assert_non_null(token);
	json_auto_t *verified = token_verify(pk_bytes_str(token), own->public_key);
	char *signature = strrchr(token, '.') + 1;

	assert_true(json_equal(verified, claims));
	assert_null(token_verify(pk_bytes_str(token), other->public_key));
	assert_null(token_verify(pk_bytes_str(token), NULL));
	assert_null(token_verify(pk_bytes_str(token), ""));
	assert_null(token_verify(pk_bytes(token, strlen(token) - 4), own->public_key));
	assert_null(token_verify(pk_bytes(token, (size_t)(signature - token)), own->public_key));
	*signature = *signature == 'A' ? 'B' : 'A';
	assert_null(token_verify(pk_bytes_str(token), own->public_key));
	assert_null(token_sign(claims, NULL, own->public_key));
	free(token);
}

static void test_a_token_verifies_only_whole_and_with_its_own_key(void **state)
{
	struct pair pairs[] = { pair_of(EVP_RSA_gen(2048)), pair_of(EVP_EC_gen("P-256")) };

	(void)state;
	expect_only_own_key_verifies(&pairs[0], &pairs[1]);
	expect_only_own_key_verifies(&pairs[1], &pairs[0]);
	for (size_t i = 0; i < PK_COUNT(pairs); i++) {
		free(pairs[i].private_key);
		free(pairs[i].public_key);
	}
}

static void test_a_token_cannot_choose_another_algorithm(void **state)
{
	struct token_parts parts;

	(void)state;
	/* The headers name none, HS256 and RS256. */
	assert_false(token_peek(pk_bytes_str("eyJhbGciOiJub25lIn0.e30.AAAA"), &parts));
	assert_false(token_peek(pk_bytes_str("eyJhbGciOiJIUzI1NiJ9.e30.AAAA"), &parts));
	assert_true(token_peek(pk_bytes_str("eyJhbGciOiJSUzI1NiJ9.e30.AAAA"), &parts));
	token_parts_release(&parts);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_authorization_comes_before_the_cookie),
		cmocka_unit_test(test_a_basic_password_may_hold_colons_but_no_nul),
		cmocka_unit_test(test_no_user_can_have_the_name_of_a_daemon),
		cmocka_unit_test(test_only_daemons_that_forward_may_name_a_caller),
		cmocka_unit_test(test_a_login_ends_with_its_stamp_its_session_or_a_lost_right),
		cmocka_unit_test(test_a_policy_of_a_later_format_is_refused),
		cmocka_unit_test(test_the_cache_forgets_the_expired_and_the_oldest),
		cmocka_unit_test(test_a_token_verifies_only_whole_and_with_its_own_key),
		cmocka_unit_test(test_a_token_cannot_choose_another_algorithm),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
