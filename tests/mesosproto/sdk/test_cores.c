/* The cores of libpaddock: addresses, the reading of calls, and a scheduler's session. */
#include "tests/lib/test.h"

#include <string.h>

#include "mesosproto/json.h"
#include "sdk/call_reader.h"
#include "sdk/master_address.h"
#include "sdk/scheduler_session.h"

/* The tests write JSON with ' in place of ". */
#define SUBSCRIBE                                                                                  \
	"{'type':'SUBSCRIBE','subscribe':{'framework_info':{'name':'n','roles':['a','b'],"         \
	"'capabilities':[{'type':'MULTI_ROLE'},{'type':'PARTITION_AWARE'}]}}}"
#define SUBSCRIBED "{'type':'SUBSCRIBED','subscribed':{'framework_id':{'value':'F'}}}"
#define OFFER                                                                                      \
	"{'type':'OFFERS','offers':{'offers':[{'id':{'value':'O'},'framework_id':{'value':'F'},"   \
	"'agent_id':{'value':'A'},'hostname':'h'}]}}"
#define LAUNCH                                                                                     \
	"{'type':'ACCEPT','accept':{'offer_ids':[{'value':'O'}],'operations':[{'type':'LAUNCH',"   \
	"'launch':{'task_infos':[{'name':'t','task_id':{'value':'T'},'agent_id':{'value':'A'}}]}}" \
	"]}}"

struct world {
	struct scheduler_session *session;
	struct pk_arena memory;
	struct pk_buf effects; /* since the last look */
};

static struct pk_bytes json_of(struct world *w, const char *text)
{
	char *copy = pk_arena_text(&w->memory, pk_bytes_str(text));

	for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
		*at = '"';
	return pk_bytes_str(copy);
}

static void note(struct world *w, const char *what, const void *message)
{
	pk_buf_printf(&w->effects, " %s ", what);
	message_to_json(message, &(struct pk_json){ .out = &w->effects }, NULL);
}

static void on_send(void *owner, const Mesos__Scheduler__Call *call)
{
	note(owner, "send", call);
}

static void on_deliver(void *owner, const Mesos__Scheduler__Event *e,
		       const Mesos__Scheduler__Call *acknowledgement)
{
	note(owner, "deliver", e);
	if (acknowledgement != NULL)
		note(owner, "later", acknowledgement);
}

static void on_tell(void *owner, enum paddock_result result, const char *text)
{
	pk_buf_printf(&((struct world *)owner)->effects, " tell %d %s", result, text);
}

static void on_connect(void *owner, bool wanted)
{
	pk_buf_add_str(&((struct world *)owner)->effects, wanted ? " connect" : " hang up");
}

static Mesos__Scheduler__Call *call_of(struct world *w, const char *text)
{
	Mesos__Scheduler__Call *call = call_read_scheduler(json_of(w, text), 0, &w->memory, NULL);

	assert_non_null(call);
	return call;
}

static void call(struct world *w, const char *text)
{
	pk_buf_clear(&w->effects);
	scheduler_session_call(w->session, call_of(w, text), 1);
	scheduler_session_check(w->session);
}

static void event(struct world *w, const char *text)
{
	struct pk_err err = PK_ERR_INIT;

	pk_buf_clear(&w->effects);
	scheduler_session_event(w->session, message_from_json(&mesos__scheduler__event__descriptor,
							      json_of(w, text), &w->memory, &err));
	scheduler_session_check(w->session);
}

static bool saw(struct world *w, const char *text)
{
	return strstr(pk_buf_str(&w->effects), (const char *)json_of(w, text).data) != NULL;
}

static bool subscribes_with(struct world *w, const char *text)
{
	pk_buf_clear(&w->effects);
	note(w, "subscribe", scheduler_session_subscription(w->session));
	return saw(w, text);
}

