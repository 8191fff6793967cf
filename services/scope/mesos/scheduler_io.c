#include "mesos/scheduler_io.h"

#include <sys/param.h>

#include "api/answer_io.h"
#include "api/json_tree.h"
#include "base/mem.h"
#include "net/backoff.h"

/* Every change of a definition is a deployment. */
#define EVENTS                                                                                     \
	"/v2/events?plan-format=light&event_type=deployment_info&event_type=deployment_success"    \
	"&event_type=deployment_failed"
#define RETRY_LEAST_MS  100
#define RETRY_MOST_MS   2000
#define RESYNC_MS       30000 /* a list without an event finds what a dead connection has lost */
#define SILENCE_MS      35000 /* a scheduler sends a keep-alive every 10 s */
#define LIST_VALUES_MAX 5000000
#define PAUSE_FACTOR    4 /* after a list, the scheduler gets this many times as long a pause */

struct parse {
	struct scheduler_watch *watch; /* NULL once the result is not wanted any more */
	struct pk_buf apps_text, pods_text;
	json_t *apps, *pods;
};

struct scheduler_watch {
	struct net_loop *loop;
	struct scheduler_watch_owner out;
	struct api_client client;
	struct net_timer *connect_timer, *list_timer;
	struct pk_backoff backoff;
	size_t attempt;
	json_t *info;
	struct parse *parse; /* the list that is being read */
	bool in_pool, stale;
	int64_t asked_ms, rest_until_ms;
};

static void parse_free(struct parse *p)
{
	pk_buf_release(&p->apps_text);
	pk_buf_release(&p->pods_text);
	json_decref(p->apps);
	json_decref(p->pods);
	free(p);
}

static void disconnect(struct scheduler_watch *w)
{
	api_client_close(&w->client);
	net_timer_stop(w->list_timer);
	if (w->in_pool)
		w->parse->watch = NULL;
	else if (w->parse != NULL)
		parse_free(w->parse);
	w->parse = NULL;
	w->in_pool = false;
}

static void fail(struct scheduler_watch *w, const char *reason)
{
	w->out.lost(w->out.owner, reason);
	disconnect(w);
	w->attempt++;
	net_timer_start(w->connect_timer, net_backoff_next(&w->backoff), 0);
}

static bool succeeded(struct scheduler_watch *w, const struct net_http_answer *a,
		      const struct pk_err *err)
{
	struct pk_err why = PK_ERR_INIT;

	if (api_client_succeeded(&w->client, a, err, &why))
		return true;
	fail(w, why.text);
	return false;
}

static void get(struct scheduler_watch *w, const char *target, const struct net_http_call_ops *ops)
{
	api_client_call(&w->client, (struct net_http_ask){ .target = target }, MEDIA_JSON, ops, w);
}

/* ---- the lists ------------------------------------------------------------------------------- */

static void parse_work(void *owner)
{
	struct parse *p = owner;
	json_error_t why;

	pk_ignore(json_tree_read(&p->apps, pk_buf_bytes(&p->apps_text), LIST_VALUES_MAX, 0, &why),
		  "parse_done sees that there is no list");
	pk_ignore(json_tree_read(&p->pods, pk_buf_bytes(&p->pods_text), LIST_VALUES_MAX, 0, &why),
		  "a Marathon before 1.4 has no pods");
}

static void deliver(struct scheduler_watch *w, const struct parse *p)
{
	int64_t now_ms = net_now_ms(w->loop), pause_ms = PAUSE_FACTOR * (now_ms - w->asked_ms);
	struct app_list list = { .apps = value_at(p->apps, "apps"),
				 .pods = p->pods,
				 .framework_id = value_str(w->info, "frameworkId"),
				 .framework_name = value_text_or(w->info, "name", "marathon") };

	pause_ms = MIN(pause_ms, RETRY_MOST_MS);
	w->rest_until_ms = now_ms + pause_ms;
	pk_backoff_reset(&w->backoff);
	net_timer_start(w->list_timer, w->stale ? pause_ms : RESYNC_MS, 0);
	w->out.list(w->out.owner, &list);
}

