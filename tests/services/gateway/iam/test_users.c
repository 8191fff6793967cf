/* DC/OS's user API on the core: who may change what, and what the daemons then know. */
#include "tests/lib/test.h"

#include <stdio.h>

#include "auth/policy.h"
#include "iam/calls.h"
#include "iam/rights.h"
#include "tests/services/gateway/iam/json.h"

#define SECRETS "dcos:secrets:default:%2Fshop"

static json_t *directory, *answer;

/* Returns whether the path fits the route's pattern, and then sets c->names, which borrow from `path`. */
static bool matches(const char *pattern, const struct pk_strs *path, struct iam_call *c)
{
	struct pk_strs parts = pk_strs_split(pattern + strlen(IAM_PREFIX), "/");
	bool fits = parts.count == path->count;
	size_t count = 0;

	memset(c->names, 0, sizeof(c->names));
	for (size_t i = 0; fits && i < parts.count; i++) {
		if (parts.items[i][0] == '{')
			c->names[count++] = path->items[i];
		else
			fits = strcmp(parts.items[i], path->items[i]) == 0;
	}
	pk_strs_release(&parts);
	return fits;
}

/* Returns a reference to the user with its present rights; for NULL, to the admin's certificate. */
static const struct caller *caller_of(const char *user)
{
	json_auto_t *policy = directory_policy(directory);

	return user != NULL ? policy_find(policy, user) : caller_new_daemon("admin", NULL);
}

static unsigned call(const char *user, const char *method, const char *path, const char *text)
{
	struct pk_strs segments = pk_strs_split(path, "/");
	json_auto_t *body = text != NULL ? parse(text) : NULL;
	struct iam_call c = { .caller = caller_of(user), .body = body, .password_hash = "a hash" };
	const struct iam_route *route = iam_routes;

	while (strcmp(route->method, method) != 0 || !matches(route->path, &segments, &c))
		assert_true(++route < iam_routes + iam_route_count);
	/* The clock stands still, so revisions must grow by themselves. */
	json_t *changed = iam_call_run(route, &c, directory, 1000);

	if (changed != NULL) {
		json_decref(directory);
		directory = changed;
	}
	directory_check(directory);
	json_decref(answer);
	answer = c.answer;
	caller_unref(c.caller);
	pk_strs_release(&segments);
	return c.status;
}

#define EXPECT(status, ...) assert_int_equal(call(__VA_ARGS__), status)

static bool may(const char *user, unsigned rights, const char *path)
{
	const struct caller *c = caller_of(user);
	bool allowed = caller_may(c, rights, path);

	caller_unref(c);
	return allowed;
}

static int64_t stamp_of(const char *user)
{
	return value_int(directory_find(directory, "users", user), "stamp");
}

static int set_up(void **state)
{
	(void)state;
	directory = directory_draft(NULL, 1000);
	EXPECT(201, NULL, "PUT", "/users/admin", "{'password': 'long enough'}");
	EXPECT(201, NULL, "PUT", "/users/ann", "{'password': 'long enough'}");
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	json_decref(directory);
	json_decref(answer);
	directory = answer = NULL;
	return 0;
}

static void test_a_role_has_one_spelling(void **state)
{
	static const char *const cases[][2] = {
		{ "admin", "admin:/" },
		{ "Operator:shop//web/", "operator:/shop/web" },
		{ "viewer:/shop/*", "viewer:/shop" },
		{ "admin:", NULL },
		{ "admin:/shop/..", NULL },
		{ "viewer:/sh*", NULL },
		{ "view", NULL },
	};
	struct path_rights role;

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		assert_int_equal(role_parse(cases[i][0], &role, NULL) == 0, cases[i][1] != NULL);
		if (cases[i][1] == NULL)
			continue;
		char *text = role_format(&role);

		assert_string_equal(text, cases[i][1]);
		free(text);
	}
}

