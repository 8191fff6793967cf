#include "cause/answers.h"

#include "api/stamp.h"
#include "base/mem.h"

/* An incident or a change, with the keys by which it is ordered. */
struct entry {
	const json_t *value;
	int64_t first, second;
	size_t arrival;
	const char *state; /* of a mark */
};

struct entries {
	struct entry *all;
	size_t count;
};

static struct entries entries_for(const struct history *h)
{
	size_t most = json_object_size(h->open) + 2 * json_array_size(h->ended) +
		      json_array_size(h->changes);

	return (struct entries){ .all = pk_alloc((most + 1) * sizeof(struct entry)) };
}

static void entries_add(struct entries *e, struct entry entry)
{
	entry.arrival = e->count;
	e->all[e->count++] = entry;
}

static int entry_compare(const void *left, const void *right)
{
	const struct entry *a = left, *b = right;

	if (a->first != b->first)
		return a->first < b->first ? -1 : 1;
	if (a->second != b->second)
		return a->second < b->second ? -1 : 1;
	return a->arrival < b->arrival ? -1 : 1;
}

/* Sorts the entries, and returns the index from which `most` of them remain. */
static size_t entries_sort(struct entries *e, size_t most)
{
	qsort(e->all, e->count, sizeof(*e->all), entry_compare);
	return e->count > most ? e->count - most : 0;
}

static void copy_members(const json_t *v, const char *const *names, size_t count,
			 struct pk_json *out)
{
	for (size_t i = 0; i < count; i++)
		if (value_at(v, names[i]) != NULL)
			value_write(out, names[i], value_at(v, names[i]));
}

static void write_text(struct pk_json *out, const char *name, struct pk_buf *text)
{
	pk_json_bytes(out, name, pk_buf_bytes(text));
	pk_buf_release(text);
}

static void write_change(const json_t *change, const char *name, struct pk_json *out)
{
	static const char *const plain[] = { "kind", "party", "from", "to", "deployment" };
	struct pk_buf text = PK_BUF_INIT;

	pk_json_object(out, name);
	stamp_write(out, "time", value_int(change, "time"));
	copy_members(change, plain, PK_COUNT(plain), out);
	sentence_change(change, &text);
	write_text(out, "text", &text);
	pk_json_end(out);
}

/* ---- incidents ------------------------------------------------------------------------------- */

static void write_incident(const json_t *incident, const struct viewpoint *v, struct pk_json *out)
{
	static const char *const plain[] = { "id",      "from",   "to",  "port",   "protocol",
					     "failure", "failed", "via", "listens" };
	const json_t *changes = value_at(incident, "changes");
	struct pk_buf text = PK_BUF_INIT;

	pk_json_object(out, NULL);
	copy_members(incident, plain, PK_COUNT(plain), out);
	pk_json_bool(out, "partial", value_flag(incident, "partial"));
	stamp_write(out, "since", value_int(incident, "since"));
	stamp_write(out, "until", value_int(incident, "until"));
	sentence_headline(incident, v, &text);
	write_text(out, "headline", &text);
	sentence_detail(incident, v, &text);
	write_text(out, "detail", &text);
	if (value_at(incident, "cause") != NULL)
		write_change(value_at(incident, "cause"), "cause", out);
	pk_json_array(out, "changes");
	for (size_t i = 0; i < json_array_size(changes); i++)
		write_change(json_array_get(changes, i), NULL, out);
	pk_json_end(out);
	pk_json_end(out);
}

/* A link that fails wholly comes first, then one between services, then one that broke after a change. */
static struct entry by_gravity(const json_t *incident)
{
	int gravity = 8 * !value_flag(incident, "partial") +
		      2 * value_is(incident, "to.view", "services") +
		      2 * value_is(incident, "from.view", "services") +
		      (value_at(incident, "cause") != NULL);

	return (struct entry){ incident, .first = -gravity,
			       .second = -value_int(incident, "since") };
}

static void write_summary(const struct entries *broken, const struct viewpoint *v,
			  struct pk_json *out)
{
	struct pk_buf headline = PK_BUF_INIT, detail = PK_BUF_INIT;

	if (broken->count > 0) {
		sentence_headline(broken->all[0].value, v, &headline);
		sentence_detail(broken->all[0].value, v, &detail);
	}
	if (broken->count == 2)
		pk_buf_add_str(&headline, " One more link needs a look.");
	else if (broken->count > 2)
		pk_buf_printf(&headline, " %zu more links need a look.", broken->count - 1);
	write_text(out, "headline", &headline);
	write_text(out, "detail", &detail);
}

static void write_incidents(struct entries *e, size_t most, const struct viewpoint *v,
			    const char *name, struct pk_json *out)
{
	pk_json_array(out, name);
	for (size_t i = 0; i < e->count && i < most; i++)
		write_incident(e->all[i].value, v, out);
	pk_json_end(out);
	free(e->all);
}

static bool is_own_app(const json_t *party, const struct caller *caller)
{
	return value_is(party, "view", "services") && value_str(party, "id")[0] == '/' &&
	       caller_may(caller, RIGHT_VIEW, value_str(party, "label"));
}

