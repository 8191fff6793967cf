#include "tests/lib/test.h"

#include <stdio.h>

#include "base/rng.h"
#include "tests/lib/tree_fix.h"
#include "tree/tree_listing.h"

#define CHILDREN  (TREE_LISTING_LEAST + 4000)
#define STEPS_MAX 100

static int32_t list(struct fix *f, struct tree_read r)
{
	tree_read(f->t, ZK_OP_GET_CHILDREN2, pk_bytes("\0\0\0\2/d\0", 7), ALICE, NULL, 0, true,
		  SIZE_MAX, &r);
	return r.err;
}

static void toggle(struct fix *f, uint64_t number, int width)
{
	char path[1024];

	snprintf(path, sizeof(path), "/d/%0*d", width, (int)number);
	assert_int_equal(there(f, path) ? del(f, path, -1) : create(f, path, "", 0), 0);
}

/* Changes children between the steps, and compares the result with a listing that is made at once. */
static void list_amid_changes(struct fix *f, struct pk_rng *rng, int width, bool noted)
{
	struct pk_buf stepwise = PK_BUF_INIT, whole = PK_BUF_INIT;
	struct tree_listing *l = tree_listing_new();
	int steps = 1;

	for (; !tree_listing_step(l, f->t, pk_bytes_str("/d")); steps++) {
		assert_true(steps < STEPS_MAX);
		for (int i = 0; i < 10; i++) {
			toggle(f, pk_rng_below(rng, 2 * (uint64_t)CHILDREN), width);
			if (noted)
				tree_listing_note(l, &f->r);
		}
	}
	assert_true(steps > 2);
	assert_int_equal(
		list(f, (struct tree_read){ .out = &stepwise, .listing = l, .defers = true }), 0);
	assert_int_equal(list(f, (struct tree_read){ .out = &whole }), 0);
	assert_true(pk_bytes_eq(pk_buf_bytes(&stepwise), pk_buf_bytes(&whole)));
	toggle(f, 0, 6);
	assert_int_equal(
		list(f, (struct tree_read){ .out = &stepwise, .listing = l, .defers = true }),
		TREE_ELARGE);
	tree_listing_free(l);
	pk_buf_release(&stepwise);
	pk_buf_release(&whole);
}

static void test_a_listing_in_steps_shows_the_tree_at_its_end(void **state)
{
	struct fix *f = *state;
	struct pk_rng rng;

	pk_rng_seed(&rng, 1);
	f->lazy = true;
	assert_int_equal(create(f, "/d", "", 0), 0);
	for (uint64_t i = 0; i < CHILDREN; i++)
		toggle(f, 2 * i, 6);
	fix_reopen(f);
	list_amid_changes(f, &rng, 600, true);
	list_amid_changes(f, &rng, 6, false);
	for (int round = 0; round < 10; round++)
		list_amid_changes(f, &rng, 6, true);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_a_listing_in_steps_shows_the_tree_at_its_end,
						fix_setup, fix_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