static void test_a_member_has_the_roles_of_its_group_while_the_group_exists(void **state)
{
	(void)state;
	EXPECT(201, "admin", "PUT", "/groups/team", "{'roles': ['operator:/shop']}");
	EXPECT(204, "admin", "PUT", "/groups/team/users/ann", NULL);
	EXPECT(409, "admin", "PUT", "/groups/team/users/ann", NULL);
	assert_true(may("ann", RIGHTS_OPERATOR, "/shop/web"));
	assert_false(may("ann", RIGHT_ADMINISTER, "/shop"));
	assert_false(may("ann", RIGHT_VIEW, "/bank"));
	EXPECT(204, "admin", "DELETE", "/groups/team", NULL);
	EXPECT(201, "admin", "PUT", "/groups/team", "{'roles': ['admin']}");
	assert_false(may("ann", RIGHT_VIEW, "/shop"));
}

static void test_the_admin_of_a_path_changes_only_roles_and_only_there(void **state)
{
	static const char *const refused[] = {
		"{'add_roles': ['viewer']}",
		"{'add_roles': ['viewer:/shop/web', 'viewer:/shopping']}",
		"{'add_roles': ['viewer:/shop'], 'add_groups': ['superusers']}",
		"{'add_roles': ['viewer:/shop'], 'password': 'taken over'}",
		"{'remove_roles': ['admin']}",
		"{}",
	};

	(void)state;
	EXPECT(204, "admin", "PATCH", "/users/ann", "{'add_roles': ['admin:/shop']}");
	json_auto_t *before = json_deep_copy(directory);

	for (size_t i = 0; i < PK_COUNT(refused); i++)
		EXPECT(403, "ann", "PATCH", "/users/admin", refused[i]);
	assert_true(json_equal(before, directory));
	EXPECT(204, "ann", "PATCH", "/users/admin", "{'add_roles': ['viewer:/shop/web']}");
}

static void test_the_own_password_changes_alone_and_ends_all_logins(void **state)
{
	int64_t before = stamp_of("ann");

	(void)state;
	EXPECT(403, "ann", "PATCH", "/users/ann", "{'password': 'a newer one'}");
	EXPECT(403, "ann", "PATCH", "/users/ann",
	       "{'password': 'a newer one', 'current_password': 'x', 'add_groups': "
	       "['superusers']}");
	EXPECT(400, "ann", "PATCH", "/users/ann", "{'password': 'short', 'current_password': 'x'}");
	EXPECT(204, "ann", "PATCH", "/users/ann",
	       "{'password': 'a newer one', 'current_password': 'x'}");
	assert_true(stamp_of("ann") > before);
}

static void test_a_name_that_is_used_again_has_a_new_stamp(void **state)
{
	int64_t before = stamp_of("ann");

	(void)state;
	EXPECT(204, "admin", "DELETE", "/users/ann", NULL);
	EXPECT(201, "admin", "PUT", "/users/ann", "{'password': 'long enough'}");
	assert_true(stamp_of("ann") > before);
}

static void test_a_service_account_does_not_count_as_the_last_admin(void **state)
{
	(void)state;
	EXPECT(201, "admin", "PUT", "/users/ci", "{'public_key': 'a key', 'roles': ['admin']}");
	EXPECT(409, "admin", "DELETE", "/users/admin", NULL);
	EXPECT(204, "admin", "PUT", "/groups/superusers/users/ann", NULL);
	EXPECT(204, "ann", "DELETE", "/users/admin", NULL);
	EXPECT(409, "ann", "DELETE", "/groups/superusers", NULL);
	EXPECT(409, "ann", "DELETE", "/acls/dcos:superuser", NULL);
}

static void test_only_an_admin_of_the_cluster_allows_tokens_without_exp(void **state)
{
	(void)state;
	EXPECT(201, "admin", "PUT", "/users/ci",
	       "{'public_key': 'a key', 'roles': ['admin:/shop']}");
	EXPECT(403, "ci", "PATCH", "/users/ci", "{'tokens_without_exp': true}");
	EXPECT(400, "admin", "PATCH", "/users/ci", "{'tokens_without_exp': 'yes'}");
	EXPECT(400, "admin", "PATCH", "/users/ann", "{'tokens_without_exp': true}");
	int64_t before = stamp_of("ci");

	EXPECT(204, "admin", "PATCH", "/users/ci", "{'tokens_without_exp': false}");
	EXPECT(204, "admin", "PATCH", "/users/ci", "{'tokens_without_exp': true}");
	assert_true(stamp_of("ci") == before);
	EXPECT(204, "admin", "PATCH", "/users/ci", "{'tokens_without_exp': false}");
	assert_true(stamp_of("ci") > before);
}

