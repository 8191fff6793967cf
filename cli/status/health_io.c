#include "cli/status/health_io.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "cli/status/peek_io.h"

enum { WORD_SRVR, WORD_MNTR, WORD_CONF, WORD_ENVI, WORDS };
static const char *const words[WORDS] = { "srvr", "mntr", "conf", "envi" };

static void read_answers(struct health *h, struct server_health *s, struct ask *a)
{
	s->answers = a[WORD_SRVR].connected;
	s->serving = false;
	s->mode[0] = s->version[0] = s->error[0] = '\0';
	s->zxid = 0;
	s->znodes = s->connections = s->outstanding = -1;
	if (a[WORD_SRVR].answer.len > 0)
		health_read_srvr(s, pk_buf_str(&a[WORD_SRVR].answer));
	else
		snprintf(s->error, sizeof(s->error), "%s", a[WORD_SRVR].error);
	health_read_mntr(s, pk_buf_str(&a[WORD_MNTR].answer));
	health_read_envi(s, pk_buf_str(&a[WORD_ENVI].answer));
	health_read_conf(h, s, pk_buf_str(&a[WORD_CONF].answer));
}

static void ask_from(struct health *h, size_t from, struct net_loop *l, struct net_tls *tls,
		     int64_t timeout_ms)
{
	size_t count = h->count - from;
	struct ask *asks = pk_alloc(WORDS * (count + 1) * sizeof(*asks));

	for (size_t i = 0; i < WORDS * count; i++) {
		const struct server_health *s = &h->servers[from + i / WORDS];

		asks[i] = (struct ask){ .host = s->host,
					.port = s->port,
					.word = words[i % WORDS],
					.tls = tls,
					.done = s->stranger };
		if (s->stranger)
			snprintf(asks[i].error, sizeof(asks[i].error),
				 "it does not run; somebody else's server has its port");
	}
	ask_all(l, asks, WORDS * count, timeout_ms);
	for (size_t i = 0; i < count; i++)
		read_answers(h, &h->servers[from + i], &asks[WORDS * i]);
	for (size_t i = 0; i < WORDS * count; i++)
		pk_buf_release(&asks[i].answer);
	free(asks);
}

void health_ask(struct health *h, struct net_loop *l, struct net_tls *tls, int64_t timeout_ms)
{
	ask_from(h, 0, l, tls, timeout_ms);
	health_judge(h);
}

/* ---- who else there is ---- */

/* Do two names lead to the same machine? */
static bool same_host(const char *a, const char *b)
{
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *as = NULL, *bs = NULL;
	bool same = strcasecmp(a, b) == 0;

	if (!same && getaddrinfo(a, NULL, &hints, &as) == 0 &&
	    getaddrinfo(b, NULL, &hints, &bs) == 0) {
		for (const struct addrinfo *x = as; x != NULL; x = x->ai_next) {
			for (const struct addrinfo *y = bs; y != NULL; y = y->ai_next)
				same = same || (x->ai_addrlen == y->ai_addrlen &&
						memcmp(x->ai_addr, y->ai_addr, x->ai_addrlen) == 0);
		}
	}
	if (as != NULL)
		freeaddrinfo(as);
	if (bs != NULL)
		freeaddrinfo(bs);
	return same;
}

static bool is_known(const struct health *h, int64_t number, const char *host, uint16_t port)
{
	for (size_t i = 0; i < h->count; i++) {
		const struct server_health *s = &h->servers[i];

		if (s->id >= 0 ? s->id == number : s->port == port && same_host(s->host, host))
			return true;
	}
	return false;
}

/* Somebody else is known to be there: then that is not this member's address. */
static bool is_taken(const struct health *h, const char *host, uint16_t port)
{
	for (size_t i = 0; i < h->count; i++) {
		if (h->servers[i].port == port && same_host(h->servers[i].host, host))
			return true;
	}
	return false;
}

static void add_member(struct health *h, const struct server_spec *m, uint16_t usual_port)
{
	bool any = !m->has_client || strcmp(m->client_host, "0.0.0.0") == 0 ||
		   strchr(m->client_host, ':') != NULL;
	const char *host = any ? m->addrs[0].host : m->client_host;
	uint16_t port = m->has_client ? m->client_port : usual_port;
	struct server_health *s = &h->servers[h->count];

	if (is_known(h, server_number(m->id), host, port))
		return;
	if (is_taken(h, host, port) || h->count == HEALTH_SERVERS_MAX) {
		h->unplaced++;
		return;
	}
	*s = (struct server_health){ .port = port, .found = true, .id = -1 };
	snprintf(s->host, sizeof(s->host), "%s", host);
	h->count++;
}

/* One question to this server alone, in a session. */
static bool peek_at(const struct server_health *s, struct net_loop *l, struct net_tls *tls,
		    const char *path, int64_t timeout_ms, struct pk_buf *out,
		    struct peek_seen *seen)
{
	struct pk_buf where = PK_BUF_INIT;

	pk_buf_printf(&where, strchr(s->host, ':') != NULL ? "[%s]:%u" : "%s:%u", s->host, s->port);
	bool good = peek(l, tls, pk_buf_str(&where), path, timeout_ms, out, seen);
	pk_buf_release(&where);
	return good;
}

static bool is_in_group(const struct server_health *s)
{
	return s->serving && strcmp(s->mode, "standalone") != 0;
}

/* A server answers `conf` only if its whitelist has it. Otherwise the node /zookeeper/config says who
 * the members are, and the session which of them this one is. */
static void ask_in_session(struct health *h, struct server_health *s, struct net_loop *l,
			   struct net_tls *tls, int64_t timeout_ms)
{
	struct pk_buf text = PK_BUF_INIT;
	struct peek_seen seen;

	if (peek_at(s, l, tls, "/zookeeper/config", timeout_ms, &text, &seen) &&
	    h->members.count == 0)
		pk_ignore(server_set_parse(&h->members, pk_buf_bytes(&text), NULL),
			  "then nobody told");
	health_read_session(h, s, seen.session_id);
	if (!seen.answered)
		health_set_alone(s);
	pk_buf_release(&text);
}

static void identify(struct health *h, struct net_loop *l, struct net_tls *tls, int64_t timeout_ms)
{
	for (size_t i = 0; i < h->count; i++) {
		struct server_health *s = &h->servers[i];

		if (s->id < 0 && is_in_group(s))
			ask_in_session(h, s, l, tls, timeout_ms);
	}
	health_merge(h);
}

void health_ask_others(struct health *h, struct net_loop *l, struct net_tls *tls,
		       int64_t timeout_ms)
{
	identify(h, l, tls, timeout_ms);
	size_t named = h->count;
	for (size_t i = 0; i < h->members.count; i++)
		add_member(h, &h->members.all[i], h->servers[0].port);
	if (h->count > named)
		ask_from(h, named, l, tls, timeout_ms);
	health_judge(h);
}

void health_ask_alone(struct health *h, struct net_loop *l, struct net_tls *tls, int64_t timeout_ms)
{
	bool changed = false;

	if (health_sees_majority(h))
		return;
	for (size_t i = 0; i < h->count; i++) {
		struct server_health *s = &h->servers[i];
		struct peek_seen seen;

		if (!is_in_group(s))
			continue;
		pk_ignore(peek_at(s, l, tls, NULL, timeout_ms, NULL, &seen), "seen says it");
		if (!seen.answered)
			health_set_alone(s);
		changed = changed || !seen.answered;
	}
	if (changed)
		health_judge(h);
}
