#include "tests/lib/test.h"

#include "cause/answers.h"
#include "cause/journal.h"

#define T0 INT64_C(1769827380000) /* 2026-01-31T02:43:00Z */

static const struct party checkout = { "/checkout;<app>", "checkout", "services" };
static const struct party payments = { "/payments;<app>", "payments", "services" };

struct story {
	struct history h;
	int64_t now_ms;
	int port; /* on which payments listens; 0: none */
	json_t *answer;
};

static int begin(void **state)
{
	struct story *s = *state = test_calloc(1, sizeof(*s));

	s->now_ms = T0;
	history_init(&s->h, T0 - 3600000);
	return 0;
}

static int end(void **state)
{
	struct story *s = *state;

	history_release(&s->h);
	json_decref(s->answer);
	test_free(s);
	return 0;
}

static json_t *listens(void *owner, const char *party_id, const char *protocol)
{
	const struct story *s = owner;

	assert_string_equal(protocol, "tcp");
	return s->port != 0 && strcmp(party_id, payments.id) == 0 ? json_pack("[i]", s->port)
								  : NULL;
}

static void see(struct story *s, uint16_t port, uint64_t failed, uint64_t succeeded)
{
	history_see(&s->h,
		    &(struct sighting){ checkout, payments, "a;<host>", "tcp", port,
					.failed = failed, .succeeded = succeeded,
					.failure = "refused" },
		    s->now_ms);
}

/* Lets seconds pass, in each of which checkout calls this port. */
static void run(struct story *s, int seconds, uint16_t port, uint64_t failed, uint64_t succeeded)
{
	for (int i = 0; i < seconds; i++, s->now_ms += 1000) {
		see(s, port, failed, succeeded);
		history_tick(&s->h, s->now_ms, listens, s);
		history_check(&s->h);
	}
}

static void change(struct story *s, int64_t ago_ms, const char *kind, struct party party,
		   const char *from, const char *to)
{
	history_add_change(&s->h,
			   &(struct change){ s->now_ms - ago_ms, kind, party, from, to, NULL });
}

static const json_t *ask(struct story *s, int64_t at_ms)
{
	const struct viewpoint v = { at_ms != 0 ? at_ms : s->now_ms, .has_zone = true };
	struct pk_buf text = PK_BUF_INIT;

	answer_incidents(&s->h, &v, at_ms == 0, &(struct pk_json){ .out = &text });
	json_decref(s->answer);
	s->answer = value_parse(pk_buf_bytes(&text), NULL);
	pk_buf_release(&text);
	return s->answer;
}

static void break_by_a_new_version(struct story *s)
{
	change(s, 2000, "version", payments, "17", "18");
	change(s, 1000, "started", payments, NULL, NULL);
	change(s, 0, "stopped", payments, NULL, NULL);
	s->port = 9443;
	run(s, 10, 8443, 4, 0);
}

#define MOVED                                                                                      \
	"Refused since 02:43, when payments went to version 18: it listens on port 9443 now, and " \
	"checkout still calls 8443."

static void check_itself(struct story *s, int seconds, bool fails)
{
	for (int i = 0; i < seconds; i++, s->now_ms += 1000) {
		history_see(&s->h,
			    &(struct sighting){ payments, payments, "a;<host>", "tcp", 80,
						.failed = fails, .succeeded = !fails,
						.failure = "refused" },
			    s->now_ms);
		history_tick(&s->h, s->now_ms, listens, s);
	}
}

static void test_the_checks_of_a_starting_service_are_no_incident(void **state)
{
	for (int start = 0; start < 3; start++) {
		check_itself(*state, 200, true);
		check_itself(*state, 10, false);
	}
	assert_int_equal(value_count(ask(*state, 0), "recent"), 0);
	check_itself(*state, 302, true);
	assert_int_equal(value_count(ask(*state, 0), "incidents"), 1);
}

static void test_a_moved_port_is_told_with_its_deployment(void **state)
{
	break_by_a_new_version(*state);
	const json_t *answer = ask(*state, 0),
		     *incident = json_array_get(value_at(answer, "incidents"), 0);

	assert_string_equal(value_str(answer, "headline"), "checkout cannot reach payments.");
	assert_string_equal(value_str(answer, "detail"), MOVED);
	assert_int_equal(value_int(incident, "failed"), 40);
	assert_int_equal(value_count(incident, "changes"), 3);
}

static void test_one_refusal_before_a_success_is_no_incident(void **state)
{
	struct story *s = *state;

	run(s, 1, 8443, 1, 0);
	run(s, 1, 8443, 0, 1);
	run(s, 1, 8443, 1, 0);
	assert_int_equal(s->h.opened, 0);
}

