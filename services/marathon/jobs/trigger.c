/*
 * Schedules becoming runs. A trigger's cursor is stored in the same record as the runs that it has
 * started, so every due time becomes one run or one report of a miss, whoever leads.
 */
#include "jobs/engine.h"

#define CATCH_UP_MAX  10000 /* due times in one step */
#define STRETCHES_MAX 16
#define SKEW_MS       60000 /* a cursor that is less far ahead of the clock just waits for it */

bool trigger_check(const struct jobs *all, const json_t *holder, const char *when, const char *zone,
		   struct faults *f)
{
	struct zone z = { value_text(holder, zone + 1), all->o.zone_offset };
	const char *text = value_text(holder, when + 1);
	struct pk_err err = PK_ERR_INIT;
	struct schedule s;
	int64_t offset_ms;

	if (!z.offset(z.name, all->now_ms, &offset_ms)) {
		faults_add(
			f, zone,
			"'%.60s' is not a time zone: use a name of tzdata, such as Europe/Berlin",
			z.name);
		z.name = "UTC";
	}
	if (text == NULL)
		return true;
	if (schedule_parse(&s, text, z, all->now_ms, &err) == 0)
		return s.is_cron;
	faults_add(f, when, "%s", err.text);
	return true;
}

static bool read_schedule(const struct jobs *all, const json_t *trigger, int64_t since,
			  struct schedule *s)
{
	struct zone zone = { value_text_or(trigger, "zone", ""), all->o.zone_offset };

	return schedule_parse_stored(s, value_text_or(trigger, "when", ""), zone, since, NULL) == 0;
}

static struct schedule schedule_of(const struct jobs *all, const json_t *trigger, int64_t since)
{
	struct schedule s;
	bool readable = read_schedule(all, trigger, since, &s);

	PK_ASSERT(readable); /* the schedule passed trigger_check or triggers_are_readable */
	return s;
}

bool triggers_are_readable(const struct jobs *all, const struct job *j, bool *extended)
{
	struct schedule s;
	json_t *trigger;
	const char *id;

	*extended = false;
	json_object_foreach (value_at(j->plan, "triggers"), id, trigger) {
		if (!read_schedule(all, trigger, all->now_ms, &s))
			return false;
		*extended |= s.extended;
	}
	return true;
}

void triggers_report_corrections(const struct jobs *all, const struct job *j)
{
	json_t *trigger;
	const char *id;

	json_object_foreach (value_at(j->plan, "triggers"), id, trigger) {
		const char *correction = schedule_of(all, trigger, all->now_ms).correction;

		if (correction == NULL)
			continue;
		char *note = pk_asprintf("job=%s schedule=%s when=\"%s\" change=\"%s\"", j->id, id,
					 value_text(trigger, "when"), correction);

		all->o.note(all->o.owner, PK_LOG_WARN, "job.schedule_corrected", note);
		free(note);
	}
}

static void set_number(json_t *cursor, const char *member, int64_t value)
{
	json_object_set_new(cursor, member, json_integer(value));
}

/* An interval that began a moment ago, as by `date` in a script, still gets that start. */
static json_t *new_cursor(const struct jobs *all, const json_t *trigger, int64_t handled_until)
{
	struct schedule s = schedule_of(all, trigger, all->now_ms);
	int64_t back_ms = s.is_cron ? 0
				    : least(value_int(trigger, "deadlineMs"), period_ms(&s.period));
	json_t *cursor = json_pack("{sO}", "when", value_at(trigger, "when"));

	set_number(cursor, "since", all->now_ms);
	set_number(cursor, "until", most(all->now_ms - back_ms, handled_until));
	return cursor;
}

void triggers_reset(struct jobs *all, struct job *j)
{
	json_t *cursors = json_object(), *trigger;
	const char *id;

	json_object_foreach (value_at(j->plan, "triggers"), id, trigger) {
		json_t *old = json_object_get(j->cursors, id);
		bool same = value_is(old, "when", value_text(trigger, "when"));
		json_t *cursor = same ? json_incref(old)
				      : new_cursor(all, trigger, value_int(old, "until"));

		/* Times that passed while the trigger was disabled, or in another zone, were not
		 * due. */
		if (same)
			set_number(cursor, "until", most(all->now_ms, value_int(old, "until")));
		json_object_set_new(cursors, id, cursor);
	}
	json_decref(j->cursors);
	j->cursors = cursors;
}

static int64_t starts_left(const struct schedule *s, const json_t *cursor)
{
	return s->repetitions < 0 ? -1 : s->repetitions - value_int(cursor, "starts");
}

