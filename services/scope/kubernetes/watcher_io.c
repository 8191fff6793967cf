#include "kubernetes/watcher_io.h"

#include "base/encode.h"
#include "base/log.h"
#include "base/mem.h"
#include "net/backoff.h"

#define PAGE_OBJECTS    "100" /* about half a megabyte of pods, which one turn of the loop parses */
#define WATCH_SECONDS   20 /* the server then ends the watch, which shows that it is still there */
#define SILENCE_MS      ((WATCH_SECONDS + 10) * 1000)
#define REWATCH_MS      100
#define EVENT_BYTES_MAX (16u << 20)
#define STATUS_GONE     410

static void set_text(char **field, const char *text)
{
	free(*field);
	*field = text != NULL && *text != '\0' ? pk_strdup(text) : NULL;
}

static void set_problem(struct kube_watcher *w, const char *problem)
{
	const char *resource = kube_kinds[w->kind].resource;

	if (problem != NULL && (w->problem == NULL || strcmp(w->problem, problem) != 0))
		LOG_WARN("kubernetes.problem", "resource=%s %s", resource, problem);
	else if (problem == NULL && !w->is_current)
		LOG_INFO("kubernetes.watching", "resource=%s objects=%zu", resource,
			 kube_objects_count(w->objects, w->kind));
	set_text(&w->problem, problem);
}

/* `problem` is NULL if only the version was too old, which is no fault. */
static void begin_again(struct kube_watcher *w, const char *problem)
{
	if (w->call != NULL)
		net_http_call_cancel(w->call);
	w->call = NULL;
	set_text(&w->version, NULL);
	set_text(&w->next_page, NULL);
	net_timer_start(w->timer, net_backoff_next(&w->backoff), 0);
	if (problem == NULL)
		return;
	if (w->is_current)
		graph_set_silent(w->graph, kube_kinds[w->kind].source, graph_now_ms(w->graph));
	w->is_current = false;
	set_problem(w, problem);
}

static void refused(struct kube_watcher *w, unsigned status, struct pk_bytes body)
{
	char *problem = kube_refusal(status, body);

	begin_again(w, status != STATUS_GONE ? problem : NULL);
	free(problem);
}

static void put(struct kube_watcher *w, const json_t *object)
{
	if (kube_objects_put(w->objects, w->kind, object) || w->is_full)
		return;
	w->is_full = true;
	set_problem(w, "There are more objects than the app keeps, so some are left out.");
}

/* ---- watching -------------------------------------------------------------------------------- */

/* Returns whether the watch goes on. */
static bool take_event(struct kube_watcher *w, struct pk_bytes line)
{
	json_auto_t *event = value_parse(line, &PK_ERR_INIT);
	const json_t *object = value_at(event, "object");
	struct pk_buf text = PK_BUF_INIT;

	if (object == NULL) {
		begin_again(w, "Kubernetes has sent an event that cannot be read.");
		return false;
	}
	if (value_is(event, "type", "ERROR")) {
		value_format(object, &text);
		refused(w, (unsigned)value_int(object, "code"), pk_buf_bytes(&text));
		pk_buf_release(&text);
		return false;
	}
	if (value_is(event, "type", "DELETED"))
		kube_objects_remove(w->objects, w->kind, object);
	else if (!value_is(event, "type", "BOOKMARK"))
		put(w, object);
	set_text(&w->version, value_text(object, "metadata.resourceVersion"));
	w->on_change(w->owner);
	return true;
}

static void on_watch_head(void *owner, const struct net_http_answer *a)
{
	struct kube_watcher *w = owner;

	w->status = a->status;
	if (a->status != 200)
		return;
	if (!w->is_full)
		set_problem(w, NULL);
	if (!w->is_current)
		graph_set_silent(w->graph, kube_kinds[w->kind].source, 0);
	w->is_current = true;
}