static void test_without_a_change_none_is_claimed(void **state)
{
	struct story *s = *state;

	change(s, HISTORY_BEFORE_MS + 1, "version", payments, "17", "18");
	change(s, 1000, "version", (struct party){ "/other;<app>", "other", "services" }, "1", "2");
	change(s, 1000, "scale", payments, "2", "3");
	s->port = 8443;
	run(s, 3, 8443, 1, 0);
	assert_string_equal(value_str(ask(s, 0), "detail"),
			    "Refused on port 8443 since 02:43. No change that could explain it was "
			    "seen at either end.");
}

static void test_the_nearer_stop_explains_more_than_an_old_version(void **state)
{
	struct story *s = *state;

	change(s, 240000, "version", payments, "17", "18");
	change(s, 1000, "stopped", payments, NULL, NULL);
	run(s, 3, 8443, 1, 0);
	assert_string_equal(
		value_str(ask(s, 0), "detail"),
		"Refused on port 8443 since 02:43, when an instance of payments stopped.");
}

static void test_the_callers_own_version_and_a_silent_host_count(void **state)
{
	struct story *s = *state;

	change(s, 180000, "version", checkout, "42", "43");
	s->port = 9443;
	run(s, 2, 8443, 1, 0);
	assert_string_equal(
		value_str(ask(s, 0), "detail"),
		"Refused since 02:43, 3 minutes after checkout went to version 43: payments "
		"listens on port 9443 now, and checkout calls 8443.");
	change(s, 5000, "silent", (struct party){ "a;<host>", "a", "hosts" }, NULL, NULL);
	run(s, 1, 8443, 1, 0);
	assert_non_null(strstr(value_str(ask(s, 0), "detail"), "when the host a fell silent"));
}

static void test_a_repair_on_another_port_ends_it_and_the_past_keeps_it(void **state)
{
	struct story *s = *state;

	break_by_a_new_version(s);
	change(s, 0, "version", checkout, "42", "43");
	run(s, 4, 9443, 0, 3);
	assert_int_equal(value_count(ask(s, 0), "incidents"), 0);
	assert_string_equal(
		value_str(json_array_get(value_at(s->answer, "recent"), 0), "detail"),
		"Refused for 10 s from 02:43, when payments went to version 18: it listened "
		"on port 9443 then, and checkout still called 8443.");
	assert_string_equal(value_str(ask(s, T0 + 5000), "detail"), MOVED);
	assert_string_equal(value_str(ask(s, T0 - 1), "headline"), "");
}

static void test_a_caller_that_tries_seldom_keeps_one_incident(void **state)
{
	struct story *s = *state;

	for (int i = 0; i < 5; i++) {
		run(s, 1, 8443, 1, 0);
		run(s, 59, 8443, 0, 0);
	}
	assert_int_equal(s->h.opened, 1);
	assert_int_equal(value_count(ask(s, 0), "incidents"), 1);
	run(s, 180, 8443, 0, 0);
	assert_int_equal(value_count(ask(s, 0), "incidents"), 0);
}

static void test_a_link_that_works_again_is_not_reported_for_long(void **state)
{
	run(*state, 1, 8443, 1, 0);
	run(*state, 200, 8443, 0, 0);
	run(*state, 1, 8443, 1, 0);
	assert_int_equal(value_count(ask(*state, 0), "incidents"), 1);
	run(*state, 61, 8443, 0, 1);
	assert_int_equal(value_count(ask(*state, 0), "incidents"), 0);
}

static void test_two_restarts_of_a_daemon_are_not_reported_for_long(void **state)
{
	const struct party host = { "a;<host>", "a", "hosts" };
	struct story *s = *state;

	for (int restart = 0; restart < 2; restart++) {
		run(s, 100, 80, 0, 0);
		history_see(&s->h,
			    &(struct sighting){ host, host, host.id, "tcp", 9443, .failed = 1,
						.failure = "refused" },
			    s->now_ms);
	}
	run(s, 1, 80, 0, 0);
	assert_int_equal(value_count(ask(s, 0), "incidents"), 1);
	run(s, 60, 80, 0, 0);
	assert_int_equal(value_count(ask(s, 0), "incidents"), 0);
}

static void test_changes_go_after_the_retention(void **state)
{
	struct story *s = *state;

	s->h.kept_ms = 300000;
	change(s, 290000, "version", payments, "17", "18");
	run(s, 5, 8443, 0, 0);
	assert_int_equal(json_array_size(s->h.changes), 1);
	run(s, 10, 8443, 0, 0);
	assert_int_equal(json_array_size(s->h.changes), 0);
}

