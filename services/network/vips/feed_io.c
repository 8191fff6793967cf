#include "vips/feed_io.h"

#include "api/answer_io.h"
#include "api/json_tree.h"
#include "api/turns_io.h"
#include "base/log.h"
#include "base/mem.h"
#include "net/backoff.h"

#define RETRY_LEAST_MS    50
#define RETRY_MOST_MS     1000
#define REFUSED_MS        5000  /* the pause after a scheduler has answered, but not with a feed */
#define ANSWER_MS         5000  /* for the head of the event stream, and for a report */
#define SILENCE_MS        15000 /* a scheduler sends a keep-alive every 10 s */
#define PENDING_BYTES_MAX (128u << 20)
#define VALUES_MAX        20000000
#define DATA_PREFIX       "data:"

struct vip_feed {
	struct net_loop *loop;
	struct vip_feed_config cfg;
	struct directory *directory;
	net_call_f *changed;
	void *owner;
	struct pk_strs urls;
	size_t attempts, failures;
	struct pk_backoff backoff;
	struct net_timer *connect_timer;
	struct api_client remote;
	struct pk_buf pending; /* the part of the stream that has not been applied */
	bool follows;          /* the whole state has been read on this connection */
	struct pk_err trouble;
	json_t *report, *sent; /* the newest report, and the last that this connection has sent */
	bool reporting;
};

static void fail_after(struct vip_feed *f, const char *reason, int64_t pause_ms)
{
	pk_err_set(&f->trouble, PK_EIO, "no scheduler of --marathon tells the VIPs: %s", reason);
	if (++f->failures == f->urls.count)
		LOG_WARN("vips.no_scheduler", "reason=\"%s\"", reason);
	api_client_close(&f->remote);
	pk_buf_release(&f->pending);
	json_decref(f->sent);
	f->sent = NULL;
	f->follows = f->reporting = false;
	net_timer_start(f->connect_timer, pause_ms, 0);
}

static void fail(struct vip_feed *f, const char *reason)
{
	fail_after(f, reason, net_backoff_next(&f->backoff));
}

/* ---- reports ---- */

static void send_report(struct vip_feed *f);

static void on_reported(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct vip_feed *f = owner;
	struct pk_err why = PK_ERR_INIT;

	f->reporting = false;
	if (api_client_succeeded(&f->remote, a, err, &why))
		send_report(f);
	else
		fail(f, why.text);
}

static void send_report(struct vip_feed *f)
{
	static const struct net_http_call_ops ops = { .on_done = on_reported };
	struct pk_buf body = PK_BUF_INIT;

	if (!f->follows || f->reporting || f->report == NULL || json_equal(f->report, f->sent))
		return;
	json_decref(f->sent);
	f->sent = json_incref(f->report);
	f->reporting = true;
	value_format(f->report, &body);
	char *target = pk_asprintf("/v2/network/nodes/%s", f->cfg.node);
	api_client_call(&f->remote,
			(struct net_http_ask){ .method = "POST",
					       .target = target,
					       .body = pk_buf_bytes(&body),
					       .timeout_ms = ANSWER_MS },
			MEDIA_JSON, &ops, f);
	free(target);
	pk_buf_release(&body);
}

void vip_feed_report(struct vip_feed *f, int64_t sequence, json_t *busy)
{
	json_decref(f->report);
	f->report = json_pack("{sI so}", "sequence", (json_int_t)sequence, "busy", busy);
	send_report(f);
}

/* ---- updates ---- */

static bool apply(struct vip_feed *f, struct pk_bytes text, bool whole)
{
	json_auto_t *update = NULL;
	json_error_t why;

	if (json_tree_read(&update, text, VALUES_MAX, 0, &why) != 0 ||
	    !directory_apply(f->directory, update, whole)) {
		fail_after(f, "its answer is no update of the network", REFUSED_MS);
		return false;
	}
	f->changed(f->owner);
	return true;
}

static void apply_pending(struct vip_feed *f)
{
	size_t done = 0, prefix = strlen(DATA_PREFIX);

	while (done < f->pending.len) {
		const uint8_t *start = f->pending.data + done;
		const uint8_t *end = memchr(start, '\n', f->pending.len - done);

		if (end == NULL)
			break;
		struct pk_bytes line = pk_bytes(start, (size_t)(end - start));
		if (pk_bytes_starts(line, pk_bytes_str(DATA_PREFIX)) &&
		    !apply(f, pk_bytes(start + prefix, line.len - prefix), false))
			return;
		done += line.len + 1;
	}
	if (done > 0)
		pk_buf_drop(&f->pending, done);
}

