#include "cause/history.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/mem.h"
#include "cause/blame.h"

#define MENDED_MS     2000   /* the least time without failures after a success */
#define MENDED_MAX_MS 60000  /* and the most, however rare the failures were */
#define QUIET_MS      15000  /* the least if nothing has succeeded: the caller has stopped trying */
#define GAPS_QUIET    3      /* a caller that tries seldom gets this many of its own pauses */
#define STARTING_MS   300000 /* the default grace period of a health check */
#define SUSPECT_MS    HISTORY_BEFORE_MS
#define BLAME_OPEN_MS 60000 /* news of a change may come after the failures that it caused */
#define PARTIAL_MS    5000 /* the old instances of a service may serve for a moment after the break */

void history_init(struct history *h, int64_t now_ms)
{
	*h = (struct history){ .open = json_object(),
			       .ended = json_array(),
			       .changes = json_array(),
			       .minor = json_array(),
			       .pairs = json_object(),
			       .unsaved = json_array(),
			       .started_ms = now_ms,
			       .kept_ms = HISTORY_KEPT_MS };
}

void history_release(struct history *h)
{
	json_decref(h->open);
	json_decref(h->ended);
	json_decref(h->changes);
	json_decref(h->minor);
	json_decref(h->pairs);
	json_decref(h->unsaved);
	*h = (struct history){ 0 };
}

void history_check(const struct history *h)
{
	const char *key;
	json_t *incident;
	size_t i;

	PK_ASSERT(json_object_size(h->open) <= HISTORY_OPEN_MAX);
	PK_ASSERT(json_array_size(h->ended) <= HISTORY_ENDED_MAX);
	PK_ASSERT(json_array_size(h->changes) <= HISTORY_CHANGES_MAX);
	PK_ASSERT(json_array_size(h->minor) <= HISTORY_MINOR_MAX);
	json_object_foreach (h->open, key, incident) {
		char *own = incident_key(incident);

		PK_ASSERT(strcmp(own, key) == 0 && value_int(incident, "until") == 0);
		free(own);
	}
	json_array_foreach (h->ended, i, incident)
		PK_ASSERT(value_int(incident, "until") >= value_int(incident, "since"));
}

static void set_int(json_t *object, const char *name, int64_t v)
{
	json_object_set_new(object, name, json_integer(v));
}

static json_t *party_value(const struct party *p)
{
	return json_pack("{so* so so*}", "id", value_string(p->id), "label", value_string(p->label),
			 "view", value_string(p->view));
}

static void save(struct history *h, const char *name, json_t *v)
{
	json_array_append_new(h->unsaved, json_pack("{sO}", name, v));
}

static void append_bounded(json_t *list, json_t *v, size_t most)
{
	if (json_array_size(list) == most)
		json_array_remove(list, 0);
	json_array_append(list, v);
}

/* ---- changes --------------------------------------------------------------------------------- */

void history_add_change(struct history *h, const struct change *c)
{
	json_auto_t *v = json_pack("{sI ss so so* so* so*}", "time", (json_int_t)c->time_ms, "kind",
				   c->kind, "party", party_value(&c->party), "from",
				   value_string(c->from), "to", value_string(c->to), "deployment",
				   value_string(c->deployment));

	if (change_is_minor(v)) {
		append_bounded(h->minor, v, HISTORY_MINOR_MAX);
		return;
	}
	json_t *known = change_find(h->changes, v);

	if (known != NULL && (c->deployment == NULL || value_text(known, "deployment") != NULL))
		return;
	if (known != NULL)
		json_object_set(known, "deployment", value_at(v, "deployment"));
	else
		append_bounded(h->changes, v, HISTORY_CHANGES_MAX);
	save(h, "change", known != NULL ? known : v);
}

/* ---- sightings ------------------------------------------------------------------------------- */

static char *pair_key(const json_t *incident)
{
	return pk_asprintf("%s\n%s",
			   value_text_or(incident, "from.id", value_str(incident, "from.label")),
			   value_text_or(incident, "to.id", value_str(incident, "to.label")));
}

char *incident_key(const json_t *incident)
{
	char *pair = pair_key(incident);
	char *key = pk_asprintf("%s\n%s/%" PRId64, pair, value_str(incident, "protocol"),
				value_int(incident, "port"));

	free(pair);
	return key;
}

