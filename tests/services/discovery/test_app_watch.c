/* The watch on the scheduler's apps, against a server that gives one fixed answer. */
#include "tests/lib/test.h"

#include "base/mem.h"
#include "discovery/lb/app_watch_io.h"
#include "net/http.h"

struct outcome {
	bool done;
	size_t apps;
};

static void on_request(void *owner, struct net_http_req *r)
{
	net_http_reply(r, 200, "application/json", pk_buf_bytes(owner));
}

static void on_apps(void *owner, json_t *apps)
{
	*(struct outcome *)owner = (struct outcome){ true, json_array_size(apps) };
}

static void on_lost(void *owner, const char *reason)
{
	(void)reason;
	*(struct outcome *)owner = (struct outcome){ true, 0 };
}

/* Returns the number of apps that the watch delivers, or 0 if it gives the server up. */
static size_t apps_in(struct pk_buf *answer)
{
	struct net_loop *loop = net_loop_new(NULL);
	struct net_http *server = net_http_listen(
		loop, &(struct net_http_opts){ .host = "127.0.0.1" }, on_request, answer, NULL);
	char *url = pk_asprintf("http://127.0.0.1:%u", net_http_port(server));
	struct outcome outcome = { 0 };
	struct app_watch *watch = app_watch_new(
		loop, &(struct app_watch_config){ .urls = url, .once = true },
		&(struct app_watch_owner){ &outcome, on_apps, on_lost }, NULL);

	while (!outcome.done)
		net_loop_turn(loop, true);
	app_watch_free(watch);
	net_http_close(server);
	net_loop_free(loop);
	free(url);
	pk_buf_release(answer);
	return outcome.apps;
}

/* A task has 20 values or more, so 100,000 tasks make such a list. */
static void test_the_list_may_have_more_values_than_a_request(void **state)
{
	struct pk_buf answer = PK_BUF_INIT;

	(void)state;
	pk_buf_add_str(&answer, "{\"apps\": [{\"id\": \"/a\", \"filler\": [true");
	for (int k = 0; k < VALUE_COUNT_MAX; k++)
		pk_buf_add_str(&answer, ",true");
	pk_buf_add_str(&answer, "]}]}");
	assert_int_equal(apps_in(&answer), 1);
}

static void test_another_answer_gives_the_server_up(void **state)
{
	struct pk_buf answer = PK_BUF_INIT;

	(void)state;
	pk_buf_add_str(&answer, "<html>");
	assert_int_equal(apps_in(&answer), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_list_may_have_more_values_than_a_request),
		cmocka_unit_test(test_another_answer_gives_the_server_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
