/*
 * cause/history.h - which links were broken when, and what changed just before. A core.
 *
 *     a connect fails ─► suspect ─► it fails again ─► open incident ─► the failures stop ─► ended incident
 *                           └─► a connect succeeds: forgotten
 *
 * The shell tells the history what it sees, and calls history_tick about once a second. Times are milliseconds since
 * 1970. Incidents and changes are JSON values in the form in which journal.h stores them.
 */
#ifndef PK_CAUSE_HISTORY_H
#define PK_CAUSE_HISTORY_H

#include "api/value.h"

#define HISTORY_KEPT_MS (30 * INT64_C(86400000))
#define HISTORY_OPEN_MAX                                                                           \
	500 /* suspects and open incidents; further broken links are only counted */
#define HISTORY_ENDED_MAX   1000 /* beyond these limits the oldest go */
#define HISTORY_CHANGES_MAX 2000
#define HISTORY_MINOR_MAX   256
#define HISTORY_BEFORE_MS   300000 /* how long before a break a change may have to do with it */

/* One end of a link, or the subject of a change. All texts are borrowed. */
struct party {
	const char *id; /* of a node; NULL for an address that belongs to none */
	const char *label;
	const char *view; /* in which the node appears; NULL without an id */
};

struct change {
	int64_t time_ms;
	/*
	 * "version", "scale", "created", "removed", "oom" and "silent" are kept for `kept_ms`.
	 * "started" and "stopped" are minor: they are kept only as part of an incident.
	 */
	const char *kind;
	struct party party;
	const char *from, *to;  /* versions, or numbers of instances; may be NULL */
	const char *deployment; /* the scheduler's id; may be NULL */
};

/* The connects of one link since the last tick. Several sightings may name the same link. */
struct sighting {
	struct party from, to;
	const char *to_host;  /* the id of the server's host, or NULL */
	const char *protocol; /* "tcp" */
	uint16_t port;
	const char *via; /* the balancer or VIP that the caller dialled, or NULL */
	uint64_t failed, succeeded;
	const char
		*failure; /* "refused", "timeout" or "unreachable"; needed if `failed` is not 0 */
};

/* Returns an owned array of the ports on which the party listens, in rising order; NULL if none is known. */
typedef json_t *history_listens_f(void *owner, const char *party_id, const char *protocol);

struct history { /* the members are read by answers.c and journal.c, and changed only here and by journal_load */
	json_t *open; /* object: the link's key -> suspect or incident; only an incident has an "id" */
	json_t *ended;   /* array of incidents, in the order of their ends */
	json_t *changes; /* array, in the order of arrival */
	json_t *minor;   /* the same */
	json_t *pairs; /* object: the two parties of an open link -> the time of their last success */
	json_t *unsaved; /* array of {"incident": ...} and {"change": ...} that the journal lacks */
	int64_t started_ms;
	int64_t kept_ms; /* for ended incidents and changes: HISTORY_KEPT_MS, unless the owner sets it */
	uint64_t opened, overlooked; /* incidents; failing links for which there was no room */
};

void history_init(struct history *h, int64_t now_ms);
void history_release(struct history *h);
void history_check(const struct history *h);

/* Adds a change, unless the history has it already. A repeated change may bring the id of its deployment. */
void history_add_change(struct history *h, const struct change *c);
/* Returns whether successful connects matter at present. If not, only failures need to be told. */
bool history_is_watching(const struct history *h);
void history_see(struct history *h, const struct sighting *s, int64_t now_ms);
/* Opens and ends incidents, and looks for their causes. Returns whether one has opened or ended. */
bool history_tick(struct history *h, int64_t now_ms, history_listens_f *listens, void *owner);
/* Queues the open incidents for the journal, since their counts have grown. */
void history_save_open(struct history *h);

char *incident_key(const json_t *incident); /* returns owned: its key in `open` */

#endif
