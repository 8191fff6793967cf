/* The resolution of paths for kernels without openat2, beside the kernel's own. */
#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/rng.h"
#include "container/sys.h"

#define ROUNDS 20000

static char top[] = "/tmp/paddock-resolve-XXXXXX";
static int root;

static int make_tree(void **state)
{
	static const char *const links[][2] = {
		{ "up", "../.." },  { "absolute", "/d" }, { "d/back", "../f" },
		{ "loop", "loop" }, { "d/host", "/etc" }, { "d/d/top", "/" },
	};

	(void)state;
	root = open(mkdtemp(top), O_PATH | O_DIRECTORY);
	if (mkdirat(root, "d", 0700) != 0 || mkdirat(root, "d/d", 0700) != 0 ||
	    mknodat(root, "f", S_IFREG | 0600, 0) != 0)
		return -1;
	for (size_t i = 0; i < PK_COUNT(links); i++)
		if (symlinkat(links[i][1], root, links[i][0]) != 0)
			return -1;
	return 0;
}

static int remove_tree(void **state)
{
	(void)state;
	close(root);
	sys_remove(top);
	return 0;
}

/* Takes `fd`. Returns the inode, or the negative errno. */
static long outcome(int fd)
{
	struct stat st;
	long result = fd >= 0 && fstat(fd, &st) == 0 ? (long)st.st_ino : -errno;

	sys_close(fd);
	return result;
}

static void test_random_paths_end_where_the_kernel_ends(void **state)
{
	static const char *const names[] = { "d",  "d",        "f",    "..",   ".",    "",
					     "up", "absolute", "back", "loop", "host", "top" };
	struct pk_arena a = { 0 };
	struct pk_rng rng;

	(void)state;
	pk_rng_seed(&rng, 1);
	for (int round = 0; round < ROUNDS; round++, pk_arena_reset(&a)) {
		const char *path = names[pk_rng_below(&rng, PK_COUNT(names))];

		for (uint64_t more = pk_rng_below(&rng, 6); more > 0; more--)
			path = arena_printf(&a, "%s/%s", path,
					    names[pk_rng_below(&rng, PK_COUNT(names))]);
		long ours = outcome(sys_resolve_by_steps(root, path, true));

		if (ours != outcome(sys_resolve_in(root, path)))
			fail_msg("'%s' gives %ld", path, ours);
	}
	pk_arena_release(&a);
}

static void test_links_can_be_refused(void **state)
{
	(void)state;
	assert_true(outcome(sys_resolve_by_steps(root, "d/d", false)) > 0);
	assert_int_equal(outcome(sys_resolve_by_steps(root, "absolute/d", false)), -ELOOP);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_random_paths_end_where_the_kernel_ends),
		cmocka_unit_test(test_links_can_be_refused),
	};

	return cmocka_run_group_tests(tests, make_tree, remove_tree);
}
