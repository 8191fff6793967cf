/*
 * The policy, for this gateway and for the daemons that follow it. It is confirmed only after a round trip through
 * the store, so the daemons leave a gateway that has lost the store.
 */
#include "iam/iam_impl.h"

#include "base/mem.h"

#define FOLLOWERS_MAX 30000
#define PIECE_BYTES   32768

struct follower {
	LIST_ENTRY(follower) link;
	struct publisher *publisher;
	struct net_http_req *http;
	json_t *line; /* the policy that is being written, or was written last; NULL before the first */
	size_t written;
	bool is_full; /* it waits for on_drain */
};

struct publisher {
	struct iam *iam;
	struct net_timer *beat;
	bool is_syncing;
	json_t *shared; /* the members that other modules add */
	json_t *line;   /* a string, so that followers can share it */
	LIST_HEAD(, follower) followers;
	size_t follower_count;
};

/* Writes the rest of the follower's line, and then the newest one. Lines in between are skipped. */
static void pump(struct follower *f)
{
	while (!f->is_full) {
		size_t left = json_string_length(f->line) - f->written;

		if (left == 0 && f->line == f->publisher->line)
			return;
		if (left == 0) {
			json_decref(f->line);
			f->line = json_incref(f->publisher->line);
			f->written = 0;
			continue;
		}
		left = left < PIECE_BYTES ? left : PIECE_BYTES;
		f->is_full = !net_http_write(
			f->http, pk_bytes(json_string_value(f->line) + f->written, left));
		f->written += left;
	}
}

static void rebuild(struct publisher *p)
{
	json_auto_t *policy = directory_policy(iam_directory(p->iam));
	struct pk_buf text = PK_BUF_INIT;

	json_object_update_missing(policy, p->shared);
	value_format(policy, &text);
	pk_buf_add_str(&text, "\n");
	json_decref(p->line);
	p->line = json_stringn_nocheck((const char *)text.data, text.len);
	pk_buf_release(&text);
	auth_set_policy(p->iam->cfg.auth, policy);
}

static void confirm(struct publisher *p)
{
	struct follower *f;

	if (p->line == NULL)
		rebuild(p);
	auth_confirm(p->iam->cfg.auth);
	LIST_FOREACH (f, &p->followers, link) {
		pump(f);
		if (!f->is_full)
			f->is_full = !net_http_write(f->http, pk_bytes_str("\n"));
	}
}

static void on_synced(void *owner, const struct pk_err *result)
{
	struct publisher *p = owner;

	p->is_syncing = false;
	if (result->code != 0)
		return;
	visits_upkeep(p->iam);
	if (iam_directory(p->iam) != NULL)
		confirm(p);
}

static void beat(void *owner)
{
	struct publisher *p = owner;

	if (!p->is_syncing)
		documents_poll(p->iam->cfg.documents, on_synced, p);
	p->is_syncing = true;
}

/* A new follower may come from a gateway that was ahead of this one. */
static void catch_up(struct publisher *p)
{
	if (!p->is_syncing)
		documents_sync(p->iam->cfg.documents, on_synced, p);
	p->is_syncing = true;
}

void publisher_changed(struct iam *iam)
{
	struct publisher *p = iam->publisher;
	struct follower *f;

	/* The first policy waits for all tables, since the admission policy is part of it. */
	if (p->line == NULL || iam_directory(iam) == NULL) {
		beat(p);
		return;
	}
	rebuild(p);
	LIST_FOREACH (f, &p->followers, link)
		pump(f);
}

void iam_share(struct iam *iam, const char *member, json_t *value)
{
	if (value != NULL)
		json_object_set(iam->publisher->shared, member, value);
	else
		json_object_del(iam->publisher->shared, member);
	publisher_changed(iam);
}

/* ---- followers ------------------------------------------------------------------------------- */

static void on_drain(void *owner)
{
	struct follower *f = owner;

	f->is_full = false;
	pump(f);
}

static void on_close(void *owner, const char *reason)
{
	struct follower *f = owner;

	pk_ignore(reason, "the daemon logs it, and comes back");
	LIST_REMOVE(f, link);
	f->publisher->follower_count--;
	json_decref(f->line);
	free(f);
}

void serve_policy(void *iam, const struct request *q)
{
	static const struct net_http_stream_ops ops = { .on_drain = on_drain,
							.on_close = on_close };
	struct publisher *p = ((struct iam *)iam)->publisher;

	if (p->follower_count >= FOLLOWERS_MAX || net_http_stream(q->http) == NULL ||
	    !documents_are_connected(p->iam->cfg.documents)) {
		request_refuse(q, 503, "This gateway has no store, or too many followers.");
		return;
	}
	struct follower *f = pk_alloc(sizeof(*f));

	*f = (struct follower){ .publisher = p, .http = q->http };
	LIST_INSERT_HEAD(&p->followers, f, link);
	p->follower_count++;
	net_http_begin(q->http, 200, "application/x-ndjson", &ops, f);
	catch_up(p);
}

size_t publisher_follower_count(const struct iam *iam)
{
	return iam->publisher->follower_count;
}

void publisher_open(struct iam *iam)
{
	struct publisher *p = iam->publisher = pk_alloc(sizeof(*p));

	p->iam = iam;
	p->shared = json_object();
	p->beat = net_timer_new(iam->loop, beat, p);
	net_timer_start(p->beat, 0, AUTH_CONFIRM_MS);
}

void publisher_close(struct iam *iam)
{
	struct publisher *p = iam->publisher;
	struct follower *next;

	for (struct follower *f = LIST_FIRST(&p->followers); f != NULL; f = next) {
		next = LIST_NEXT(f, link);
		on_close(f, "the gateway stops");
	}
	documents_forget(iam->cfg.documents, p);
	net_timer_free(p->beat);
	json_decref(p->line);
	json_decref(p->shared);
	free(p);
}
