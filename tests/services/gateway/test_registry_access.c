#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gateway/registry_access.h"

static void test_an_image_has_the_rights_of_its_path(void **state)
{
	static const char *const foreign[] = {
		"/shop/web/manifests/1",
		"/blogs/web/blobs/uploads",
		"/web/manifests/blog",
		"/_catalog",
		"",
		"/blog/x/blobs/../../../shop/web/manifests/1",
		"/blog/x/blobs/%2e%2e/manifests/1",
		"/bank/manifests/1",
	};
	struct caller *bob = caller_new_user("bob", NULL);

	(void)state;
	caller_grant(bob, RIGHTS_OPERATOR, "/blog");
	caller_grant(bob, RIGHTS_OPERATOR, "/bank/manifests");
	caller_grant(bob, RIGHTS_VIEWER, "/shop");
	for (size_t i = 0; i < PK_COUNT(foreign); i++)
		assert_false(registry_allows(bob, "/registry", foreign[i], true));
	assert_true(registry_allows(bob, "/registry", "/blog/web/manifests/1", true));
	assert_true(registry_allows(bob, "/registry", "/shop/web/tags/list", false));
	assert_false(registry_allows(bob, "/shop/registry", "/blog/web/manifests/1", true));
	assert_true(registry_allows(bob, "/blog/registry", "/web/manifests/1", true));
	caller_unref(bob);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(
		test_an_image_has_the_rights_of_its_path) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}