static void on_watch_bytes(void *owner, struct pk_bytes piece)
{
	struct kube_watcher *w = owner;

	while (piece.len > 0) {
		const uint8_t *end = w->status == 200 ? memchr(piece.data, '\n', piece.len) : NULL;
		size_t len = end != NULL ? (size_t)(end + 1 - piece.data) : piece.len;

		pk_buf_add_bytes(&w->unread, pk_bytes(piece.data, len));
		piece = pk_bytes(piece.data + len, piece.len - len);
		if (w->unread.len > EVENT_BYTES_MAX) {
			begin_again(w, "Kubernetes has sent an event of more than 16 MiB.");
			return;
		}
		if (end == NULL || !take_event(w, pk_buf_bytes(&w->unread)))
			return;
		w->unread.len = 0;
	}
}

static void on_watch_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct kube_watcher *w = owner;

	w->call = NULL;
	if (a == NULL) {
		begin_again(w, err->text);
	} else if (a->status != 200) {
		refused(w, a->status, pk_buf_bytes(&w->unread));
	} else {
		pk_backoff_reset(&w->backoff);
		net_timer_start(w->timer, REWATCH_MS, 0);
	}
}

static void watch(struct kube_watcher *w, struct pk_buf *target)
{
	static const struct net_http_call_ops ops = { .on_done = on_watch_done,
						      .on_head = on_watch_head,
						      .on_bytes = on_watch_bytes };

	pk_buf_printf(target,
		      "?watch=1&allowWatchBookmarks=true&timeoutSeconds=%d&resourceVersion=",
		      WATCH_SECONDS);
	pk_percent_encode(w->version, PK_PERCENT_UNRESERVED, target);
	pk_buf_release(&w->unread);
	w->call = kube_server_call(
		w->server,
		(struct net_http_ask){ .target = pk_buf_str(target), .silence_ms = SILENCE_MS },
		NULL, &ops, w);
}

/* ---- listing --------------------------------------------------------------------------------- */

static void take_page(struct kube_watcher *w, const json_t *page)
{
	const json_t *object;
	size_t i;

	json_array_foreach (value_at(page, "items"), i, object)
		put(w, object);
	set_text(&w->next_page, value_text(page, "metadata.continue"));
	if (w->next_page == NULL) {
		kube_objects_end_list(w->objects, w->kind);
		set_text(&w->version, value_text(page, "metadata.resourceVersion"));
	}
	w->on_change(w->owner);
	net_timer_start(w->timer, 0, 0);
}

static void on_page(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct kube_watcher *w = owner;
	json_auto_t *page = a != NULL && a->status == 200 ? value_parse(a->body, &PK_ERR_INIT)
							  : NULL;

	w->call = NULL;
	if (a == NULL)
		begin_again(w, err->text);
	else if (a->status != 200)
		refused(w, a->status, a->body);
	else if (*value_str(page, "metadata.resourceVersion") == '\0')
		begin_again(w, "The answer is no list of Kubernetes. Check the server's address.");
	else
		take_page(w, page);
}

static void list(struct kube_watcher *w, struct pk_buf *target)
{
	static const struct net_http_call_ops ops = { .on_done = on_page };

	pk_buf_add_str(target, "?limit=" PAGE_OBJECTS);
	if (w->next_page != NULL) {
		pk_buf_add_str(target, "&continue=");
		pk_percent_encode(w->next_page, PK_PERCENT_UNRESERVED, target);
	} else {
		kube_objects_begin_list(w->objects, w->kind);
		w->is_full = false;
	}
	w->call = kube_server_call(w->server, (struct net_http_ask){ .target = pk_buf_str(target) },
				   NULL, &ops, w);
}

static void on_timer(void *owner)
{
	struct kube_watcher *w = owner;
	struct pk_buf target = PK_BUF_INIT;

	kube_kind_path(w->kind, NULL, NULL, &target);
	(w->version != NULL ? watch : list)(w, &target);
	pk_buf_release(&target);
}

void kube_watcher_start(struct kube_watcher *w)
{
	w->backoff = (struct pk_backoff){ .least_ms = 250, .most_ms = 4000 };
	w->timer = net_timer_new(w->server->loop, on_timer, w);
	net_timer_start(w->timer, 0, 0);
}

void kube_watcher_stop(struct kube_watcher *w)
{
	if (w->call != NULL)
		net_http_call_cancel(w->call);
	if (w->timer != NULL)
		net_timer_free(w->timer);
	pk_buf_release(&w->unread);
	free(w->version);
	free(w->next_page);
	free(w->problem);
}
