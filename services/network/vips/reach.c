#include "vips/reach.h"

#include <stdlib.h>

struct backend {
	struct endpoint at;
	int64_t next_probe_ms;
	unsigned pings_missed;
	bool is_suspect, is_connecting, has_answered, is_out;
};

static size_t count_of(const struct pk_buf *backends)
{
	return backends->len / sizeof(struct backend);
}

static struct backend *find(const struct reach *r, struct endpoint at)
{
	if (r->backends.len == 0)
		return NULL;
	return bsearch(&at, r->backends.data, count_of(&r->backends), sizeof(struct backend),
		       endpoint_compare);
}

void reach_follow(struct reach *r, const struct plan *p)
{
	struct pk_buf listed = PK_BUF_INIT, next = PK_BUF_INIT;

	for (const struct plan_vip *v = p->vips; v < p->vips + p->vip_count; v++) {
		size_t count = v->backend_count + v->unreachable_count;

		for (size_t k = 0; count > 1 && k < count; k++)
			pk_buf_add(&listed, &v->backends[k].at, sizeof(struct endpoint));
	}
	endpoints_sort(&listed);
	const struct endpoint *all = (const void *)listed.data;

	for (size_t k = 0; k < listed.len / sizeof(*all); k++) {
		const struct backend *known = find(r, all[k]), fresh = { .at = all[k] };

		if (k == 0 || endpoint_compare(&all[k - 1], &all[k]) != 0)
			pk_buf_add(&next, known != NULL ? known : &fresh, sizeof(fresh));
	}
	pk_buf_release(&listed);
	pk_buf_release(&r->backends);
	r->backends = next;
}

void reach_suspect(struct reach *r, struct endpoint at)
{
	struct backend *b = find(r, at);

	if (b != NULL)
		b->is_suspect = true;
	if (at.protocol != PROTOCOL_ALL)
		reach_suspect(r, endpoint_whole(at));
}

static bool begin_probe(struct backend *b, int64_t now_ms)
{
	bool is_udp = b->at.protocol == IPPROTO_UDP;

	if (now_ms < b->next_probe_ms || b->is_connecting ||
	    !(is_udp || b->is_suspect || b->is_out))
		return false;
	b->next_probe_ms = now_ms + REACH_PAUSE_MS;
	b->is_connecting = b->at.protocol == IPPROTO_TCP;
	/* An address that has never answered may be behind a firewall that drops pings, unless it is on the overlay. */
	if (((is_udp && b->has_answered) || b->at.protocol == PROTOCOL_ALL) &&
	    b->pings_missed++ >= REACH_PINGS_MISSED)
		b->is_out = true;
	return true;
}

size_t reach_begin_probes(struct reach *r, int64_t now_ms, struct endpoint *due, size_t most)
{
	struct backend *all = (void *)r->backends.data;
	size_t count = count_of(&r->backends), found = 0;

	for (size_t k = 0; k < count && found < most; k++) {
		struct backend *b = &all[r->cursor++ % count];

		if (begin_probe(b, now_ms))
			due[found++] = b->at;
	}
	return found;
}

void reach_result(struct reach *r, struct endpoint at, bool answered)
{
	struct backend *b = find(r, at);

	if (b != NULL)
		*b = (struct backend){ .at = at,
				       .next_probe_ms = b->next_probe_ms,
				       .has_answered = answered,
				       .is_out = !answered };
}

bool reach_conclude(struct reach *r)
{
	const struct backend *all = (const void *)r->backends.data;
	struct pk_buf before = r->unreachable;
	bool has_changed = false;

	r->unreachable = PK_BUF_INIT;
	for (size_t k = 0; k < count_of(&r->backends); k++) {
		if (all[k].is_out)
			pk_buf_add(&r->unreachable, &all[k].at, sizeof(all[k].at));
		has_changed |= all[k].is_out != endpoints_have(&before, all[k].at);
	}
	pk_buf_release(&before);
	return has_changed;
}

void reach_release(struct reach *r)
{
	pk_buf_release(&r->backends);
	pk_buf_release(&r->unreachable);
}