bool history_is_watching(const struct history *h)
{
	return json_object_size(h->open) > 0;
}

/* Returns whether an open link might join these parties. It spares most successes the building of a key. */
static bool may_matter(const struct history *h, const struct sighting *s)
{
	char *pair = pk_asprintf("%s\n%s", s->from.id != NULL ? s->from.id : s->from.label,
				 s->to.id != NULL ? s->to.id : s->to.label);
	bool watched = json_object_get(h->pairs, pair) != NULL;

	free(pair);
	return watched;
}

static void count_failures(json_t *link, const struct sighting *s, int64_t now_ms)
{
	int64_t success_ms = value_int(
		link, value_int(link, "succeeded") == now_ms ? "succeeded_before" : "succeeded");

	/* Only a success that a failure follows makes a link partial. One after the last failure is the repair. */
	json_object_set_new(link, "partial",
			    json_boolean(success_ms > value_int(link, "since") + PARTIAL_MS &&
					 success_ms > now_ms - QUIET_MS));
	if (value_int(link, "last") != now_ms)
		set_int(link, "rounds", value_int(link, "rounds") + 1);
	set_int(link, "last", now_ms);
	set_int(link, "failed", value_int(link, "failed") + (int64_t)MIN(s->failed, UINT32_MAX));
	json_object_set_new(link, "failure", value_string(s->failure));
	if (s->to_host != NULL)
		json_object_set_new(link, "to_host", value_string(s->to_host));
	if (s->via != NULL)
		json_object_set_new(link, "via", value_string(s->via));
}

void history_see(struct history *h, const struct sighting *s, int64_t now_ms)
{
	if (s->failed == 0 && (s->succeeded == 0 || !may_matter(h, s)))
		return;
	json_auto_t *fresh = json_pack("{so so ss si sI}", "from", party_value(&s->from), "to",
				       party_value(&s->to), "protocol", s->protocol, "port",
				       s->port, "since", (json_int_t)now_ms);
	char *key = incident_key(fresh), *pair = pair_key(fresh);
	json_t *link = json_object_get(h->open, key);

	if (link == NULL && s->failed > 0 && json_object_size(h->open) == HISTORY_OPEN_MAX) {
		h->overlooked++;
	} else if (link == NULL && s->failed > 0) {
		json_object_set(h->open, key, link = fresh);
		value_ensure(h->pairs, pair, json_integer(0));
	}
	if (link != NULL && s->failed > 0)
		count_failures(link, s, now_ms);
	if (link != NULL && s->succeeded > 0 && value_int(link, "succeeded") != now_ms) {
		set_int(link, "succeeded_before", value_int(link, "succeeded"));
		set_int(link, "succeeded", now_ms);
	}
	if (s->succeeded > 0 && json_object_get(h->pairs, pair) != NULL)
		set_int(h->pairs, pair, now_ms);
	free(key);
	free(pair);
}

/* ---- the tick -------------------------------------------------------------------------------- */

static bool has_port(const json_t *ports, int64_t port)
{
	for (size_t i = 0; i < json_array_size(ports); i++)
		if (json_integer_value(json_array_get(ports, i)) == port)
			return true;
	return false;
}

/* Ports that include the dialled one explain nothing. They also appear during the repair, and must not replace those
 * that explained the break. */
static bool note_ports(json_t *incident, history_listens_f *listens, void *owner)
{
	const char *id = value_text(incident, "to.id");
	json_auto_t *ports = id != NULL ? listens(owner, id, value_str(incident, "protocol"))
					: NULL;

	if (ports == NULL || has_port(ports, value_int(incident, "port")) ||
	    json_equal(ports, value_at(incident, "listens")))
		return false;
	json_object_set(incident, "listens", ports);
	return true;
}

/* A host stands for an end without a known process. A success has such a process, so it counts for another pair. */
static bool sees_successes(const json_t *incident)
{
	return value_is(incident, "from.view", "services") ||
	       (!value_is(incident, "from.view", "hosts") &&
		!value_is(incident, "to.view", "hosts"));
}

