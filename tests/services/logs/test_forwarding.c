#include "tests/lib/test.h"

#include "base/mem.h"
#include "logs/config.h"
#include "logs/verdict.h"

#define TIME_MS INT64_C(1769846400250)
#define REFUSED(type, reason)                                                                      \
	"{\"errors\":true,\"items\":[{\"index\":{\"status\":400,\"error\":{\"type\":\"" type       \
	"_exception\",\"reason\":\"" reason "\"}}}]}"

static void test_a_syslog_message_has_its_length_and_escaped_labels(void **state)
{
	struct batch *b = batch_new();

	(void)state;
	format_record(&(struct format){ FORMAT_SYSLOG, .message_bytes_max = 2048 },
		      &(struct record){ .line = pk_bytes_str("caf\xe9"),
					.time_ms = TIME_MS,
					.node = "n 1",
					.app = "/shop/web",
					.task = "a\"]\\\n\xff",
					.stream = "stderr" },
		      b);
	assert_string_equal(
		pk_buf_str(&b->data),
		"133 <14>1 2026-01-31T08:00:00.250Z n_1 shop_web - stderr [paddock@32473 "
		"node=\"n 1\" app=\"/shop/web\" task=\"a\\\"\\]\\\\??\" stream=\"stderr\"] "
		"caf\xe9");
	batch_free(b);
}

static void test_the_longest_labels_leave_room_for_the_line(void **state)
{
	char quotes[3000];
	struct batch *b = batch_new();

	(void)state;
	memset(quotes, '"', sizeof(quotes) - 1);
	quotes[sizeof(quotes) - 1] = '\0';
	format_record(&(struct format){ FORMAT_SYSLOG, .message_bytes_max = 2048 },
		      &(struct record){ pk_bytes_str(quotes), false, TIME_MS, quotes, quotes,
					quotes, quotes, "stdout", NULL, NULL },
		      b);
	const char *at = pk_buf_str(&b->data), *end = at + b->data.len;
	while (at < end) {
		char *message;
		long len = strtol(at, &message, 10);

		assert_in_range(len, 1, 2048);
		at = message + 1 + len;
	}
	assert_ptr_equal(at, end);
	batch_free(b);
}

static void test_each_answer_leaves_the_right_records(void **state)
{
	static const struct {
		enum format_kind kind;
		unsigned status;
		const char *body, *left;
		size_t sent, rejected;
		bool must_wait;
	} cases[] = {
		{ FORMAT_ELASTICSEARCH, 200, "{\"errors\":false}", "d", 3, 0, false },
		{ FORMAT_ELASTICSEARCH, 200,
		  "{\"errors\":true,\"items\":[{\"index\":{\"status\":429}},{\"index\":{\"status\":"
		  "400}},"
		  "{\"index\":{\"status\":201}}]}",
		  "ad", 3, 1, true },
		{ FORMAT_ELASTICSEARCH, 200, REFUSED("validation", "too many shards"), "abcd", 1, 0,
		  true },
		{ FORMAT_ELASTICSEARCH, 200,
		  REFUSED("illegal_argument", "Validation Failed: 1: shards"), "abcd", 1, 0, true },
		{ FORMAT_ELASTICSEARCH, 200, REFUSED("index_closed", "closed"), "abcd", 1, 0,
		  true },
		{ FORMAT_ELASTICSEARCH, 200, REFUSED("illegal_argument", "an immense term"), "bcd",
		  1, 1, false },
		{ FORMAT_ELASTICSEARCH, 200, REFUSED("mapper_parsing", "Validation Failed"), "bcd",
		  1, 1, false },
		{ FORMAT_ELASTICSEARCH, 200, "{\"errors\":true,\"items\":[]}", "abcd", 3, 0, true },
		{ FORMAT_ELASTICSEARCH, 200, "<html>a login page</html>", "abcd", 3, 0, true },
		{ FORMAT_ELASTICSEARCH, 400, "{\"errors\":false}", "abcd", 3, 0, true },
		{ FORMAT_ELASTICSEARCH, 413, "", "abcd", 3, 0, false },
		{ FORMAT_ELASTICSEARCH, 413, "", "bcd", 1, 1, false },
		{ FORMAT_SPLUNK, 200, "{\"code\":0}", "d", 3, 0, false },
		{ FORMAT_SPLUNK, 200, "{}", "abcd", 3, 0, true },
		{ FORMAT_SPLUNK, 400, "{\"code\":6,\"invalid-event-number\":1}", "cd", 3, 1,
		  false },
		{ FORMAT_SPLUNK, 400, "{\"code\":6,\"invalid-event-number\":3}", "abcd", 3, 0,
		  true },
		{ FORMAT_SPLUNK, 400, "{\"code\":7,\"invalid-event-number\":1}", "abcd", 3, 0,
		  true },
	};

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		struct batch *b = batch_new();

		for (const char *c = "abcd"; *c != '\0'; c++) {
			pk_buf_add_u8(&b->data, (uint8_t)*c);
			batch_end_record(b);
		}
		struct verdict v = verdict_apply(cases[i].kind, cases[i].status,
						 pk_bytes_str(cases[i].body), b, cases[i].sent);
		assert_string_equal(pk_buf_str(&b->data), cases[i].left);
		assert_int_equal(v.accepted + v.rejected + b->count, 4);
		assert_int_equal(v.rejected, cases[i].rejected);
		assert_int_equal(v.must_wait, cases[i].must_wait);
		batch_free(b);
	}
}

