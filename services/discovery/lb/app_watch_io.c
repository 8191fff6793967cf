#include "discovery/lb/app_watch_io.h"

#include <sys/param.h>

#include "api/json_tree.h"
#include "api/turns_io.h"
#include "base/mem.h"
#include "base/opt.h"
#include "discovery/lb/versions.h"
#include "mesosproto/answer_io.h"
#include "net/backoff.h"

#define EVENTS          "/v2/events?plan-format=light"
#define RETRY_LEAST_MS  50
#define RETRY_MOST_MS   200
#define GATHER_MS       20 /* events within this time share one request for the list */
/* The list is also read without an event, to detect a connection that died silently. */
#define RESYNC_MS       30000
/* Timeout of the event stream; a scheduler sends a keep-alive every 10 s. */
#define SILENCE_MS      15000
#define SUBSCRIBE_MS    5000 /* timeout for the head of the event stream */
/* Bytes kept of each event. The only kind of event that is parsed is shorter. */
#define LINE_BYTES_KEPT 8192
#define LIST_VALUES_MAX 20000000 /* a task has 20 values or more */

struct app_watch {
	struct net_loop *loop;
	struct app_watch_config cfg;
	struct app_watch_owner out;
	struct pk_strs urls;
	size_t attempts, failures;
	struct pk_backoff backoff;
	struct api_client remote;
	struct net_timer *connect_timer, *list_timer;
	bool listing, stale;
	bool takes_no_serving; /* this scheduler is Marathon, or an older version of ours */
	int64_t asked_ms;
	struct pk_buf line;
	/* The list that waits for versions, and the versions yet to be fetched. */
	json_t *apps, *missing;
	json_t *versions;
	/* Sets of draining tasks. A task is `announced` by an event, `asked` once a request for the
	 * list is under way, and `leaving` once the owner has that list. */
	json_t *announced, *asked, *leaving;
};

static void fail(struct app_watch *w, const char *reason)
{
	if (++w->failures == w->urls.count)
		w->out.lost(w->out.owner, reason);
	api_client_close(&w->remote);
	pk_buf_clear(&w->line);
	w->listing = w->stale = w->takes_no_serving = false;
	net_timer_stop(w->list_timer);
	net_timer_start(w->connect_timer, net_backoff_next(&w->backoff), 0);
}

static void deliver(struct app_watch *w)
{
	/* The scheduler gets a pause as long as the request took. */
	int64_t took_ms = net_now_ms(w->loop) - w->asked_ms;
	json_auto_t *apps = w->apps;

	w->apps = NULL;
	w->listing = false;
	w->failures = 0;
	pk_backoff_reset(&w->backoff);
	json_object_update(w->leaving, w->asked);
	json_object_clear(w->asked);
	net_timer_start(w->list_timer, w->stale ? MAX(GATHER_MS, took_ms) : RESYNC_MS, 0);
	w->out.apps(w->out.owner, apps);
}

static void on_version(void *owner, const struct net_http_answer *a, const struct pk_err *err);

/* Fetches the next version that the list needs, or delivers the list if it needs no more. */
static void complete_list(struct app_watch *w)
{
	static const struct net_http_call_ops ops = { .on_done = on_version };

	if (json_object_size(w->missing) == 0) {
		json_decref(w->missing);
		w->missing = versions_attach(w->apps, w->versions, w->cfg.claims);
	}
	const char *target = json_string_value(
		json_object_iter_value(json_object_iter(w->missing)));
	if (target != NULL)
		api_client_call(&w->remote, (struct net_http_ask){ .target = target }, MEDIA_JSON,
				&ops, w);
	else
		deliver(w);
}

/* A version that the scheduler no longer has, or does not show to us, is not asked for again. */
static void on_version(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct app_watch *w = owner;
	struct pk_err why = PK_ERR_INIT;
	bool found = api_client_succeeded(&w->remote, a, err, &why);
	const char *key = json_object_iter_key(json_object_iter(w->missing));

	if (!found && (a == NULL || a->status >= 500)) {
		fail(w, why.text);
		return;
	}
	json_t *answer = found ? value_parse(a->body, NULL) : NULL;
	json_object_set_new(w->versions, key, answer != NULL ? answer : json_null());
	json_object_del(w->missing, key);
	complete_list(w);
}

