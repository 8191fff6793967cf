#include "gateway/leaders_io.h"

#include <stdio.h>

#include "base/log.h"
#include "base/mem.h"
#include "net/addr.h"
#include "net/backoff.h"
#include "recipes/election.h"
#include "recipes/leadership_io.h"
#include "zkproto/client_io.h"

#define RENEW_LEAST_MS 100
#define RENEW_MOST_MS  2000

static const char *const names[LEADER_KINDS] = { "master", "services", "jobs" };

struct leader {
	struct leaders *all;
	enum leader_kind kind;
	struct leader_address last;
	bool held;                 /* by `last` */
	struct election *election; /* NULL for the masters, which have the detector */
};

struct leaders {
	struct net_loop *loop;
	struct trust *trust;
	leaders_change_f *changed;
	void *owner;
	struct leader leaders[LEADER_KINDS];
	struct detector *detector;
	struct election_url url; /* of the schedulers */
	struct zkc_io *zk;
	struct net_timer *renew;
	struct pk_backoff backoff;
};

const struct leader_address *leaders_get(const struct leaders *s, enum leader_kind kind)
{
	return s->leaders[kind].held ? &s->leaders[kind].last : NULL;
}

/* Takes the leader's "host:port", or NULL. */
static void leader_set(struct leader *o, const char *address)
{
	const struct leader_address former = o->last;
	struct leader_address now = { 0 };

	o->held = address != NULL && net_host_port_parse(address, -1, now.host, sizeof(now.host),
							 &now.port, NULL) == 0;
	if (o->held)
		o->last = now;
	bool replaced = former.port != o->last.port || strcmp(former.host, o->last.host) != 0;
	LOG_INFO("gateway.leader", "of=%s address=\"%s\"", names[o->kind], o->held ? address : "");
	o->all->changed(o->all->owner, replaced && former.port != 0 ? &former : NULL);
}

static void on_master(void *owner, const struct master_location *leader)
{
	leader_set(&((struct leaders *)owner)->leaders[LEADER_MASTER],
		   leader != NULL ? leader->address : NULL);
}

static void on_trouble(void *owner, const char *reason)
{
	pk_ignore(owner, "it is only logged");
	LOG_WARN("gateway.election", "reason=\"%s\"", reason);
}

static void on_scheduler(void *owner, const struct election_leader *l)
{
	struct leader *o = owner;
	char *address = l != NULL && l->info.len > 0
				? pk_strndup((const char *)l->info.data, l->info.len)
				: NULL;

	pk_backoff_reset(&o->all->backoff);
	leader_set(o, address);
	free(address);
}

static void on_election_over(void *owner, const char *reason)
{
	struct leaders *s = ((struct leader *)owner)->all;

	if (net_timer_active(s->renew))
		return;
	on_trouble(s, reason);
	net_timer_start(s->renew, net_backoff_next(&s->backoff), 0);
}

static int session_open(struct leaders *s, struct pk_err *err)
{
	s->zk = zkc_io_new(s->loop,
			   &(struct zkc_io_config){ .servers = s->url.servers, .trust = s->trust },
			   err);
	if (s->zk == NULL)
		return err->code;
	for (struct leader *o = &s->leaders[LEADER_SERVICES]; o < s->leaders + LEADER_KINDS; o++) {
		char *path = leadership_election_path(s->url.path, names[o->kind]);
		const struct election_config cfg = { .client = zkc_io_client(s->zk),
						     .path = path,
						     .label = LEADERSHIP_LABEL };

		o->election = election_new(
			&cfg, &(struct election_owner){ o, on_scheduler, on_election_over });
		free(path);
	}
	return 0;
}

static void session_close(struct leaders *s)
{
	for (struct leader *o = s->leaders; o < s->leaders + LEADER_KINDS; o++) {
		election_free(o->election);
		o->election = NULL;
	}
	zkc_io_free(s->zk);
	s->zk = NULL;
}

static void on_renew(void *owner)
{
	struct leaders *s = owner;
	struct pk_err err = PK_ERR_INIT;

	session_close(s);
	if (session_open(s, &err) != 0)
		on_election_over(&s->leaders[LEADER_SERVICES], err.text);
}

struct leaders *leaders_new(struct net_loop *l, const struct gateway_config *cfg,
			    struct trust *trust, leaders_change_f *changed, void *owner,
			    struct pk_err *err)
{
	struct leaders *s = pk_alloc(sizeof(*s));

	*s = (struct leaders){ .loop = l,
			       .trust = trust,
			       .changed = changed,
			       .owner = owner,
			       .renew = net_timer_new(l, on_renew, s),
			       .backoff = { .least_ms = RENEW_LEAST_MS,
					    .most_ms = RENEW_MOST_MS } };
	for (enum leader_kind kind = 0; kind < LEADER_KINDS; kind++)
		s->leaders[kind] = (struct leader){ .all = s, .kind = kind };
	s->detector = detector_new(
		l, &(struct detector_config){ .zk = cfg->master, .trust = trust },
		&(struct detector_owner){ .owner = s, .leader = on_master, .trouble = on_trouble },
		err);
	if (s->detector != NULL && election_url_parse(&s->url, cfg->marathon, err) == 0 &&
	    session_open(s, err) == 0)
		return s;
	pk_err_wrap(err, s->detector == NULL ? "--master" : "--marathon");
	leaders_free(s);
	return NULL;
}

void leaders_free(struct leaders *s)
{
	if (s == NULL)
		return;
	detector_free(s->detector);
	session_close(s);
	net_timer_free(s->renew);
	election_url_release(&s->url);
	free(s);
}
