/* The scheduler's own HTTP checks, against a socket that the test serves between turns of the loop. */
#include "tests/lib/test.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include "marathon/server/probe_io.h"

#define TIMEOUT_MS 1000

struct outcome {
	bool done, failed;
	unsigned status;
};

static void on_result(void *owner, const char *task_id, size_t index,
		      const struct marathon_probe_result *result)
{
	(void)task_id, (void)index;
	*(struct outcome *)owner = (struct outcome){ true, result->error != NULL, result->status };
}

static int listen_on_loopback(uint16_t *port)
{
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t len = sizeof(at);
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);

	assert_int_equal(bind(fd, (struct sockaddr *)&at, len), 0);
	assert_int_equal(listen(fd, 8), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
	*port = ntohs(at.sin_port);
	return fd;
}

/* Runs one check. `answer` NULL: there is none. After the first answer the loop stands still. */
static struct outcome check(const char *answer, int pause_ms)
{
	struct net_loop *loop = net_loop_new(NULL);
	struct outcome outcome = { 0 };
	struct prober *prober = prober_new(loop, 1, on_result, &outcome, NULL);
	struct marathon_probe probe = {
		.task_id = "t", .host = "127.0.0.1", .path = "/", .timeout_ms = TIMEOUT_MS
	};
	int listener = listen_on_loopback(&probe.port), peer = -1;
	char request[1024];

	prober_add(prober, &probe);
	while (!outcome.done) {
		net_loop_turn(loop, true);
		if (answer != NULL && peer < 0)
			peer = accept(listener, NULL, NULL);
		if (peer < 0 || recv(peer, request, sizeof(request), MSG_DONTWAIT) < 0)
			continue;
		pk_ignore(send(peer, answer, strlen(answer), MSG_NOSIGNAL), "the outcome tells");
		close(peer);
		peer = -1;
		usleep((useconds_t)pause_ms * 1000);
		pause_ms = 0;
	}
	if (peer >= 0)
		close(peer);
	close(listener);
	prober_free(prober);
	net_loop_free(loop);
	return outcome;
}

static void test_a_pause_of_the_scheduler_is_no_failure(void **state)
{
	(void)state;
	assert_int_equal(
		check("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", TIMEOUT_MS + 300).status,
		200);
}

static void test_a_task_that_does_not_answer_fails(void **state)
{
	(void)state;
	assert_true(check(NULL, 0).failed);
}

static void test_header_lines_may_end_in_a_bare_line_feed(void **state)
{
	(void)state;
	assert_int_equal(
		check("HTTP/1.1 200 OK\nContent-Type: text/plain\nContent-Length: 2\n\nok", 0)
			.status,
		200);
	assert_int_equal(check("HTTP/1.0 200 OK\n\nok\n", 0).status, 200);
	assert_int_equal(
		check("HTTP/1.1 503 Busy\r\nConnection: close\nServer: sh\n\r\n", 0).status, 503);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_pause_of_the_scheduler_is_no_failure),
		cmocka_unit_test(test_a_task_that_does_not_answer_fails),
		cmocka_unit_test(test_header_lines_may_end_in_a_bare_line_feed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
