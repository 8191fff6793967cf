/* recipes/election.*: on a real store. */
#include "tests/lib/test.h"

#include <unistd.h>

#include "recipes/election.h"
#include "tests/lib/net/net_test.h"
#include "tests/lib/store_process.h"
#include "zkproto/client_io.h"
#include "zkproto/zk.h"

struct member {
	struct zkc_io *io;
	struct election *e;
	char leader[32]; /* what it says; "" for nobody */
	int told, overs;
	bool leads;
};

static struct store_process store;

/* Streams close in the turns that follow. */
static void loop_end(struct net_loop *l)
{
	for (int i = 0; i < 3; i++)
		net_loop_turn(l, false);
	net_loop_free(l);
}

static void on_leader(void *owner, const struct election_leader *l)
{
	struct member *m = owner;

	m->told++;
	m->leads = l != NULL && l->is_me;
	snprintf(m->leader, sizeof(m->leader), "%.*s", l != NULL ? (int)l->info.len : 0,
		 l != NULL ? (const char *)l->info.data : "");
}

static void on_over(void *owner, const char *reason)
{
	struct member *m = owner;

	assert_non_null(reason);
	m->overs++;
	m->leads = false;
}

static void join(struct member *m, struct net_loop *l, const char *info)
{
	struct pk_err err = PK_ERR_INIT;
	struct pk_bytes bytes = info != NULL ? pk_bytes_str(info) : PK_BYTES_NONE;

	*m = (struct member){
		.io = zkc_io_new(l, &(struct zkc_io_config){ .servers = store.address }, &err)
	};
	assert_non_null(m->io);
	m->e = election_new(&(struct election_config){ .client = zkc_io_client(m->io),
						       .path = "/some/mesos",
						       .label = "json.info_",
						       .info = info != NULL ? &bytes : NULL },
			    &(struct election_owner){ m, on_leader, on_over });
}

static void leave(struct member *m)
{
	election_free(m->e);
	zkc_io_free(m->io);
}

static void test_the_lowest_leads_and_all_know(void **state)
{
	struct net_loop *l = test_loop();
	struct member a, b, watcher;

	(void)state;
	join(&watcher, l, NULL);
	RUN_UNTIL(l, watcher.told > 0);
	assert_string_equal(watcher.leader, "");
	join(&a, l, "a");
	RUN_UNTIL(l, a.leads && strcmp(watcher.leader, "a") == 0);
	join(&b, l, "b");
	RUN_UNTIL(l, strcmp(b.leader, "a") == 0);
	assert_false(b.leads);
	election_withdraw(a.e);
	RUN_UNTIL(l, a.overs == 1 && b.leads && strcmp(watcher.leader, "b") == 0);
	leave(&a);
	election_withdraw(b.e);
	RUN_UNTIL(l, b.overs == 1 && strcmp(watcher.leader, "") == 0);
	leave(&b);
	leave(&watcher);
	loop_end(l);
}

static void count_nodes(void *owner, const struct zkc_result *r)
{
	assert_int_equal(r->err, ZK_OK);
	*(int *)owner = (int)r->names.count;
}

/* Answers get lost with the server; whoever stands has one node all the same. */
static void test_a_lost_answer_does_not_stand_twice(void **state)
{
	struct net_loop *l = test_loop();

	(void)state;
	for (int round = 0; round < 6; round++) {
		struct member a;
		int nodes = -1;

		join(&a, l, "a");
		for (int turns = 0; turns < 3 + 4 * round; turns++)
			net_loop_turn(l, false);
		store_process_kill(&store);
		store_process_start(&store);
		RUN_UNTIL(l, a.leads);
		assert_int_equal(a.overs, 0);
		zkc_children(zkc_io_client(a.io), pk_bytes_str("/some/mesos"), ZKC_NO_WATCH,
			     count_nodes, &nodes);
		RUN_UNTIL(l, nodes >= 0);
		assert_int_equal(nodes, 1);
		election_withdraw(a.e);
		RUN_UNTIL(l, a.overs == 1);
		leave(&a);
	}
	loop_end(l);
}

static void on_challenge(void *owner, enum election_challenge news)
{
	*(int *)owner = (int)news;
}

static int nodes_of(struct net_loop *l, const struct member *m)
{
	int nodes = -1;

	zkc_children(zkc_io_client(m->io), pk_bytes_str("/some/mesos"), ZKC_NO_WATCH, count_nodes,
		     &nodes);
	RUN_UNTIL(l, nodes >= 0);
	return nodes;
}

static void test_only_a_leader_that_does_not_answer_is_deposed(void **state)
{
	struct net_loop *l = test_loop();
	struct member a, b;
	int news = -1;

	(void)state;
	join(&a, l, "a");
	RUN_UNTIL(l, a.leads);
	join(&b, l, "b");
	RUN_UNTIL(l, strcmp(b.leader, "a") == 0 && nodes_of(l, &b) == 2);
	election_challenge(b.e, on_challenge, &news);
	RUN_UNTIL(l, news == ELECTION_CHALLENGED);
	RUN_UNTIL(l, nodes_of(l, &b) == 2);
	election_depose(b.e);
	RUN_UNTIL(l, news == ELECTION_SPARED);
	assert_true(a.leads && !b.leads);

	election_free(a.e); /* its session and its node stay, but nobody answers */
	a.e = NULL;
	election_challenge(b.e, on_challenge, &news);
	RUN_UNTIL(l, news == ELECTION_CHALLENGED);
	election_depose(b.e);
	RUN_UNTIL(l, news == ELECTION_DEPOSED && b.leads);
	assert_int_equal(nodes_of(l, &a), 1);
	election_withdraw(b.e);
	RUN_UNTIL(l, b.overs == 1);
	leave(&a);
	leave(&b);
	loop_end(l);
}

static void test_addresses_of_ensembles(void **state)
{
	struct election_url u = { 0 };
	struct pk_err err = PK_ERR_INIT;

	(void)state;
	assert_int_equal(election_url_parse(&u, "zk://me:pa@ss@h1:2181,[::1]:2182/a/b/", &err), 0);
	assert_string_equal(u.auth, "me:pa@ss");
	assert_string_equal(u.servers, "h1:2181,[::1]:2182");
	assert_string_equal(u.path, "/a/b");
	election_url_release(&u);
	assert_int_equal(election_url_parse(&u, "zk://h1", &err), 0);
	assert_null(u.auth);
	assert_string_equal(u.path, "/");
	election_url_release(&u);
	assert_int_equal(election_url_parse(&u, "h1:2181/x", &err), PK_EINVAL);
	assert_int_equal(election_url_parse(&u, "zk:///x", &err), PK_EINVAL);
	assert_int_equal(election_url_parse(&u, "zk://me@h/x", &err), PK_EINVAL);
}

static int begin(void **state)
{
	(void)state;
	store_process_begin(&store);
	return 0;
}

static int end(void **state)
{
	(void)state;
	store_process_end(&store);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_lowest_leads_and_all_know),
		cmocka_unit_test(test_a_lost_answer_does_not_stand_twice),
		cmocka_unit_test(test_only_a_leader_that_does_not_answer_is_deposed),
		cmocka_unit_test(test_addresses_of_ensembles),
	};
	return cmocka_run_group_tests(tests, begin, end);
}