/* Returns owned, or NULL. The list of a large cluster has more values than value_parse accepts. */
static json_t *parse_list(struct pk_bytes text)
{
	json_t *answer = NULL;
	json_error_t why;

	return json_tree_read(&answer, text, LIST_VALUES_MAX, 0, &why) == 0 ? answer : NULL;
}

static void on_list(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct app_watch *w = owner;
	struct pk_err why = {
		.text = "/v2/apps is no list of apps: is this the scheduler's port?"
	};
	json_auto_t *answer = api_client_succeeded(&w->remote, a, err, &why) ? parse_list(a->body)
									     : NULL;

	if (!json_is_array(value_at(answer, "apps"))) {
		fail(w, why.text);
		return;
	}
	json_decref(w->apps);
	w->apps = json_incref(value_at(answer, "apps"));
	json_object_clear(w->missing);
	complete_list(w);
}

static void ask_list(void *owner)
{
	static const struct net_http_call_ops ops = { .on_done = on_list };
	struct app_watch *w = owner;

	w->listing = true;
	w->stale = false;
	json_object_update(w->asked, w->announced);
	json_object_clear(w->announced);
	w->asked_ms = net_now_ms(w->loop);
	api_client_call(
		&w->remote,
		(struct net_http_ask){ .target = "/v2/apps?embed=apps.tasks&embed=apps.readiness" },
		MEDIA_JSON, &ops, w);
}

/* Any event may have changed the list. The tasks of a deleted app are in no list: only events name them. */
static void take_line(struct app_watch *w, struct pk_bytes line)
{
	static const char data[] = "data:", draining[] = "instance_draining_event";

	if (!pk_bytes_starts(line, pk_bytes_str(data)))
		return;
	if (memmem(line.data, line.len, draining, strlen(draining)) != NULL) {
		json_t *event = value_parse(
			pk_bytes(line.data + strlen(data), line.len - strlen(data)), NULL);

		if (value_is(event, "eventType", draining))
			value_set_add(w->announced, value_text_or(event, "taskId", ""));
		json_decref(event);
	}
	if (!w->stale && !w->listing)
		net_timer_start(w->list_timer, GATHER_MS, 0);
	w->stale = true;
}

static void on_events(void *owner, struct pk_bytes piece)
{
	struct app_watch *w = owner;

	for (size_t i = 0; i < piece.len; i++) {
		if (piece.data[i] == '\n') {
			take_line(w, pk_buf_bytes(&w->line));
			pk_buf_clear(&w->line);
		} else if (w->line.len < LINE_BYTES_KEPT) {
			pk_buf_add_u8(&w->line, piece.data[i]);
		}
	}
}

void app_watch_leaving(const struct app_watch *w, json_t *task_ids)
{
	const char *id;
	json_t *value;

	json_object_foreach (w->leaving, id, value)
		json_array_append_new(task_ids, json_string(id));
}

static void on_events_head(void *owner, const struct net_http_answer *a)
{
	struct app_watch *w = owner;
	struct pk_err why = PK_ERR_INIT;

	if (api_client_succeeded(&w->remote, a, NULL, &why))
		ask_list(w);
	else
		fail(w, why.text);
}

static void on_events_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	fail(owner, a == NULL ? err->text : "the scheduler ended its event stream");
}

static int open_next(struct app_watch *w, struct pk_err *err)
{
	const struct api_client_opts access = {
		.tls_context = trust_client_tls(w->cfg.trust, TRUST_KIND_SCHEDULER),
		.tls.trust_file = w->cfg.ca_file,
		.login = w->cfg.credentials,
		.login_hint = w->cfg.balancer != NULL ? "--auth_credentials"
						      : "--marathoncredentials"
	};

	return api_client_open_turn(&w->remote, w->loop, &w->urls, w->cfg.trust, w->attempts++,
				    &access, err);
}

