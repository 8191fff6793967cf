#include "cause/sentence.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/encode.h"

#define MINUTE_MS   60000
#define SAME_DAY_MS (INT64_C(20) * 60 * MINUTE_MS) /* a time further away gets its date */
#define WHEN_MS     90000 /* a change that is further away is "3 minutes" before */
#define PORTS_NAMED 4

void sentence_change(const json_t *change, struct pk_buf *out)
{
	const char *who = value_str(change, "party.label"), *kind = value_str(change, "kind");
	const char *from = value_str(change, "from"), *to = value_str(change, "to");

	if (strcmp(kind, "version") == 0)
		pk_buf_printf(out, "%s went to version %s", who, to);
	else if (strcmp(kind, "scale") == 0)
		pk_buf_printf(out, "%s was scaled from %s to %s instance%s", who, from, to,
			      strcmp(to, "1") == 0 ? "" : "s");
	else if (strcmp(kind, "created") == 0)
		pk_buf_printf(out, "%s was deployed", who);
	else if (strcmp(kind, "removed") == 0)
		pk_buf_printf(out, "%s was removed", who);
	else if (strcmp(kind, "oom") == 0)
		pk_buf_printf(out, "%s ran out of memory", who);
	else if (strcmp(kind, "silent") == 0)
		pk_buf_printf(out, "the host %s fell silent", who);
	else if (value_is(change, "party.view", "services"))
		pk_buf_printf(out, "an instance of %s %s", who, kind);
	else
		pk_buf_printf(out, "%s %s", who, kind);
}

static bool is_over(const json_t *incident, const struct viewpoint *v)
{
	int64_t until_ms = value_int(incident, "until");

	return until_ms != 0 && until_ms < v->time_ms;
}

void sentence_headline(const json_t *incident, const struct viewpoint *v, struct pk_buf *out)
{
	bool is_partial = value_flag(incident, "partial") && !is_over(incident, v);

	pk_buf_printf(out, "%s %s reach %s.", value_str(incident, "from.label"),
		      is_over(incident, v) ? "could not"
		      : is_partial         ? "cannot always"
					   : "cannot",
		      value_str(incident, "to.label"));
}

static void add_clock(int64_t time_ms, const struct viewpoint *v, struct pk_buf *out)
{
	int64_t local_ms = time_ms + (int64_t)v->zone_minutes * MINUTE_MS;
	char text[PK_TIME_TEXT_BYTES];

	pk_time_text(local_ms > 0 ? local_ms : 0, text);
	if (llabs(v->time_ms - time_ms) > SAME_DAY_MS)
		pk_buf_printf(out, "%.10s ", text);
	pk_buf_printf(out, "%.5s", text + strlen("2026-01-31T"));
}

static void add_period(const json_t *incident, const struct viewpoint *v, struct pk_buf *out)
{
	int64_t since_ms = value_int(incident, "since");
	int64_t seconds = (value_int(incident, "until") - since_ms) / 1000 + 1;

	if (!is_over(incident, v))
		pk_buf_add_str(out, " since ");
	else if (seconds < 120)
		pk_buf_printf(out, " for %" PRId64 " s from ", seconds);
	else
		pk_buf_printf(out, " for %" PRId64 " minutes from ", seconds / 60);
	add_clock(since_ms, v, out);
	pk_buf_add_str(out, v->has_zone ? "" : " UTC");
}

static void add_cause(const json_t *incident, struct pk_buf *out)
{
	int64_t before_ms = value_int(incident, "since") - value_int(incident, "cause.time");

	if (before_ms <= WHEN_MS)
		pk_buf_add_str(out, ", when ");
	else
		pk_buf_printf(out, ", %" PRId64 " minutes after ",
			      (before_ms + MINUTE_MS / 2) / MINUTE_MS);
	sentence_change(value_at(incident, "cause"), out);
}

static void add_ports(const json_t *ports, struct pk_buf *out)
{
	size_t count = json_array_size(ports), named = count > PORTS_NAMED ? PORTS_NAMED : count;

	pk_buf_add_str(out, count == 1 ? "port " : "ports ");
	for (size_t i = 0; i < named; i++)
		pk_buf_printf(out, "%s%" PRId64,
			      i == 0           ? ""
			      : i + 1 == count ? " and "
					       : ", ",
			      (int64_t)json_integer_value(json_array_get(ports, i)));
	if (count > named)
		pk_buf_printf(out, " and %zu more", count - named);
}

/* "It" may stand for the server only if the clause before has named the server as its subject. */
static const char *server_word(const json_t *incident)
{
	bool was_named = value_is(incident, "cause.party.id", value_str(incident, "to.id")) &&
			 (value_is(incident, "cause.kind", "version") ||
			  value_is(incident, "cause.kind", "created"));

	return was_named ? "it" : value_str(incident, "to.label");
}

static void add_listeners(const json_t *incident, bool over, struct pk_buf *out)
{
	pk_buf_printf(out, ": %s %s on ", server_word(incident), over ? "listened" : "listens");
	add_ports(value_at(incident, "listens"), out);
	pk_buf_printf(out, " %s, and %s %s%s %" PRId64, over ? "then" : "now",
		      value_str(incident, "from.label"),
		      value_is(incident, "cause.party.id", value_str(incident, "to.id")) ? "still "
											 : "",
		      over ? "called" : "calls", value_int(incident, "port"));
}

void sentence_detail(const json_t *incident, const struct viewpoint *v, struct pk_buf *out)
{
	/* Behind a balancer the dialled port is not the server's own, so the two cannot be compared. */
	bool has_moved = value_count(incident, "listens") > 0 &&
			 value_text(incident, "via") == NULL;

	pk_buf_add_str(out, value_is(incident, "failure", "refused")   ? "Refused"
			    : value_is(incident, "failure", "timeout") ? "Unanswered"
								       : "Unreachable");
	if (!has_moved)
		pk_buf_printf(out, " on port %" PRId64, value_int(incident, "port"));
	if (value_text(incident, "via") != NULL)
		pk_buf_printf(out, " of %s", value_str(incident, "via"));
	add_period(incident, v, out);
	if (value_at(incident, "cause") != NULL)
		add_cause(incident, out);
	if (has_moved)
		add_listeners(incident, is_over(incident, v), out);
	pk_buf_add_str(out, ".");
	if (value_at(incident, "cause") == NULL)
		pk_buf_add_str(out, " No change that could explain it was seen at either end.");
}