static void test_a_permission_string_grants_its_action_alone(void **state)
{
	(void)state;
	EXPECT(201, "admin", "PUT", "/acls/" SECRETS, "{'description': 'Secrets'}");
	EXPECT(409, "admin", "PUT", "/acls/" SECRETS, NULL);
	EXPECT(204, "admin", "PUT", "/acls/" SECRETS "/users/ann/read", NULL);
	EXPECT(400, "admin", "PUT", "/acls/" SECRETS "/users/ann/write", NULL);
	EXPECT(200, "admin", "GET", "/acls/" SECRETS "/users/ann/update", NULL);
	assert_true(json_is_false(value_at(answer, "allowed")));
	assert_true(may("ann", RIGHT_SECRET_READ, "/shop/db"));
	EXPECT(200, "admin", "GET", "/users/ann/permissions", NULL);
	assert_string_equal(value_str(json_array_get(value_at(answer, "direct"), 0), "aclurl"),
			    IAM_PREFIX "/acls/dcos:secrets:default:%252Fshop");
	EXPECT(204, "admin", "DELETE", "/acls/" SECRETS, NULL);
	assert_false(may("ann", RIGHT_SECRET_READ, "/shop/db"));
}

static void test_neither_answers_nor_the_policy_hold_a_secret(void **state)
{
	static const char *const paths[] = { "/users", "/users/ann", "/auth/whoami",
					     "/auth/providers", "/auth/oidc/providers/corp" };
	struct pk_buf text = PK_BUF_INIT;

	(void)state;
	directory_set_key(directory, &(struct signing_key){ "k", "hush", "public" }, "c1");
	EXPECT(201, "admin", "PUT", "/auth/oidc/providers/corp",
	       "{'issuer': 'https://example.com', 'client_id': 'c', 'client_secret': 'hush'}");
	json_auto_t *policy = directory_policy(directory);

	value_format(policy, &text);
	for (size_t i = 0; i < PK_COUNT(paths); i++) {
		EXPECT(200, "admin", "GET", paths[i], NULL);
		value_format(answer, &text);
	}
	assert_null(strstr(pk_buf_str(&text), "hush"));
	assert_null(strstr(pk_buf_str(&text), "a hash"));
	pk_buf_release(&text);
}

static void test_one_logout_too_many_ends_all_logins(void **state)
{
	struct auth_identity id = { .user = "ann", .stamp = stamp_of("ann") };
	json_t *draft = directory_draft(directory, 2000);

	(void)state;
	json_decref(directory);
	directory = draft;
	for (unsigned n = 0; n <= SESSIONS_MAX; n++) {
		assert_int_equal(stamp_of("ann"), id.stamp);
		snprintf(id.session, sizeof(id.session), "%u", n);
		directory_end_session(directory, &id, 500, 100);
	}
	assert_int_equal(stamp_of("ann"), 2000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_a_role_has_one_spelling, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_a_member_has_the_roles_of_its_group_while_the_group_exists, set_up,
			tear_down),
		cmocka_unit_test_setup_teardown(
			test_the_admin_of_a_path_changes_only_roles_and_only_there, set_up,
			tear_down),
		cmocka_unit_test_setup_teardown(
			test_the_own_password_changes_alone_and_ends_all_logins, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_a_name_that_is_used_again_has_a_new_stamp,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_a_service_account_does_not_count_as_the_last_admin, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_only_an_admin_of_the_cluster_allows_tokens_without_exp, set_up,
			tear_down),
		cmocka_unit_test_setup_teardown(test_a_permission_string_grants_its_action_alone,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_neither_answers_nor_the_policy_hold_a_secret,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_one_logout_too_many_ends_all_logins, set_up,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
