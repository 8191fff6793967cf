/*
 * tests/fuzz/fuzz_sdk_session.c - a scheduler's session under calls, events and failures, and the readers of
 * libpaddock. The first byte holds the flags. Each line is one step, and its first letter says which.
 */
#include "mesosproto/fields.h"
#include "mesosproto/json.h"
#include "sdk/call_reader.h"
#include "sdk/master_address.h"
#include "sdk/scheduler_session.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void on_send(void *owner, const Mesos__Scheduler__Call *call)
{
	pk_ignore(owner, "there is none");
	heap_message_free(heap_message(call)); /* asserts that the call is complete */
}

static void on_deliver(void *owner, const Mesos__Scheduler__Event *e,
		       const Mesos__Scheduler__Call *acknowledgement)
{
	heap_message_free(heap_message(e));
	on_send(owner, acknowledgement);
}

static void on_tell(void *owner, enum paddock_result result, const char *text)
{
	pk_ignore(owner, "there is none");
	PK_ASSERT((result == PADDOCK_CALL_FAILED) == (*text != '\0'));
}

static void on_connect(void *owner, bool wanted)
{
	pk_ignore(owner, "there is none");
	pk_ignore(wanted, "the input decides what the connection does");
}

static void step_event(struct scheduler_session *s, struct pk_bytes text, struct pk_arena *a)
{
	struct pk_err err = PK_ERR_INIT;
	const Mesos__Scheduler__Event *e = message_from_json(&mesos__scheduler__event__descriptor,
							     text, a, &err);
	const char *member;

	if (e != NULL && field_of_type_present(e, e->type, &member))
		scheduler_session_event(s, e);
}

static void step(struct scheduler_session *s, unsigned flags, uint8_t kind, struct pk_bytes text)
{
	struct pk_arena a = { .limit = CALL_ARENA_BYTES };
	struct pk_err err = PK_ERR_INIT;
	struct master_address address;
	const Mesos__Scheduler__Call *call = kind == 'c' || kind == 'f'
						     ? call_read_scheduler(text, flags, &a, &err)
						     : NULL;

	if (call != NULL)
		scheduler_session_call(s, call, 1);
	if (call != NULL && kind == 'f' && scheduler_session_subscription(s) != NULL)
		scheduler_session_call_failed(s, call, text.len % 2, "failed", 1);
	else if (kind == 'e')
		step_event(s, text, &a);
	else if (kind == 'd')
		scheduler_session_disconnected(s);
	else if (kind == 'a')
		scheduler_session_abort(s);
	else if (kind == 'r')
		scheduler_session_refused(s, "refused");
	else if (kind == 'x')
		heap_message_free(heap_message(call_read_executor(text, flags, &a, &err)));
	else if (kind == 'm' && master_address_parse(&address, text, &err) == 0)
		master_address_release(&address);
	scheduler_session_check(s);
	pk_arena_release(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	unsigned flags = size > 0 ? data[0] & 7 : 0;
	struct scheduler_session *s = scheduler_session_new(
		&(struct scheduler_session_config){ .flags = flags, .user = "me" },
		&(struct scheduler_session_effects){ NULL, on_send, on_deliver, on_tell,
						     on_connect });

	for (size_t at = 1; at < size;) {
		const uint8_t *end = memchr(data + at, '\n', size - at);
		size_t len = end != NULL ? (size_t)(end - data) - at : size - at;

		if (len > 0)
			step(s, flags, data[at], pk_bytes(data + at + 1, len - 1));
		at += len + 1;
	}
	scheduler_session_free(s);
	return 0;
}
