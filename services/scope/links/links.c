#include "base/mem.h"
#include "links/links_impl.h"
#include "report/wire.h"

#define JOINS_EACH_STEP    8192
/* A new address or listener can change any link. Instead of tracking which, each step joins some flows anew. */
#define SWEPT_EACH_STEP    256
#define UNPACKED_BYTES_MAX (64 << 20)

struct links *link_table_new(void)
{
	struct links *l = pk_alloc(sizeof(*l));

	TAILQ_INIT(&l->all);
	TAILQ_INIT(&l->queued);
	TAILQ_INIT(&l->changed);
	return l;
}

static void clear(struct links *l, struct probe *p)
{
	struct flow *f, *next;

	HASH_ITER (hh, p->flows, f, next)
		flow_remove(l, f);
	sites_replace(l, p, NULL);
}

static void forget(struct links *l, struct probe *p)
{
	clear(l, p);
	PK_ASSERT(l->probes);
	HASH_DEL(l->probes, p);
	free(p->host);
	free(p);
}

void links_keep_only(struct links *l, links_keep_f *keep, void *owner)
{
	struct probe *p, *next;

	HASH_ITER (hh, l->probes, p, next)
		if (!keep || !keep(owner, p->host))
			forget(l, p);
}

void link_table_free(struct links *l)
{
	links_keep_only(l, NULL, NULL);
	shares_publish(l, NULL, NULL);
	pk_buf_release(&l->key);
	free(l);
}

static struct probe *find_probe(const struct links *l, const char *host)
{
	struct probe *p;

	HASH_FIND_STR(l->probes, host, p);
	return p;
}

static void apply(struct links *l, const char *host, const Flowproto__Update *u)
{
	struct probe *p = find_probe(l, host);
	struct flow *f;

	if (!p) {
		p = pk_alloc(sizeof(*p));
		p->host = pk_strdup(host);
		p->number = ++l->last_probe;
		HASH_ADD_KEYPTR(hh, l->probes, p->host, strlen(p->host), p);
	}
	if (u->whole)
		clear(l, p);
	if (u->sockets)
		sites_replace(l, p, u->sockets);
	for (size_t i = 0; i < u->n_ended; i++)
		if ((f = flow_find(p, u->ended[i])))
			flow_remove(l, f);
	for (size_t i = 0; i < u->n_flows; i++)
		if (!flow_find(p, u->flows[i]->id))
			flow_add(l, p, u->flows[i]);
	for (size_t i = 0; i < u->n_figures; i++) {
		if (!(f = flow_find(p, u->figures[i]->id)))
			continue;
		flow_set_figures(l, f, u->figures[i]);
		if (u->whole) /* links may have been given these totals before the probe reconnected */
			f->shared = f->total;
	}
}

int links_apply(struct links *l, const char *host, struct pk_bytes update, struct pk_err *err)
{
	struct pk_arena arena = { .limit = UNPACKED_BYTES_MAX };
	const Flowproto__Update *u = wire_unpack(&flowproto__update__descriptor, update, &arena);
	int rc = u ? update_check(l, find_probe(l, host), u, err)
		   : pk_err_set(err, PK_EPROTO, "the message about flows is damaged or too large");

	if (u && rc == 0)
		apply(l, host, u);
	pk_arena_release(&arena);
	return rc;
}

bool links_step(struct links *l, int64_t now_ms, link_change_f *changed, void *owner)
{
	size_t swept = l->flow_count < SWEPT_EACH_STEP ? l->flow_count : SWEPT_EACH_STEP;

	for (size_t i = 0; i < swept; i++) {
		struct flow *f = TAILQ_FIRST(&l->all);

		TAILQ_REMOVE(&l->all, f, all);
		TAILQ_INSERT_TAIL(&l->all, f, all);
		flow_queue(l, f);
	}

	size_t joins = l->queued_count < JOINS_EACH_STEP ? l->queued_count : JOINS_EACH_STEP;

	for (size_t i = 0; i < joins; i++) {
		struct flow *f = TAILQ_FIRST(&l->queued);

		flow_unqueue(l, f);
		if (!flow_join(l, f, now_ms))
			flow_queue(l, f);
	}
	shares_publish(l, changed, owner);
	return l->queued_count > 0 || l->flow_count > SWEPT_EACH_STEP;
}

const struct link *links_first(const struct links *l)
{
	return l->links ? &l->links->link : NULL;
}

const struct link *links_next(const struct link *link)
{
	const struct link_entry *next = PK_CONTAINER(link, const struct link_entry, link)->hh.next;

	return next ? &next->link : NULL;
}

static void each_listener_of(const struct probe *p, link_listener_f *each, void *owner)
{
	for (const struct listener *one = p->listeners; one; one = one->hh.next)
		if (!one->is_closed)
			each(owner, &(struct link_listener){
					    end_of_party(p, &one->party, &one->key.address),
					    one->key.protocol, one->key.port });
}

void links_each_listener(const struct links *l, const char *host, link_listener_f *each,
			 void *owner)
{
	for (const struct probe *p = host ? find_probe(l, host) : l->probes; p;
	     p = host ? NULL : p->hh.next)
		each_listener_of(p, each, owner);
}

static void check_flow(const struct flow *f, size_t *shares)
{
	const struct share *s;
	size_t claims = 0;

	PK_ASSERT(flow_find(f->probe, f->id) == f && f->attendances[0].meeting);
	LIST_FOREACH (s, &f->shares, of_flow) {
		PK_ASSERT(s->flow == f && s->weight > 0 && f->role != FLOW_FORWARDER);
		PK_ASSERT(!s->server || (f->role == FLOW_CLIENT && s->server->role == FLOW_SERVER));
		++*shares;
	}
	LIST_FOREACH (s, &f->claims, of_server) {
		PK_ASSERT(s->server == f);
		claims++;
	}
	PK_ASSERT(claims == f->claim_count);
}

void links_check(const struct links *l)
{
	size_t flows = 0, queued = 0, shares = 0;
	const struct share *s;
	const struct flow *f;

	TAILQ_FOREACH (f, &l->all, all) {
		check_flow(f, &shares);
		flows++;
		queued += f->is_queued;
	}
	PK_ASSERT(flows == l->flow_count && queued == l->queued_count);
	PK_ASSERT(flows > 0 || !l->meetings);
	for (const struct link_entry *e = l->links; e; e = e->hh.next) {
		PK_ASSERT(e->is_changed || !LIST_EMPTY(&e->shares));
		LIST_FOREACH (s, &e->shares, of_link)
			shares--;
	}
	PK_ASSERT(shares == 0);
}
