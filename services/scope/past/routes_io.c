/*
 * The handlers of /api/incidents, /api/past and /api/compare.
 */
#include <errno.h>
#include <sys/param.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "cause/answers.h"
#include "past/compare.h"
#include "past/recorder_io.h"

#define HOUR_MS        3600000
#define POINTS_DEFAULT 120
#define POINTS_MAX     1000

/* These two leave *out alone if the parameter is absent or empty, and return false after they have answered 400. */

static bool read_time(const struct request *q, const char *name, int64_t *out)
{
	const char *text = net_http_query(q->http, name);

	if (text == NULL || *text == '\0')
		return true;
	char *copy = pk_strdup(text), *blank = strrchr(copy, ' ');

	if (blank != NULL) /* the plus of a zone that was not encoded */
		*blank = '+';
	*out = stamp_parse(copy);
	free(copy);
	if (*out <= 0)
		hub_refuse(q, 400, "%s must be a time such as 2026-01-31T08:00:00Z.", name);
	return *out > 0;
}

static bool read_number(const struct request *q, const char *name, int least, int most, int *out)
{
	const char *text = net_http_query(q->http, name);
	char *end;

	if (text == NULL || *text == '\0')
		return true;
	errno = 0;
	long number = strtol(text, &end, 10);

	if (errno != 0 || *end != '\0' || number < least || number > most) {
		hub_refuse(q, 400, "%s must be a whole number from %d to %d.", name, least, most);
		return false;
	}
	*out = (int)number;
	return true;
}

void past_get_incidents(void *owner, const struct request *q)
{
	struct recorder *r = owner;
	int64_t now_ms = graph_now_ms(r->hub->graph);
	const char *zone = net_http_query(q->http, "tz");
	struct viewpoint v = { .time_ms = now_ms,
			       .caller = q->caller,
			       .has_zone = zone != NULL && *zone != '\0' };
	struct pk_buf body = PK_BUF_INIT;

	if (!read_time(q, "timestamp", &v.time_ms) ||
	    !read_number(q, "tz", -ZONE_MINUTES_MAX, ZONE_MINUTES_MAX, &v.zone_minutes))
		return;
	v.time_ms = MIN(v.time_ms, now_ms);
	answer_incidents(&r->history, &v, v.time_ms == now_ms, &(struct pk_json){ .out = &body });
	hub_answer(r->hub, q, &body);
}

/* ---- a period -------------------------------------------------------------------------------- */

static void write_points(const struct past_index *x, int64_t from_ms, int64_t step_ms, size_t count,
			 struct pk_json *out)
{
	struct past_point *points = pk_alloc(count * sizeof(*points));

	past_index_points(x, from_ms, step_ms, points, count);
	pk_json_array(out, "points");
	for (const struct past_point *p = points; p < points + count; p++) {
		if (p->time_ms == 0)
			continue;
		pk_json_object(out, NULL);
		stamp_write(out, "time", p->time_ms);
		pk_json_uint(out, "bytes_per_second", p->summary.bytes_per_second);
		pk_json_uint(out, "failed", p->summary.failed);
		pk_json_uint(out, "links", p->summary.links);
		pk_json_end(out);
	}
	pk_json_end(out);
	free(points);
}

static void write_storage(const struct recorder *r, struct pk_json *out)
{
	int64_t first_ms, last_ms;

	past_index_span(archive_index(r->archive), &first_ms, &last_ms);
	stamp_write(out, "first", first_ms);
	stamp_write(out, "last", last_ms);
	pk_json_int(out, "interval_ms", r->hub->options.past_interval_ms);
	pk_json_uint(out, "bytes", archive_index(r->archive)->bytes);
	pk_json_int(out, "bytes_max", r->hub->options.past_bytes);
	if (archive_problem(r->archive) != NULL)
		pk_json_printf(out, "problem", "The past is not being recorded: %s.",
			       archive_problem(r->archive));
}

void past_get_period(void *owner, const struct request *q)
{
	struct recorder *r = owner;
	int64_t now_ms = graph_now_ms(r->hub->graph), to_ms = now_ms, from_ms = 0;
	struct pk_buf body = PK_BUF_INIT;
	struct pk_json out = { .out = &body };
	int count = POINTS_DEFAULT;

	if (!read_time(q, "from", &from_ms) || !read_time(q, "to", &to_ms) ||
	    !read_number(q, "points", 1, POINTS_MAX, &count))
		return;
	from_ms = from_ms != 0 ? from_ms : MAX(to_ms - HOUR_MS, 1);
	if (from_ms >= to_ms) {
		hub_refuse(q, 400,
			   "from must be earlier than to, which is now unless it is given.");
		return;
	}
	int64_t step_ms = (to_ms - from_ms + count - 1) / count;

	pk_json_object(&out, NULL);
	stamp_write(&out, "now", now_ms);
	stamp_write(&out, "from", from_ms);
	stamp_write(&out, "to", to_ms);
	pk_json_int(&out, "step_ms", step_ms);
	write_storage(r, &out);
	write_points(archive_index(r->archive), from_ms, step_ms, (size_t)count, &out);
	answer_marks(&r->history, from_ms, to_ms, "marks", &out);
	pk_json_end(&out);
	hub_answer(r->hub, q, &body);
}

