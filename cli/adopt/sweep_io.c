#include "cli/adopt/sweep_io.h"

#include "base/mem.h"
#include "cli/tls_io.h"

struct slot {
	const struct sweep *sweep;
	json_t *daemon; /* NULL: the slot is free */
	struct peer peer;
	struct api_client client;
	const char *target;
	bool by_name; /* the certificate is checked against the hostname */
	bool has_answered, is_done, wants_retry;
};

static void ask(struct slot *s);

static void on_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct slot *s = owner;
	struct sweep_answer answer = { .target = s->target };
	json_auto_t *json = NULL;

	if (a == NULL && err->code == PK_EIO && s->by_name && !s->has_answered) {
		s->wants_retry = true;
		return;
	}
	s->has_answered = true;
	if (a == NULL)
		answer.failure = err->text;
	else if ((answer.status = a->status) == 200)
		answer.json = json = json_loadb((const char *)a->body.data, a->body.len,
						JSON_ALLOW_NUL, NULL);
	s->target = s->sweep->take(s->sweep->owner, s->daemon, &answer);
	if (s->target != NULL)
		ask(s);
	else
		s->is_done = true;
}

static void ask(struct slot *s)
{
	static const struct net_http_call_ops ops = { .on_done = on_done };

	api_client_call(
		&s->client,
		(struct net_http_ask){ .target = s->target, .timeout_ms = s->sweep->timeout_ms },
		NULL, &ops, s);
}

static void open_slot(struct remote *r, struct slot *s)
{
	const struct api_client_opts opts = {
		.tls_context = s->sweep->https ? r->tls : NULL,
		.tls_name = s->by_name ? value_str(s->daemon, "hostname") : NULL,
		.authorization = s->sweep->authorization,
		.body_bytes_max = s->sweep->body_bytes_max,
		.connect_ms = r->timeout_ms,
	};

	api_client_open_at(&s->client, r->loop, s->peer.host, s->peer.port, &opts);
	ask(s);
}

/* Leaves the slot free if the daemon has no usable address. */
static void begin(struct remote *r, const struct sweep *sweep, json_t *daemon, struct slot *s)
{
	const char *address = value_str(daemon, "address"), *name = value_str(daemon, "hostname");
	struct sweep_answer answer = { .target = sweep->target,
				       .failure = "its address is malformed" };
	struct peer peer;

	if (*address == '\0')
		return;
	if (peer_parse(&peer, address, -1, false, NULL) != 0) {
		sweep->take(sweep->owner, daemon, &answer);
		return;
	}
	*s = (struct slot){ .sweep = sweep,
			    .daemon = daemon,
			    .peer = peer,
			    .target = sweep->target,
			    .by_name = sweep->https && *name != '\0' &&
				       strcmp(name, peer.host) != 0 };
	open_slot(r, s);
}

static void settle(struct remote *r, struct slot *s)
{
	if (s->is_done || s->wants_retry)
		api_client_close(&s->client);
	if (s->is_done)
		*s = (struct slot){ 0 };
	if (s->wants_retry) {
		s->wants_retry = s->by_name = false;
		open_slot(r, s);
	}
}

int sweep_run(struct remote *r, const struct sweep *sweep)
{
	size_t count = json_array_size(sweep->daemons), next = 0, busy;

	if (r->tls == NULL && cli_tls(r->cli, &r->tls, &r->err) != 0)
		return r->err.code;
	struct slot *slots = pk_alloc(SWEEP_WINDOW * sizeof(*slots));
	do {
		busy = 0;
		for (struct slot *s = slots; s < slots + SWEEP_WINDOW; s++) {
			settle(r, s);
			while (s->daemon == NULL && next < count)
				begin(r, sweep, json_array_get(sweep->daemons, next++), s);
			busy += s->daemon != NULL;
		}
		if (count > SWEEP_WINDOW)
			cli_progress("Asked %zu of %zu %s", next - busy, count, sweep->what);
		net_loop_turn(r->loop, busy > 0);
	} while (busy > 0);
	cli_progress_end();
	free(slots);
	return 0;
}
