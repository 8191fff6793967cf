/* libmesos/state.* and state_client_io.*: on a real store, without Java. */
#include "tests/lib/test.h"

#include "base/mem.h"
#include "libmesos/state_client_io.h"
#include "tests/lib/net/net_test.h"
#include "tests/lib/store_process.h"
#include "zkproto/client_io.h"

#define PATIENCE_US 60000000

struct world {
	struct store_process store;
	struct net_loop *loop;
	struct zkc_io *io;
	struct state_session session;
	int finished;
};

static void on_finished(void *owner)
{
	((struct world *)owner)->finished++;
}

static void world_begin(struct world *w)
{
	*w = (struct world){ .loop = test_loop() };
	store_process_begin(&w->store);
	w->io = zkc_io_new(w->loop, &(struct zkc_io_config){ .servers = w->store.address }, NULL);
	w->session = (struct state_session){ zkc_io_client(w->io), zk_acls_open(), on_finished, w };
}

static void world_end(struct world *w)
{
	zkc_io_free(w->io);
	net_loop_free(w->loop);
	store_process_end(&w->store);
}

/* The uuids are `known` and `fresh`, followed by zeros. */
static struct state_operation operation(enum state_verb verb, const char *value, uint8_t known,
					uint8_t fresh)
{
	struct state_variable v = { pk_bytes_str("v"), pk_bytes_str(value), { known } };
	struct state_operation op = { .verb = verb,
				      .variable = state_variable_copy(&v),
				      .fresh_uuid = { fresh } };

	assert_true(state_operation_prepare(&op, "/a/b"));
	return op;
}

/* Starts the two in the same turn, so that both read before either writes. Releases them. */
static void race(struct world *w, struct state_operation first, struct state_operation second)
{
	w->finished = 0;
	state_operation_start(&first, &w->session);
	state_operation_start(&second, &w->session);
	RUN_UNTIL(w->loop, w->finished == 2);
	assert_int_equal(first.outcome, STATE_DONE);
	assert_int_equal(second.outcome, STATE_LOST);
	state_operation_release(&first);
	state_operation_release(&second);
}

static enum state_outcome outcome_of(struct world *w, struct state_operation op)
{
	w->finished = 0;
	state_operation_start(&op, &w->session);
	RUN_UNTIL(w->loop, w->finished == 1);
	state_operation_release(&op);
	return op.outcome;
}

static void test_of_two_writers_that_have_read_the_same_entry_the_second_loses(void **state)
{
	struct world w;

	(void)state;
	world_begin(&w);
	race(&w, operation(STATE_STORE, "created", 0, 1), operation(STATE_STORE, "late", 0, 2));
	race(&w, operation(STATE_STORE, "replaced", 1, 3), operation(STATE_STORE, "late", 1, 4));
	race(&w, operation(STATE_STORE, "replaced", 3, 5), operation(STATE_EXPUNGE, "", 3, 0));
	race(&w, operation(STATE_EXPUNGE, "", 5, 0), operation(STATE_STORE, "late", 5, 6));
	assert_int_equal(outcome_of(&w, operation(STATE_EXPUNGE, "", 6, 0)), STATE_LOST);
	world_end(&w);
}

static void test_a_repeated_store_recognises_its_own_write(void **state)
{
	struct world w;

	(void)state;
	world_begin(&w);
	assert_int_equal(outcome_of(&w, operation(STATE_STORE, "x", 0, 1)), STATE_DONE);
	assert_int_equal(outcome_of(&w, operation(STATE_STORE, "x", 0, 1)), STATE_DONE);
	assert_int_equal(outcome_of(&w, operation(STATE_STORE, "x", 0, 2)), STATE_LOST);
	world_end(&w);
}

static void test_closing_a_client_fails_what_waits_and_its_futures_outlive_it(void **state)
{
	const struct state_variable v = { .name = pk_bytes_str("v") };
	struct store_process store;

	(void)state;
	store_process_begin(&store);
	struct state_client *c = state_client_open(
		&(struct state_client_config){ .servers = store.address, .znode = "/" }, NULL);
	struct state_future *served = state_client_submit(c, STATE_STORE, &v);
	assert_int_equal(state_future_wait(served, PATIENCE_US)->outcome, STATE_DONE);

	store_process_kill(&store);
	state_future_free(state_client_submit(c, STATE_FETCH, &v));
	struct state_future *waiting = state_client_submit(c, STATE_NAMES, NULL);
	assert_null(state_future_wait(waiting, 1000));
	state_client_close(c);
	assert_int_equal(state_future_wait(waiting, 0)->error.code, PK_ECLOSED);
	state_future_free(waiting);
	state_future_free(served);
	store_process_start(&store);
	store_process_end(&store);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(
			test_of_two_writers_that_have_read_the_same_entry_the_second_loses),
		cmocka_unit_test(test_a_repeated_store_recognises_its_own_write),
		cmocka_unit_test(test_closing_a_client_fails_what_waits_and_its_futures_outlive_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