static int setup(void **state)
{
	struct world *w = *state = test_calloc(1, sizeof(*w));

	w->session = scheduler_session_new(
		&(struct scheduler_session_config){ .user = "me", .hostname = "here" },
		&(struct scheduler_session_effects){ w, on_send, on_deliver, on_tell, on_connect });
	call(w, SUBSCRIBE);
	assert_true(subscribes_with(w, "'user':'me'"));
	event(w, SUBSCRIBED);
	return 0;
}

static int teardown(void **state)
{
	struct world *w = *state;

	scheduler_session_free(w->session);
	pk_arena_release(&w->memory);
	pk_buf_release(&w->effects);
	test_free(w);
	return 0;
}

static void test_the_next_master_gets_the_id_and_the_suppressed_roles(void **state)
{
	struct world *w = *state;

	call(w, "{'type':'SUPPRESS'}");
	scheduler_session_disconnected(w->session);
	call(w, "{'type':'REVIVE','revive':{'roles':['a','unknown']}}");
	assert_true(subscribes_with(w, "'id':{'value':'F'}"));
	assert_true(saw(w, "'suppressed_roles':['b']"));
	event(w, SUBSCRIBED);
	assert_false(saw(w, "send"));
}

static void test_a_change_during_subscribing_is_sent_afterwards(void **state)
{
	struct world *w = *state;

	scheduler_session_disconnected(w->session);
	assert_false(subscribes_with(w, "suppressed_roles"));
	call(w, "{'type':'SUPPRESS'}");
	event(w, SUBSCRIBED);
	assert_true(saw(w, "send {'type':'UPDATE_FRAMEWORK'"));
	assert_true(saw(w, "'suppressed_roles':['a','b']"));
}

static void test_a_refused_update_of_the_framework_is_forgotten(void **state)
{
	static const char update[] =
		"{'type':'UPDATE_FRAMEWORK','update_framework':{'framework_info':{'name':'new'}}}";
	struct world *w = *state;

	call(w, update);
	assert_true(saw(w, "'id':{'value':'F'}"));
	assert_true(subscribes_with(w, "'name':'new'"));
	scheduler_session_call_failed(w->session, call_of(w, update), false, "400", 1);
	assert_true(subscribes_with(w, "'name':'n'"));
}

static void test_a_launch_without_a_master_is_dropped(void **state)
{
	struct world *w = *state;

	scheduler_session_disconnected(w->session);
	call(w, LAUNCH);
	assert_true(saw(w, "TASK_DROPPED") && saw(w, "REASON_MASTER_DISCONNECTED"));
	assert_false(saw(w, "send") || saw(w, "later"));
}

static void test_a_launch_in_doubt_is_reconciled_at_the_next_master(void **state)
{
	struct world *w = *state;

	scheduler_session_disconnected(w->session);
	scheduler_session_call_failed(w->session, call_of(w, LAUNCH), true, "closed", 1);
	assert_false(saw(w, "TASK_DROPPED"));
	event(w, SUBSCRIBED);
	assert_true(saw(w, "'reconcile':{'tasks':[{'task_id':{'value':'T'}"));
}

static void test_abort_declines_held_and_later_offers(void **state)
{
	struct world *w = *state;

	event(w, OFFER);
	scheduler_session_abort(w->session);
	assert_true(saw(w, "SUPPRESS") && saw(w, "'decline':{'offer_ids':[{'value':'O'}]"));
	event(w, OFFER);
	assert_true(saw(w, "DECLINE"));
	assert_false(saw(w, "hang up"));
}

static void test_only_an_update_with_a_uuid_is_acknowledged(void **state)
{
	struct world *w = *state;

	event(w, "{'type':'UPDATE','update':{'status':{'task_id':{'value':'T'},'state':'TASK_LOST'}"
		 "}}");
	assert_false(saw(w, "ACKNOWLEDGE"));
	event(w, "{'type':'UPDATE','update':{'status':{'task_id':{'value':'T'},'state':'TASK_LOST',"
		 "'agent_id':{'value':'A'},'uuid':'AA=='}}}");
	assert_true(saw(w, "later {'type':'ACKNOWLEDGE'"));
	assert_false(saw(w, "send"));
}