static void test_addresses_are_taken_as_people_paste_them(void **state)
{
	static const struct {
		const char *flag, *value, *target;
		uint16_t port;
		bool uses_tls;
	} cases[] = {
		{ "syslog", "logs.example", NULL, 6514, true },
		{ "syslog", "TCP://[::1]/", NULL, 514, false },
		{ "elasticsearch", "es.example", "/_bulk?", 9200, true },
		{ "elasticsearch", "http://es.example/behind/proxy/_bulk", "/behind/proxy/_bulk?",
		  80, false },
		{ "splunk", "https://splunk.example/", "/services/collector/event", 443, true },
		{ "splunk", "splunk.example:88/services/collector/raw", "/services/collector/event",
		  88, true },
	};

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		const struct pk_opt *row = pk_opt_find(logs_settings.opts, logs_settings.opts_count,
						       cases[i].flag);
		struct logs_options o = { 0 };
		struct receivers all;

		pk_opt_defaults(logs_settings.opts, logs_settings.opts_count, &o);
		assert_int_equal(pk_opt_set(row, &o, pk_bytes_str(cases[i].value), &PK_ERR_INIT),
				 0);
		o.units = pk_strdup("paddock-*");
		o.splunk_token = o.splunk != NULL ? pk_strdup("token\r\n") : NULL;
		assert_int_equal(receivers_init(&all, &o, &PK_ERR_INIT), 0);
		assert_int_equal(all.all[0].port, cases[i].port);
		assert_int_equal(all.all[0].uses_tls, cases[i].uses_tls);
		if (cases[i].target != NULL)
			assert_memory_equal(all.all[0].target, cases[i].target,
					    strlen(cases[i].target));
		receivers_release(&all);
		pk_opt_release(logs_settings.opts, logs_settings.opts_count, &o);
	}
}

static void test_an_old_elasticsearch_gets_the_action_index(void **state)
{
	struct pk_bytes answer = pk_bytes_str(
		"{\"error\":{\"reason\":\"an id must be provided\"}}");
	struct batch *b = batch_new();

	(void)state;
	for (int i = 0; i < 2; i++)
		format_record(&(struct format){ FORMAT_ELASTICSEARCH, .index = "logs" },
			      &(struct record){ .line = pk_bytes_str("a") }, b);
	assert_true(verdict_apply(FORMAT_ELASTICSEARCH, 400, answer, b, 2).is_rewritten);
	assert_null(strstr(pk_buf_str(&b->data), "create"));
	assert_true(verdict_apply(FORMAT_ELASTICSEARCH, 400, answer, b, 2).must_wait);
	batch_free(b);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_old_elasticsearch_gets_the_action_index),
		cmocka_unit_test(test_a_syslog_message_has_its_length_and_escaped_labels),
		cmocka_unit_test(test_the_longest_labels_leave_room_for_the_line),
		cmocka_unit_test(test_each_answer_leaves_the_right_records),
		cmocka_unit_test(test_addresses_are_taken_as_people_paste_them),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
