/*
 * links/links.h - who talks to whom: the flows of all probes, with both ends joined.
 *
 * A probe sees one end of a connection. This core pairs the ends across hosts, namespaces and address
 * translations. The probes make the sums over the last 15 s, so the links of a silent probe stay as
 * they were until links_keep_only drops it. README.md has the rules and the invariants.
 */
#ifndef PK_LINKS_LINKS_H
#define PK_LINKS_LINKS_H

#include "base/err.h"
#include "flowproto/flow.h"

#define LINKS_STEP_MS       100 /* how often to call links_step */
#define LINKS_QUIET_STEP_MS 500

/* The texts are never NULL, and are not always UTF-8. */
struct link_end {
	const char *host;       /* as given to links_apply; "" if no probe has the address */
	const char *container;  /* its id, or "" */
	uint32_t pid;           /* 0 if only the container or the host is known */
	const char *name;       /* of the process, which may have ended; "" without a pid */
	struct flow_ip address; /* all zero for the many clients that a full probe has folded */
};

struct link {
	uint64_t id;              /* never used twice */
	struct link_end from, to; /* the client and the server */
	enum flow_protocol protocol;
	uint16_t port; /* on which the server listens */
	struct flow_ip
		dialled; /* the address that the client used: a VIP, or a published port's host */
	uint16_t dialled_port;
	struct flow_counts window;   /* of the last 15 s, seen from the client */
	struct flow_counts total;    /* since the link appeared; these only grow */
	uint64_t server_retransmits; /* in the window */
	uint32_t rtt_us;             /* the mean in the window; 0 if unknown */
	uint32_t server_rtt_us;
	enum flow_failure failure; /* the cause of the latest failed connect in the window */
};

struct link_listener {
	struct link_end end; /* `address` is the one that it is bound to */
	enum flow_protocol protocol;
	uint16_t port;
};

struct links;

struct links *link_table_new(void); /* returns owned */
void link_table_free(struct links *l);

/*
 * Takes one message Update of flows.proto from the probe of `host`. PK_EPROTO or PK_ELIMIT if the
 * message is bad, and then nothing has changed. The links change at the next step.
 */
PK_CHECKED int links_apply(struct links *l, const char *host, struct pk_bytes update,
			   struct pk_err *err);

typedef bool links_keep_f(void *owner, const char *host);
/* Forgets each probe for which `keep` returns false. */
void links_keep_only(struct links *l, links_keep_f *keep, void *owner);

/* Joins what has changed, with a bounded amount of work, and calls `changed` for each link that has
 * appeared, changed or gone. `now_ms` is monotonic. Returns whether work is left; if not, the next step may
 * wait for LINKS_QUIET_STEP_MS or for the next message. */
typedef void link_change_f(void *owner, const struct link *link, bool is_gone);
bool links_step(struct links *l, int64_t now_ms, link_change_f *changed, void *owner);

/* These walk over all links, oldest first. A link stays valid and unchanged until the next step. */
const struct link *links_first(const struct links *l);
const struct link *links_next(const struct link *link);

/* Calls `each` for every socket that listens on `host`, or on any host if that is NULL. */
typedef void link_listener_f(void *owner, const struct link_listener *listener);
void links_each_listener(const struct links *l, const char *host, link_listener_f *each,
			 void *owner);

/* Asserts the invariants of README.md. */
void links_check(const struct links *l);

#endif