/* ---- two moments ----------------------------------------------------------------------------- */

struct comparing {
	struct recorder *recorder;
	struct request q;
	struct view_query query;
	int64_t to_ms; /* 0: now */
	struct graph *before;
};

static void comparing_free(struct comparing *c)
{
	view_query_release(&c->query);
	graph_free(c->before);
	free(c);
}

static void answer_comparison(struct comparing *c, const struct graph *after)
{
	int64_t from_ms = graph_now_ms(c->before), to_ms = graph_now_ms(after);
	struct pk_err err = PK_ERR_INIT;
	struct view *old = view_build(c->before, &c->query, &err);
	struct view *now = old != NULL ? view_build(after, &c->query, &err) : NULL;
	struct pk_buf body = PK_BUF_INIT;
	struct pk_json out = { .out = &body };

	if (now != NULL) {
		pk_json_object(&out, NULL);
		stamp_write(&out, "from", from_ms);
		stamp_write(&out, "to", to_ms);
		pk_json_str(&out, "view", c->query.kind->name);
		compare_views(old, now, &out);
		answer_changes(&c->recorder->history, MIN(from_ms, to_ms), MAX(from_ms, to_ms),
			       "changes", &out);
		pk_json_end(&out);
		hub_answer(c->recorder->hub, &c->q, &body);
	} else {
		hub_refuse(&c->q, 400, "%s", err.text);
	}
	view_free(old);
	view_free(now);
}

static void on_moment(void *arg, struct graph *past, const struct pk_err *err)
{
	struct comparing *c = arg;
	struct hub *h = c->recorder->hub;

	if (past == NULL) {
		hub_refuse(&c->q, err->code == PK_ENOENT ? 404 : 503, "%s", err->text);
	} else if (c->before != NULL) {
		answer_comparison(c, past);
		graph_free(past);
	} else if (c->to_ms == 0) {
		c->before = past;
		answer_comparison(c, h->graph);
	} else {
		c->before = past;
		hub_load_past(h, c->to_ms, on_moment, c);
		return;
	}
	comparing_free(c);
}

static const char *parameter(void *http, const char *name)
{
	return net_http_query(http, name);
}

/* Returns false after it has refused the request. */
static bool read_view(const struct request *q, struct view_query *query)
{
	const char *name = net_http_query(q->http, "view");
	const struct view_kind *kind = view_kind_named(name != NULL ? name : "services");
	struct pk_err err = PK_ERR_INIT;

	if (kind == NULL) {
		char *text = view_unknown_text(name);

		hub_refuse(q, 404, "%s", text);
		free(text);
		return false;
	}
	if (view_query_parse(query, kind, parameter, q->http, &err) != 0)
		hub_refuse(q, 400, "%s", err.text);
	query->is_for_page = true;
	return err.code == 0;
}

void past_get_comparison(void *owner, const struct request *q)
{
	struct recorder *r = owner;
	int64_t from_ms = 0, to_ms = 0;

	if (!read_time(q, "from", &from_ms) || !read_time(q, "to", &to_ms))
		return;
	if (from_ms == 0) {
		hub_refuse(
			q, 400,
			"from is missing: name the earlier moment, such as 2026-01-31T08:00:00Z.");
		return;
	}
	struct comparing *c = pk_alloc(sizeof(*c));

	*c = (struct comparing){ r, *q, .to_ms = to_ms < graph_now_ms(r->hub->graph) ? to_ms : 0 };
	if (read_view(q, &c->query))
		hub_load_past(r->hub, from_ms, on_moment, c);
	else
		comparing_free(c);
}

void past_describe(json_t *doc, json_t *operation, const struct route *route)
{
	pk_ignore(doc, "the manual describes the answers");
	if (route->handle == past_get_incidents) {
		openapi_query(operation, "timestamp", "string");
		openapi_query(operation, "tz", "integer");
	} else {
		openapi_query(operation, "from", "string");
		openapi_query(operation, "to", "string");
	}
	if (route->handle == past_get_period)
		openapi_query(operation, "points", "integer");
	if (route->handle == past_get_comparison) {
		openapi_query(operation, "view", "string");
		openapi_query(operation, "q", "string");
	}
	openapi_response(operation, 200, "The answer.", json_pack("{ss}", "type", "object"));
}