static void test_teardown_ends_the_session_without_an_error(void **state)
{
	struct world *w = *state;

	call(w, "{'type':'TEARDOWN'}");
	event(w, "{'type':'ERROR','error':{'message':'Framework has been removed'}}");
	assert_string_equal(pk_buf_str(&w->effects), " hang up tell 0 ");
}

static void test_an_executor_may_leave_out_its_ids(void **state)
{
	static const uint8_t message[] = { 0x18, 3, 0x32, 3, 0x12, 1, 'x' };
	struct world *w = *state;
	struct pk_err err = PK_ERR_INIT;

	assert_non_null(call_read_executor(pk_bytes(message, sizeof(message)), PADDOCK_PROTOBUF,
					   &w->memory, &err));
	assert_null(call_read_executor(json_of(w, "{'type':'UPDATE','update':{'status':{'task_id':{"
						  "'value':'T'},'state':'TASK_STAGING'}}}"),
				       0, &w->memory, &err));
	assert_non_null(strstr(err.text, "TASK_STARTING"));
}

static void test_addresses_are_normalised(void **state)
{
	static const struct {
		const char *text, *masters, *prefix;
	} cases[] = {
		{ " master@h:1\r\n", "h:1,", NULL },
		{ "a, [::1]:2", "a,[::1]:2,", NULL },
		{ "https://gate/mesos/", "gate:443,", "/mesos" },
		{ "zk://u:p@h/mesos", "zk://u:p@h/mesos", NULL },
	};

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		struct pk_err err = PK_ERR_INIT;
		struct master_address a;

		assert_int_equal(master_address_parse(&a, pk_bytes_str(cases[i].text), &err), 0);
		assert_string_equal(a.masters, cases[i].masters);
		assert_string_equal(a.prefix != NULL ? a.prefix : "",
				    cases[i].prefix != NULL ? cases[i].prefix : "");
		master_address_release(&a);
	}
}

static void test_a_malformed_address_is_quoted_without_its_password(void **state)
{
	static const char *const cases[][2] = {
		{ "", "''" },
		{ "local", "paddock up" },
		{ "h:99999", "'h:99999'" },
		{ "h:2181/mesos", "zk://" },
		{ "https://a,http://b", "same scheme" },
		{ "zk://u:sesame@h:2181", "'zk://***@h:2181'" },
		{ "zk://u:sesame@h:x/mesos", "'zk://***@h:x/mesos'" },
		{ "zk://u:sesame/1@h/mesos", "'zk://***@h/mesos'" },
		{ "zk:/u:sesame@h/mesos", "two slashes" },
		{ "http://u:sesame,1@h", "'http://***@h'" },
		{ "master@u:sesame@h", "'***@h'" },
	};

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		struct pk_err err = PK_ERR_INIT;
		struct master_address a;

		assert_int_equal(master_address_parse(&a, pk_bytes_str(cases[i][0]), &err),
				 PK_EINVAL);
		if (strstr(err.text, cases[i][1]) == NULL || strstr(err.text, "sesame") != NULL)
			fail_msg("%s: %s", cases[i][0], err.text);
	}
}

#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		IN_WORLD(test_the_next_master_gets_the_id_and_the_suppressed_roles),
		IN_WORLD(test_a_change_during_subscribing_is_sent_afterwards),
		IN_WORLD(test_a_refused_update_of_the_framework_is_forgotten),
		IN_WORLD(test_a_launch_without_a_master_is_dropped),
		IN_WORLD(test_a_launch_in_doubt_is_reconciled_at_the_next_master),
		IN_WORLD(test_abort_declines_held_and_later_offers),
		IN_WORLD(test_only_an_update_with_a_uuid_is_acknowledged),
		IN_WORLD(test_teardown_ends_the_session_without_an_error),
		IN_WORLD(test_an_executor_may_leave_out_its_ids),
		cmocka_unit_test(test_addresses_are_normalised),
		cmocka_unit_test(test_a_malformed_address_is_quoted_without_its_password),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
