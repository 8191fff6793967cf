/* flows/tracker_impl.h - the state that tracker.c and settle.c share. */
#ifndef PK_FLOWS_TRACKER_IMPL_H
#define PK_FLOWS_TRACKER_IMPL_H

#include <sys/queue.h>

#include "flows/places.h"
#include "flows/sums.h"
#include "flows/tracker.h"
#include "flows/translations.h"

struct connection_key {
	uint64_t cookie;
	/* A UDP socket has one conversation with each peer. Without BPF, and for TCP, these are 0. */
	struct flow_ip peer;
	uint64_t peer_port;
};

struct connection {
	struct connection_key key;
	struct socket_sample latest; /* with the side and the addresses of earlier samples */
	uint64_t sent, received;     /* as far as they were added to the flow */
	uint32_t retransmits;
	struct flow_owner *owner; /* NULL until it is known */
	struct sum *flow;         /* NULL until it is settled, and if it is not reported */
	int64_t began_ms, active_ms;
	uint64_t began_in, seen_in; /* numbers of the latest surveys that had begun by then */
	uint8_t misses;             /* dumps in a row that lacked it */
	bool is_indexed; /* it is in the table by key; a closed one leaves that at once */
	bool is_pending; /* it is in the queue of those that are not settled */
	bool has_opened; /* its handshake was completed */
	bool is_counted; /* its flow counts it as open */
	bool is_hanging; /* its flow counts it as a timeout */
	bool is_reply;   /* it is the second half of a conversation that a translation has split */
	bool is_wanted;  /* the next survey shall look for its process */
	bool was_searched; /* a survey has looked for its process */
	UT_hash_handle hh;
	TAILQ_ENTRY(connection) pending;
};

/* A socket that was closed, and that a late dump or event must not bring back. */
struct tombstone {
	uint64_t cookie;
	uint64_t until_survey;
	UT_hash_handle hh;
};

struct tracker {
	struct tracker_config config;
	int64_t now_ms;
	struct flow_owners *owners;
	struct places places;
	struct translations *translations;
	struct sums *sums;
	struct connection *connections;
	TAILQ_HEAD(, connection) pending;
	size_t connection_count; /* indexed, pending or both */
	struct tombstone *tombstones;
	uint64_t surveys_begun, surveys_done;
	bool needs_survey;
	uint64_t lost;
};

static inline bool connection_has_ended(const struct connection *c)
{
	return c->latest.state == SOCKET_CLOSED || c->latest.state == SOCKET_FAILED;
}

/* Returns true if a socket of that user without a known process may lie outside the probe's PID namespace. */
static inline bool tracker_suspects_stranger(const struct tracker *t, uint32_t uid)
{
	return !t->config.sees_all_processes && (t->config.sees_all_users || uid == t->config.uid);
}

/* Finds the side, the owner and the flow of a pending connection. Returns false if that has to wait. */
bool connection_settle(struct tracker *t, struct connection *c);
/* Brings the flow of a settled connection up to date with the latest sample. */
void connection_account(struct connection *c);
/* Keeps the translations of a UDP conversation from expiring. */
void connection_keep_translations(struct tracker *t, const struct connection *c);

#endif