/* An incident tells of the changes at both ends, so a team sees it only if both are its own, or one is an address. */
static bool is_visible(const json_t *incident, const struct caller *caller)
{
	const json_t *to = value_at(incident, "to");

	return caller_may(caller, RIGHT_VIEW, "/") ||
	       (is_own_app(value_at(incident, "from"), caller) &&
		(is_own_app(to, caller) || value_at(to, "id") == NULL));
}

void answer_incidents(const struct history *h, const struct viewpoint *v, bool is_live,
		      struct pk_json *out)
{
	struct entries broken = entries_for(h), recent = entries_for(h);
	const char *key;
	json_t *incident;
	size_t i;

	json_object_foreach (h->open, key, incident)
		if (value_text(incident, "id") != NULL && is_visible(incident, v->caller) &&
		    (is_live || value_int(incident, "since") <= v->time_ms))
			entries_add(&broken, by_gravity(incident));
	json_array_foreach (h->ended, i, incident) {
		int64_t until_ms = value_int(incident, "until");

		if (!is_visible(incident, v->caller))
			continue;
		if (!is_live && value_int(incident, "since") <= v->time_ms &&
		    v->time_ms <= until_ms)
			entries_add(&broken, by_gravity(incident));
		else if (until_ms < v->time_ms && v->time_ms - until_ms <= ANSWER_RECENT_MS)
			entries_add(&recent, (struct entry){ incident, .first = -until_ms });
	}
	entries_sort(&broken, 0);
	entries_sort(&recent, 0);
	pk_json_object(out, NULL);
	stamp_write(out, "time", v->time_ms);
	write_summary(&broken, v, out);
	write_incidents(&broken, HISTORY_OPEN_MAX, v, "incidents", out);
	write_incidents(&recent, ANSWER_RECENT_MAX, v, "recent", out);
	pk_json_end(out);
}

/* ---- periods --------------------------------------------------------------------------------- */

struct period {
	int64_t from_ms, to_ms;
	struct entries entries;
};

static void period_add(struct period *p, const json_t *v, const char *time_name, const char *state)
{
	int64_t time_ms = value_int(v, time_name);

	if (time_ms != 0 && time_ms >= p->from_ms && time_ms <= p->to_ms)
		entries_add(&p->entries, (struct entry){ v, .first = time_ms, .state = state });
}

static struct period changes_within(const struct history *h, int64_t from_ms, int64_t to_ms)
{
	struct period p = { from_ms, to_ms, entries_for(h) };
	json_t *change;
	size_t i;

	json_array_foreach (h->changes, i, change) {
		bool is_fault = value_is(change, "kind", "oom") ||
				value_is(change, "kind", "silent");

		period_add(&p, change, "time", is_fault ? "warn" : "move");
	}
	return p;
}

static void write_mark(const struct entry *e, struct pk_json *out)
{
	bool is_change = value_at(e->value, "kind") != NULL;
	struct pk_buf text = PK_BUF_INIT;

	if (is_change)
		sentence_change(e->value, &text);
	else
		pk_buf_printf(&text,
			      strcmp(e->state, "bad") == 0 ? "%s cannot reach %s"
							   : "%s no longer fails to reach %s",
			      value_str(e->value, "from.label"), value_str(e->value, "to.label"));
	pk_json_object(out, NULL);
	stamp_write(out, "time", e->first);
	pk_json_str(out, "state", e->state);
	write_text(out, "text", &text);
	if (value_at(e->value, is_change ? "party" : "to") != NULL)
		value_write(out, "party", value_at(e->value, is_change ? "party" : "to"));
	pk_json_end(out);
}

void answer_marks(const struct history *h, int64_t from_ms, int64_t to_ms, const char *name,
		  struct pk_json *out)
{
	struct period p = changes_within(h, from_ms, to_ms);
	const char *key;
	json_t *incident;
	size_t i;

	/* The mark stands at the time of the opening, since a moment was recorded then. */
	json_object_foreach (h->open, key, incident)
		period_add(&p, incident, "opened", "bad");
	json_array_foreach (h->ended, i, incident) {
		period_add(&p, incident, "opened", "bad");
		period_add(&p, incident, "until", "ok");
	}
	pk_json_array(out, name);
	for (i = entries_sort(&p.entries, ANSWER_MARKS_MAX); i < p.entries.count; i++)
		write_mark(&p.entries.all[i], out);
	pk_json_end(out);
	free(p.entries.all);
}

void answer_changes(const struct history *h, int64_t from_ms, int64_t to_ms, const char *name,
		    struct pk_json *out)
{
	struct period p = changes_within(h, from_ms, to_ms);

	pk_json_array(out, name);
	for (size_t i = entries_sort(&p.entries, ANSWER_CHANGES_MAX); i < p.entries.count; i++)
		write_change(p.entries.all[i].value, NULL, out);
	pk_json_end(out);
	free(p.entries.all);
}
