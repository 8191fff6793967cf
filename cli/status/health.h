/*
 * cli/status/health.h - a cluster's health, judged by what its servers report (srvr, mntr, conf).
 */
#ifndef PK_CLI_HEALTH_H
#define PK_CLI_HEALTH_H

#include <jansson.h>

#include "zkproto/server_spec.h"

#define HEALTH_SERVERS_MAX    64
#define HEALTH_HOST_BYTES     256
#define HEALTH_CONFLICT_BYTES 1400
#define HEALTH_ADDRESS_BYTES  (HEALTH_HOST_BYTES + 8)

struct server_health {
	/* The server to ask. */
	char host[HEALTH_HOST_BYTES];
	uint16_t port; /* 0: a member for which we know no client address; it is not asked */
	bool stranger; /* another server is known to listen there: it is not asked */
	bool found;    /* learned from another server, not named by the user */
	/* The results. */
	bool answers;  /* it takes connections */
	bool serving;  /* and says that it serves */
	char mode[24]; /* "leader", "follower", "observer", "standalone", "read-only"; "" unknown */
	char version[96];
	char error[256];        /* why it does not answer or serve */
	char disk_problem[192]; /* "has a slow disk: ...", or "" */
	char problem[400];      /* what it waits for, or "" */
	json_t *rows; /* its lasting problems (base/problems.h), owned until health_release; or NULL */
	char conflict[HEALTH_CONFLICT_BYTES]; /* "holds another store than ...", or "" */
	uint64_t store_id, digest;            /* 0: it did not say */
	int64_t zxid;
	/* -1: it did not say */
	int64_t lag; /* transactions behind the leader */
	int64_t znodes, ephemerals, watches, connections, sessions, outstanding, data_bytes,
		uptime_ms, fds;
	int64_t id;               /* its number, by its own word or its session's */
	int64_t by_address;       /* 1: it trusts the other servers by their addresses alone */
	int64_t followers_synced; /* of a leader: voters beside it that keep up */
	int64_t voters;           /* in its cluster; 0: it never said */
	int64_t writes_refused;   /* 1, of a leader: too many disks are nearly full */
	int64_t room_bytes;       /* free room on its disk */
	double latency_avg_ms;
};

enum health_verdict {
	HEALTH_OK,       /* all serve */
	HEALTH_DEGRADED, /* it serves, but a server is missing or far behind, or a disk is bad */
	HEALTH_DOWN,     /* it does not serve */
};

#define HEALTH_LAG_MAX 10000 /* a smaller lag, in transactions, is not reported */

struct health {
	struct server_health servers[HEALTH_SERVERS_MAX];
	size_t count;
	struct server_set members; /* owned; empty: of one server, or nobody told */
	bool named;                /* servers that a person named: there may be others */
	int leader;                /* index; -1: none that we see */
	size_t serving;
	enum health_verdict verdict;
	char why[256];                                                   /* one sentence */
	char conflict[HEALTH_CONFLICT_BYTES + 2 * HEALTH_ADDRESS_BYTES]; /* see health_compare */
};

/* Writes "host:port" or "[v6]:port", or only the host if the port is 0. Returns `out`. */
const char *health_address(const struct server_health *s, char out[HEALTH_ADDRESS_BYTES]);
/* Returns the rest of the first line of an answer that begins with `key`; it is empty if there is no such line. */
struct pk_bytes health_value(const char *text, const char *key);
/* These four parse one server's answers. Pass "" for an answer that did not come. */
void health_read_srvr(struct server_health *s, const char *text);
void health_read_mntr(struct server_health *s, const char *text);
void health_read_rows(struct server_health *s, const char *text); /* of srvr */
void health_read_conf(struct health *h, struct server_health *s, const char *text);
/* Derives the server's number from a session id that it gave out, unless the server has reported
 * its number. Call it after the members are known. */
void health_read_session(const struct health *h, struct server_health *s, int64_t session_id);
/* Merges the entries of a server that was named by two addresses. */
void health_merge(struct health *h);
/* Do more than half of the voters say that they serve? Fewer may not know yet that they are alone. */
bool health_sees_majority(const struct health *h);
/* Records that the server claims to serve but grants no session. */
void health_set_alone(struct server_health *s);
/* Fills h->conflict with sentences about servers that refuse each other or serve different trees, and what to do.
 * Returns whether there are such servers. */
bool health_compare(struct health *h);
/* Computes the leader, the lags and the verdict from what the servers reported. */
void health_judge(struct health *h);
/* Parses "a:1,b:2" into the hosts and ports of h->servers. PK_EINVAL: the list is malformed. */
PK_CHECKED int health_parse_servers(struct health *h, const char *text, struct pk_err *err);
void health_release(struct health *h);

#endif