static void test_a_link_that_works_in_part_says_so(void **state)
{
	run(*state, 10, 8443, 1, 3);
	assert_string_equal(value_str(ask(*state, 0), "headline"),
			    "checkout cannot always reach payments.");
}

static void test_a_port_scan_is_bounded(void **state)
{
	struct story *s = *state;

	for (int round = 0; round < 2; round++) {
		for (uint16_t port = 1; port <= 2 * HISTORY_OPEN_MAX; port++)
			see(s, port, 1, 0);
		run(s, 1, 1, 0, 0);
	}
	assert_int_equal(s->h.opened, HISTORY_OPEN_MAX);
	assert_int_equal(s->h.overlooked, 2 * HISTORY_OPEN_MAX);
}

static void restart(struct story *s, int64_t down_ms, const char *torn_tail)
{
	struct pk_buf text = PK_BUF_INIT;

	history_save_open(&s->h);
	journal_add_unsaved(&s->h, &text);
	pk_buf_add_str(&text, torn_tail);
	history_release(&s->h);
	s->now_ms += down_ms;
	history_init(&s->h, s->now_ms);
	assert_int_equal(journal_load(&s->h, pk_buf_bytes(&text), NULL), *torn_tail != '\0');
	history_check(&s->h);
	pk_buf_release(&text);
}

static void test_an_open_incident_goes_on_after_a_short_restart(void **state)
{
	struct story *s = *state;

	break_by_a_new_version(s);
	restart(s, 60000, "{\"incident\":{\"id\":\"torn");
	run(s, 5, 8443, 0, 0);
	run(s, 5, 8443, 4, 0);
	assert_string_equal(value_str(ask(s, 0), "detail"), MOVED);
	assert_int_equal(value_count(s->answer, "incidents") + value_count(s->answer, "recent"), 1);
}

static void test_nothing_is_claimed_for_a_long_time_that_nobody_watched(void **state)
{
	struct story *s = *state;

	break_by_a_new_version(s);
	restart(s, 1800000, "");
	assert_int_equal(value_count(ask(s, 0), "incidents"), 0);
	assert_int_equal(value_count(ask(s, T0 + 60000), "incidents"), 0);
	assert_int_equal(value_count(ask(s, T0 + 5000), "incidents"), 1);
}

static void test_a_journal_of_format_1_opens_and_a_later_one_is_refused(void **state)
{
	static const char first[] =
		"{\"format\":1}\n{\"incident\":{\"id\":\"1\",\"from\":{\"label\":\"a\"},\"to\":{"
		"\"label\":"
		"\"b\"},\"protocol\":\"tcp\",\"port\":80,\"failure\":\"timeout\",\"since\":"
		"1769827370000,"
		"\"opened\":1769827370000,\"last\":1769827375000,\"until\":1769827375000}}\n";
	struct story *s = *state;

	assert_int_equal(journal_load(&s->h, pk_bytes_str("{\"format\":2}\n"), NULL), PK_EFOREIGN);
	assert_int_equal(journal_load(&s->h, pk_bytes_str(first), NULL), 0);
	assert_string_equal(value_str(ask(s, T0 - 8000), "headline"), "a cannot reach b.");
}

#define STORY(f) cmocka_unit_test_setup_teardown(f, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		STORY(test_a_moved_port_is_told_with_its_deployment),
		STORY(test_the_checks_of_a_starting_service_are_no_incident),
		STORY(test_one_refusal_before_a_success_is_no_incident),
		STORY(test_without_a_change_none_is_claimed),
		STORY(test_the_nearer_stop_explains_more_than_an_old_version),
		STORY(test_the_callers_own_version_and_a_silent_host_count),
		STORY(test_a_repair_on_another_port_ends_it_and_the_past_keeps_it),
		STORY(test_a_caller_that_tries_seldom_keeps_one_incident),
		STORY(test_a_link_that_works_again_is_not_reported_for_long),
		STORY(test_two_restarts_of_a_daemon_are_not_reported_for_long),
		STORY(test_changes_go_after_the_retention),
		STORY(test_a_link_that_works_in_part_says_so),
		STORY(test_a_port_scan_is_bounded),
		STORY(test_an_open_incident_goes_on_after_a_short_restart),
		STORY(test_nothing_is_claimed_for_a_long_time_that_nobody_watched),
		STORY(test_a_journal_of_format_1_opens_and_a_later_one_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