int64_t trigger_next(const struct jobs *all, const struct job *j, const char *id, int64_t *left)
{
	const json_t *cursor = json_object_get(j->cursors, id);
	struct schedule s = schedule_of(all, json_object_get(value_at(j->plan, "triggers"), id),
					value_int(cursor, "since"));

	if (left != NULL)
		*left = starts_left(&s, cursor);
	return schedule_next(&s, most(all->now_ms, value_int(cursor, "until")));
}

static void start(struct jobs *all, struct job *j, const json_t *trigger, int64_t due_at)
{
	int64_t deadline = due_at + value_int(trigger, "deadlineMs");

	if (deadline < all->now_ms)
		run_miss(all, j, due_at, 1, "no scheduler led until its deadline");
	else if (!value_flag(trigger, "concurrent") && !TAILQ_EMPTY(&j->active))
		run_miss(all, j, due_at, 1, "the previous run had not ended");
	else if (run_start(all, j, due_at, j->dialect == DIALECT_METRONOME ? deadline : 0) == NULL)
		run_miss(all, j, due_at, 1, "too many runs had not ended");
}

/* Takes back a cursor that a wrong clock has left in the future. "reached" keeps how far it had come. */
static void rewind_cursor(struct jobs *all, struct job *j, json_t *cursor)
{
	int64_t until = value_int(cursor, "until");

	if (until <= all->now_ms + SKEW_MS)
		return;
	char *note = pk_asprintf("job=%s reached=%s note=\"a clock was ahead or is behind; the "
				 "schedule follows the present time\"",
				 j->id, stamp_time(until).text);

	all->o.note(all->o.owner, PK_LOG_WARN, "job.clock", note);
	free(note);
	set_number(cursor, "reached", most(until, value_int(cursor, "reached")));
	set_number(cursor, "since", least(all->now_ms, value_int(cursor, "since")));
	set_number(cursor, "until", all->now_ms);
	job_touch(all, j);
}

/* "ran" lists the last stretches {from, to} of due times that were handled one by one, and not jumped over. */
static void note_handled(json_t *cursor, int64_t due_at, bool follows)
{
	json_t *ran = value_ensure(cursor, "ran", json_array());
	json_t *last = json_array_get(ran, json_array_size(ran) - 1);

	if (!follows || last == NULL || value_int(last, "to") != value_int(cursor, "until"))
		json_array_append_new(ran, json_pack("{sI sI}", "from", (json_int_t)due_at, "to",
						     (json_int_t)due_at));
	else
		set_number(last, "to", due_at);
	if (json_array_size(ran) > STRETCHES_MAX)
		json_array_remove(ran, 0);
}

/* Returns whether the due time was handled before the cursor was taken back. */
static bool is_repeat(const json_t *cursor, int64_t due_at)
{
	json_t *stretch;
	size_t k;

	json_array_foreach (value_at(cursor, "ran"), k, stretch)
		if (value_int(stretch, "from") <= due_at && due_at <= value_int(stretch, "to"))
			return true;
	return due_at == value_int(cursor, "reached");
}

/* Starts the trigger's due run. Of several due times, only the last gets a run. Returns the next
 * due time. */
static int64_t fire(struct jobs *all, struct job *j, const json_t *trigger, json_t *cursor)
{
	rewind_cursor(all, j, cursor);
	struct schedule s = schedule_of(all, trigger, value_int(cursor, "since"));
	int64_t first = schedule_next(&s, value_int(cursor, "until")), next = first, last = 0;
	int64_t left = starts_left(&s, cursor), count = 0;

	for (; next <= all->now_ms && count != left && count < CATCH_UP_MAX; count++) {
		last = next;
		next = schedule_next(&s, last);
	}
	if (count == left)
		next = ALARM_NEVER;
	if (count == 0)
		return next;
	bool caught_up = next > all->now_ms;
	if (count > 1)
		run_miss(all, j, first, count - caught_up,
			 "no scheduler led until a later start was due");
	if (caught_up && is_repeat(cursor, last)) {
		run_miss(all, j, last, 1, "it had already happened before a clock was set back");
		count--;
	} else if (caught_up) {
		start(all, j, trigger, last);
		note_handled(cursor, last, count == 1);
	}
	set_number(cursor, "until", last);
	set_number(cursor, "starts", value_int(cursor, "starts") + count);
	return most(next, all->now_ms + 1);
}

void triggers_fire(void *core, struct alarm *a)
{
	struct jobs *all = core;
	struct job *j = PK_CONTAINER(a, struct job, alarm);
	int64_t next = ALARM_NEVER;
	json_t *trigger;
	const char *id;

	json_object_foreach (value_at(j->plan, "triggers"), id, trigger) {
		if (value_flag(trigger, "enabled"))
			next = least(next, fire(all, j, trigger, json_object_get(j->cursors, id)));
	}
	alarm_set(&all->alarms, a, next);
}