/* Returns the time of the last failure if the incident is over, or 0 if it lasts. */
static int64_t end_of(const struct history *h, const json_t *incident, const char *pair,
		      int64_t now_ms)
{
	int64_t since_ms = value_int(incident, "since"), last_ms = value_int(incident, "last");
	int64_t gap_ms = MAX(last_ms - since_ms, 0) / MAX(value_int(incident, "rounds") - 1, 1);
	int64_t success_ms = json_integer_value(json_object_get(h->pairs, pair));
	bool is_mended = success_ms > last_ms;
	/* After a restart the probes need a moment to report that the link is still broken. */
	int64_t quiet_ms = now_ms - (is_mended ? last_ms : MAX(last_ms, h->started_ms));
	int64_t pauses_ms = MIN(GAPS_QUIET * gap_ms, is_mended || !sees_successes(incident)
							     ? MENDED_MAX_MS
							     : SUSPECT_MS);

	if (now_ms >= last_ms && quiet_ms < MAX(is_mended ? MENDED_MS : QUIET_MS, pauses_ms))
		return 0;
	return MAX(since_ms, last_ms);
}

/* A health check dials its own service, and is refused until that has started. */
static bool may_be_starting(const json_t *suspect)
{
	return value_is(suspect, "from.view", "services") &&
	       value_is(suspect, "failure", "refused") && value_at(suspect, "via") == NULL &&
	       json_equal(value_at(suspect, "from.id"), value_at(suspect, "to.id")) &&
	       value_int(suspect, "last") - value_int(suspect, "since") < STARTING_MS;
}

/* A refusal may be a race with a start, so it must happen twice. An unanswered connect has taken seconds already. */
static bool is_confirmed(const json_t *suspect)
{
	if (may_be_starting(suspect))
		return false;
	return value_int(suspect, "rounds") >= 2 || value_is(suspect, "failure", "timeout");
}

static bool is_cleared(const json_t *suspect, int64_t now_ms)
{
	int64_t last_ms = value_int(suspect, "last");

	return value_int(suspect, "succeeded") > last_ms || now_ms - last_ms > SUSPECT_MS ||
	       now_ms < last_ms;
}

/* Returns whether something has changed that is worth saving at once. */
static bool review(struct history *h, json_t *incident, int64_t now_ms, history_listens_f *listens,
		   void *owner)
{
	bool changed = value_int(incident, "last") == now_ms &&
		       note_ports(incident, listens, owner);

	if (now_ms - value_int(incident, "opened") <= BLAME_OPEN_MS)
		changed = blame(incident, h->changes, h->minor) || changed;
	return changed;
}

static void forget_old(json_t *list, const char *time_name, int64_t before_ms)
{
	if (json_array_size(list) > 0 && value_int(json_array_get(list, 0), time_name) < before_ms)
		json_array_remove(list, 0);
}

bool history_tick(struct history *h, int64_t now_ms, history_listens_f *listens, void *owner)
{
	json_t *pairs = json_object(), *link;
	bool moved = false;
	const char *key;
	void *next;

	json_object_foreach_safe (h->open, next, key, link) {
		bool opens = value_text(link, "id") == NULL && is_confirmed(link);
		char *pair = pair_key(link);

		if (opens) {
			json_object_set_new(link, "id",
					    json_sprintf("%" PRId64 "-%" PRIu64,
							 value_int(link, "since"), ++h->opened));
			set_int(link, "opened", now_ms);
		}
		bool is_incident = value_text(link, "id") != NULL;
		int64_t until_ms = is_incident ? end_of(h, link, pair, now_ms) : 0;

		if (until_ms != 0) {
			set_int(link, "until", until_ms);
			append_bounded(h->ended, link, HISTORY_ENDED_MAX);
		}
		if (is_incident &&
		    (review(h, link, now_ms, listens, owner) || opens || until_ms != 0))
			save(h, "incident", link);
		moved = moved || opens || until_ms != 0;
		if (is_incident ? until_ms != 0 : is_cleared(link, now_ms))
			json_object_del(h->open, key);
		else
			set_int(pairs, pair, json_integer_value(json_object_get(h->pairs, pair)));
		free(pair);
	}
	json_decref(h->pairs);
	h->pairs = pairs;
	forget_old(h->ended, "until", now_ms - h->kept_ms);
	forget_old(h->changes, "time", now_ms - h->kept_ms);
	return moved;
}

void history_save_open(struct history *h)
{
	const char *key;
	json_t *link;

	json_object_foreach (h->open, key, link)
		if (value_text(link, "id") != NULL)
			save(h, "incident", link);
}