static void connect_next(void *owner)
{
	static const struct net_http_call_ops ops = { .on_head = on_events_head,
						      .on_bytes = on_events,
						      .on_done = on_events_done };
	struct app_watch *w = owner;
	struct pk_err err = PK_ERR_INIT;

	if (open_next(w, &err) != 0) {
		fail(w, err.text);
	} else if (w->cfg.once) {
		ask_list(w);
	} else {
		char *target = w->cfg.balancer != NULL
				       ? pk_asprintf(EVENTS "&balancer=%s", w->cfg.balancer)
				       : pk_strdup(EVENTS);

		api_client_call(&w->remote,
				(struct net_http_ask){ .target = target,
						       .timeout_ms = SUBSCRIBE_MS,
						       .silence_ms = SILENCE_MS },
				"text/event-stream", &ops, w);
		free(target);
	}
}

/* A lost report is harmless: the next list names the tasks again if they still wait. */
static void on_reported(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	if (a == NULL)
		fail(owner, err->text);
}

static void on_serving_reported(void *owner, const struct net_http_answer *a,
				const struct pk_err *err)
{
	struct app_watch *w = owner;

	pk_ignore(err, "a lost report only leaves a step out of a trace");
	w->takes_no_serving = a != NULL && a->status == 404;
}

static const struct net_http_call_ops report_ops = { .on_done = on_reported },
				      serving_ops = { .on_done = on_serving_reported };

static void report(struct app_watch *w, const char *what, const char *member, const json_t *value,
		   const struct net_http_call_ops *ops)
{
	char *target = pk_asprintf("/v2/balancers/%s/%s", w->cfg.balancer, what);
	struct pk_buf body = PK_BUF_INIT;
	struct pk_json out = { .out = &body };

	pk_json_object(&out, NULL);
	value_write(&out, member, value);
	pk_json_end(&out);
	api_client_call(&w->remote,
			(struct net_http_ask){
				.method = "POST", .target = target, .body = pk_buf_bytes(&body) },
			MEDIA_JSON, ops, w);
	pk_buf_release(&body);
	free(target);
}

void app_watch_drained(struct app_watch *w, json_t *task_ids)
{
	if (w->remote.http == NULL || json_array_size(task_ids) == 0)
		return;
	for (size_t i = 0; i < json_array_size(task_ids); i++)
		json_object_del(w->leaving, json_string_value(json_array_get(task_ids, i)));
	report(w, "drained", "taskIds", task_ids, &report_ops);
}

void app_watch_serving(struct app_watch *w, const json_t *task_ids)
{
	if (w->remote.http != NULL && w->cfg.balancer != NULL && !w->takes_no_serving)
		report(w, "serving", "taskIds", task_ids, &serving_ops);
}

void app_watch_requests(struct app_watch *w, const json_t *rates)
{
	if (w->remote.http != NULL)
		report(w, "requests", "requestsPerSecond", rates, &report_ops);
}

struct app_watch *app_watch_new(struct net_loop *l, const struct app_watch_config *cfg,
				const struct app_watch_owner *o, struct pk_err *err)
{
	struct app_watch *w = pk_alloc(sizeof(*w));

	*w = (struct app_watch){
		.loop = l,
		.cfg = *cfg,
		.out = *o,
		.urls = pk_strs_split(cfg->urls, ", "),
		.versions = json_object(),
		.announced = json_object(),
		.asked = json_object(),
		.leaving = json_object(),
		.backoff = { .least_ms = RETRY_LEAST_MS, .most_ms = RETRY_MOST_MS },
		.connect_timer = net_timer_new(l, connect_next, w),
		.list_timer = net_timer_new(l, ask_list, w),
	};
	int rc = w->urls.count > 0 ? 0 : pk_err_set(err, PK_EINVAL, "no URL");
	for (size_t i = 0; rc == 0 && i < w->urls.count; i++)
		rc = open_next(w, err);
	if (rc != 0) {
		pk_err_wrap(err, "--marathon");
		app_watch_free(w);
		return NULL;
	}
	net_timer_start(w->connect_timer, 0, 0);
	return w;
}

void app_watch_free(struct app_watch *w)
{
	if (w == NULL)
		return;
	api_client_close(&w->remote);
	net_timer_free(w->connect_timer);
	net_timer_free(w->list_timer);
	pk_strs_release(&w->urls);
	pk_buf_release(&w->line);
	json_decref(w->apps);
	json_decref(w->missing);
	json_decref(w->versions);
	json_decref(w->announced);
	json_decref(w->asked);
	json_decref(w->leaving);
	free(w);
}