static void parse_done(void *owner)
{
	struct parse *p = owner;
	struct scheduler_watch *w = p->watch;

	if (w != NULL) {
		w->parse = NULL;
		w->in_pool = false;
		if (json_is_array(value_at(p->apps, "apps")))
			deliver(w, p);
		else
			fail(w, "the answer of /v2/apps is no list of apps");
	}
	parse_free(p);
}

static void on_pods(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct scheduler_watch *w = owner;

	if ((a == NULL || a->status != 404) && !succeeded(w, a, err))
		return;
	if (a != NULL)
		pk_buf_add_bytes(&w->parse->pods_text, a->body);
	w->in_pool = true;
	net_work_run(w->loop, parse_work, parse_done, w->parse);
}

static void on_apps(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	static const struct net_http_call_ops ops = { .on_done = on_pods };
	struct scheduler_watch *w = owner;

	if (!succeeded(w, a, err))
		return;
	pk_buf_add_bytes(&w->parse->apps_text, a->body);
	get(w, "/v2/pods", &ops);
}

static void ask_list(void *owner)
{
	static const struct net_http_call_ops ops = { .on_done = on_apps };
	struct scheduler_watch *w = owner;

	w->parse = pk_alloc(sizeof(*w->parse));
	w->parse->watch = w;
	w->stale = false;
	w->asked_ms = net_now_ms(w->loop);
	get(w, "/v2/apps?embed=apps.deployments", &ops);
}

/* ---- the events ------------------------------------------------------------------------------ */

/* The content of an event does not matter. Only an event has a brace; a keep-alive has none. */
static void on_events(void *owner, struct pk_bytes piece)
{
	struct scheduler_watch *w = owner;

	if (piece.len == 0 || memchr(piece.data, '{', piece.len) == NULL || w->stale)
		return;
	w->stale = true;
	if (w->parse == NULL)
		net_timer_start(w->list_timer, MAX(w->rest_until_ms - net_now_ms(w->loop), 0), 0);
}

static void on_events_head(void *owner, const struct net_http_answer *a)
{
	if (succeeded(owner, a, NULL))
		ask_list(owner);
}

static void on_events_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	fail(owner, a == NULL ? err->text : "the scheduler ended its event stream");
}

static void on_info(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	static const struct net_http_call_ops ops = { .on_head = on_events_head,
						      .on_bytes = on_events,
						      .on_done = on_events_done };
	struct scheduler_watch *w = owner;

	if (!succeeded(w, a, err))
		return;
	json_decref(w->info);
	w->info = value_parse(a->body, NULL);
	if (value_text(w->info, "frameworkId") == NULL)
		fail(w, "/v2/info names no framework: the scheduler has not subscribed yet, or "
			"this is not its port");
	else
		api_client_call(&w->client,
				(struct net_http_ask){ .target = EVENTS, .silence_ms = SILENCE_MS },
				"text/event-stream", &ops, w);
}

static void connect_next(void *owner)
{
	static const struct net_http_call_ops ops = { .on_done = on_info };
	struct scheduler_watch *w = owner;
	struct pk_err err = PK_ERR_INIT;
	int rc = w->out.open(w->out.owner, w->attempt, &w->client, &err);

	if (rc == 0)
		get(w, "/v2/info", &ops);
	else if (rc != PK_EAGAIN)
		fail(w, err.text);
}

struct scheduler_watch *scheduler_watch_new(struct net_loop *l,
					    const struct scheduler_watch_owner *o)
{
	struct scheduler_watch *w = pk_alloc(sizeof(*w));

	*w = (struct scheduler_watch){
		.loop = l,
		.out = *o,
		.connect_timer = net_timer_new(l, connect_next, w),
		.list_timer = net_timer_new(l, ask_list, w),
		.backoff = { .least_ms = RETRY_LEAST_MS, .most_ms = RETRY_MOST_MS },
	};
	net_timer_start(w->connect_timer, 0, 0);
	return w;
}

void scheduler_watch_free(struct scheduler_watch *w)
{
	if (w == NULL)
		return;
	disconnect(w);
	net_timer_free(w->connect_timer);
	net_timer_free(w->list_timer);
	json_decref(w->info);
	free(w);
}

void scheduler_watch_wake(struct scheduler_watch *w)
{
	if (w->client.http == NULL)
		net_timer_start(w->connect_timer, 0, 0);
}

size_t scheduler_watch_attempt(const struct scheduler_watch *w)
{
	return w->attempt;
}