static void on_state(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct vip_feed *f = owner;
	struct pk_err why = PK_ERR_INIT;

	if (a != NULL && a->status == 404) {
		fail_after(f, "it has no /v2/network, so it is Marathon or an older Paddock",
			   REFUSED_MS);
	} else if (!api_client_succeeded(&f->remote, a, err, &why) || a == NULL) {
		fail(f, why.text);
	} else if (apply(f, a->body, true)) {
		LOG_INFO("vips.following", "scheduler=%s:%u", f->remote.host, f->remote.port);
		f->follows = true;
		f->failures = 0;
		pk_backoff_reset(&f->backoff);
		apply_pending(f);
	}
}

static void on_events(void *owner, struct pk_bytes piece)
{
	struct vip_feed *f = owner;

	pk_buf_add_bytes(&f->pending, piece);
	if (f->pending.len > PENDING_BYTES_MAX)
		fail(f, "its updates are too large");
	else if (f->follows && piece.len > 0 && memchr(piece.data, '\n', piece.len) != NULL)
		apply_pending(f);
}

static void on_events_head(void *owner, const struct net_http_answer *a)
{
	static const struct net_http_call_ops ops = { .on_done = on_state };
	struct vip_feed *f = owner;
	struct pk_err why = PK_ERR_INIT;

	if (api_client_succeeded(&f->remote, a, NULL, &why))
		api_client_call(&f->remote, (struct net_http_ask){ .target = "/v2/network" },
				MEDIA_JSON, &ops, f);
	else
		fail(f, why.text);
}

static void on_events_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	fail(owner, a == NULL ? err->text : "the scheduler ended its event stream");
}

/* ---- connections ---- */

static int open_next(struct vip_feed *f, struct pk_err *err)
{
	const struct api_client_opts access = {
		.tls_context = trust_client_tls(f->cfg.trust, TRUST_KIND_SCHEDULER),
		.tls.trust_file = f->cfg.ca_file,
		.login = f->cfg.credentials,
		.login_hint = "--marathon_credentials",
	};

	return api_client_open_turn(&f->remote, f->loop, &f->urls, f->cfg.trust, f->attempts++,
				    &access, err);
}

static void connect_next(void *owner)
{
	static const struct net_http_call_ops ops = { .on_head = on_events_head,
						      .on_bytes = on_events,
						      .on_done = on_events_done };
	struct vip_feed *f = owner;
	struct pk_err err = PK_ERR_INIT;

	if (open_next(f, &err) != 0) {
		fail(f, err.text);
		return;
	}
	char *target = pk_asprintf("/v2/events?event_type=network_event&node=%s", f->cfg.node);
	api_client_call(&f->remote,
			(struct net_http_ask){ .target = target,
					       .timeout_ms = ANSWER_MS,
					       .silence_ms = SILENCE_MS },
			"text/event-stream", &ops, f);
	free(target);
}

struct vip_feed *vip_feed_new(struct net_loop *l, const struct vip_feed_config *cfg,
			      struct directory *d, net_call_f *changed, void *owner,
			      struct pk_err *err)
{
	struct vip_feed *f = pk_alloc(sizeof(*f));

	*f = (struct vip_feed){
		.loop = l,
		.cfg = *cfg,
		.directory = d,
		.changed = changed,
		.owner = owner,
		.urls = pk_strs_split(cfg->urls, ", "),
		.backoff = { .least_ms = RETRY_LEAST_MS, .most_ms = RETRY_MOST_MS },
		.connect_timer = net_timer_new(l, connect_next, f),
		.trouble.text = "no scheduler of --marathon has answered yet",
	};
	int rc = f->urls.count > 0 ? 0 : pk_err_set(err, PK_EINVAL, "no URL");
	for (size_t k = 0; rc == 0 && k < f->urls.count; k++)
		rc = open_next(f, err);
	if (rc != 0) {
		pk_err_wrap(err, "--marathon");
		vip_feed_free(f);
		return NULL;
	}
	net_timer_start(f->connect_timer, 0, 0);
	return f;
}

void vip_feed_free(struct vip_feed *f)
{
	if (f == NULL)
		return;
	api_client_close(&f->remote);
	net_timer_free(f->connect_timer);
	pk_strs_release(&f->urls);
	pk_buf_release(&f->pending);
	json_decref(f->report);
	json_decref(f->sent);
	free(f);
}

const char *vip_feed_trouble(const struct vip_feed *f)
{
	return f->follows ? NULL : f->trouble.text;
}
