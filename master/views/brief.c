#include "master/views/brief.h"

#include <string.h>

#define STATE(name) MESOS__TASK_STATE__TASK_##name

/* The numbers of fields in mesos.proto and registry.proto. */
enum { TASK_NAME = 1, TASK_AGENT_ID = 5, ID_VALUE = 1, LIST_STATUS = 1 };
enum { STATUS_MESSAGE = 4, STATUS_TIMESTAMP = 6, STATUS_HEALTHY = 8, STATUS_REASON = 10 };

#define RUN_DIGITS      14 /* a run's id is its time, and five letters */
#define RUN_BYTES       19
#define UUID_TEXT_BYTES 36

/* ---- protobuf's wire format ------------------------------------------------------------------ */

struct wire_field {
	uint64_t number, value; /* a varint, or the bits of a fixed field */
	struct pk_bytes bytes;  /* of a field with a length */
};

static uint64_t read_varint(struct pk_rd *r)
{
	uint64_t value = 0;

	for (unsigned shift = 0; shift < 64; shift += 7) {
		uint8_t byte = pk_rd_u8(r);

		value |= (uint64_t)(byte & 0x7f) << shift;
		if (byte < 0x80)
			break;
	}
	return value;
}

/* Returns false at the end, and for bytes that are no message. */
static bool read_field(struct pk_rd *r, struct wire_field *f)
{
	if (r->in.len == 0)
		return false;
	uint64_t tag = read_varint(r);

	*f = (struct wire_field){ .number = tag >> 3 };
	switch (tag & 7) {
	case PROTOBUF_C_WIRE_TYPE_VARINT:
		f->value = read_varint(r);
		break;
	case PROTOBUF_C_WIRE_TYPE_64BIT:
		f->value = pk_rd_le64(r);
		break;
	case PROTOBUF_C_WIRE_TYPE_32BIT:
		f->value = pk_rd_le32(r);
		break;
	case PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED:
		f->bytes = pk_rd_bytes(r, read_varint(r));
		break;
	default:
		return false;
	}
	return !r->bad;
}

static struct pk_bytes bytes_of_field(struct pk_bytes message, uint64_t number)
{
	struct pk_rd r = { .in = message };

	for (struct wire_field f; read_field(&r, &f);)
		if (f.number == number)
			return f.bytes;
	return PK_BYTES_NONE;
}

/* ---- the brief ------------------------------------------------------------------------------- */

static const struct {
	const char *mark, *word;
} states[TASK_STATES] = {
	[STATE(STAGING)] = { "move", "staging" },
	[STATE(STARTING)] = { "move", "starting" },
	[STATE(RUNNING)] = { "ok", "running" },
	[STATE(KILLING)] = { "move", "killing" },
	[STATE(FINISHED)] = { "done", "finished" },
	[STATE(FAILED)] = { "bad", "failed" },
	[STATE(KILLED)] = { "plan", "killed" },
	[STATE(ERROR)] = { "bad", "error" },
	[STATE(LOST)] = { "bad", "lost" },
	[STATE(DROPPED)] = { "bad", "dropped" },
	[STATE(UNREACHABLE)] = { "off", "unreachable" },
	[STATE(GONE)] = { "bad", "gone" },
	[STATE(GONE_BY_OPERATOR)] = { "plan", "gone by operator" },
	[STATE(UNKNOWN)] = { "off", "unknown" },
};

static struct pk_bytes last_status(const struct task *t)
{
	if (t->last_status_at >= t->statuses.len)
		return PK_BYTES_NONE;
	return bytes_of_field(
		pk_bytes(t->statuses.data + t->last_status_at, t->statuses.len - t->last_status_at),
		LIST_STATUS);
}

struct brief brief_of(const struct task *t)
{
	struct pk_bytes info = pk_buf_bytes(&t->info);
	struct brief b = { .task = t,
			   .name = bytes_of_field(info, TASK_NAME),
			   .agent_id = bytes_of_field(bytes_of_field(info, TASK_AGENT_ID),
						      ID_VALUE),
			   .mark = states[t->state].mark,
			   .word = states[t->state].word };
	struct pk_rd status = { .in = last_status(t) };
	bool is_unhealthy = false, is_evicted = false;

	for (struct wire_field f; read_field(&status, &f);) {
		if (f.number == STATUS_MESSAGE)
			b.message = f.bytes;
		else if (f.number == STATUS_TIMESTAMP)
			memcpy(&b.changed_s, &f.value, sizeof(b.changed_s));
		else if (f.number == STATUS_HEALTHY)
			is_unhealthy = f.value == 0;
		else if (f.number == STATUS_REASON)
			is_evicted = f.value ==
				     MESOS__TASK_STATUS__REASON__REASON_CONTAINER_PREEMPTED;
	}
	if (t->state == STATE(RUNNING) && is_unhealthy) {
		b.mark = "warn";
		b.word = "unhealthy";
	} else if (t->state == STATE(KILLED) && is_evicted) {
		b.word = "evicted";
	} else if (t->state == STATE(KILLED) && is_unhealthy) {
		b.mark = "bad";
	}
	return b;
}

/* Returns the job's id in "JOB_RUN.UUID", which is Metronome's form, or in Chronos's "ct:DUE:ATTEMPT:JOB:". */
static struct pk_bytes job_of(const char *id)
{
	const char *run = strrchr(id, '_');

	if (run != NULL && strlen(run + 1) == RUN_BYTES + 1 + UUID_TEXT_BYTES &&
	    strspn(run + 1, "0123456789") >= RUN_DIGITS && run[1 + RUN_BYTES] == '.')
		return pk_bytes(id, (size_t)(run - id));
	const char *job = strncmp(id, "ct:", strlen("ct:")) == 0 ? id : NULL;
	for (int skipped = 0; job != NULL && skipped < 3; skipped++)
		if ((job = strchr(job, ':')) != NULL)
			job++;
	return job != NULL ? pk_bytes(job, strcspn(job, ":")) : PK_BYTES_NONE;
}

enum brief_owner brief_add_label(const struct brief *b, struct pk_buf *out)
{
	const char *id = b->task->id, *instance = strstr(id, ".instance-");

	if (instance != NULL && instance != id) {
		for (const char *at = id; at < instance; at++)
			pk_buf_add_u8(out, *at == '_' ? '/' : (uint8_t)*at);
		return BRIEF_OF_SERVICE;
	}
	struct pk_bytes job = job_of(id);
	pk_buf_add_bytes(out, job.len > 0 ? job : b->name.len > 0 ? b->name : pk_bytes_str(id));
	return job.len > 0 ? BRIEF_OF_JOB : BRIEF_ALONE;
}
