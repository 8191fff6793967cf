/*
 * marathon/relocation/relocation.h - moving the persistent volumes of an instance to another agent.
 *
 *     reserving ─► copying ─► stopping ─► finishing ─► starting ─► done
 *                     ▲                      │
 *                     └─ an agent is lost ───┘          any state before `starting` ─► failed
 *
 * The copy belongs to a new instance, whose UUID is the move's id. That instance exists only once the last pass is
 * verified, and its record is the commit point: before it the original is the only volume that a task can get, and
 * after it the copy. The reservation without an instance is kept until the move has ended, and then released by S6.
 *
 * Passes are not stored. A new leader repeats the pass of the stored state.
 */
#ifndef PK_MARATHON_RELOCATION_H
#define PK_MARATHON_RELOCATION_H

#include "marathon/launch.h"

#define RELOCATIONS_RUNNING_MAX 100
#define RELOCATIONS_ENDED_MAX   200 /* older ones are forgotten */

/* Stored by name. */
enum relocation_state {
	RELOCATION_RESERVING,
	RELOCATION_COPYING,
	RELOCATION_STOPPING,
	RELOCATION_FINISHING,
	RELOCATION_STARTING,
	RELOCATION_DONE,
	RELOCATION_FAILED,
};

/* One pass over all volumes of the instance, one volume after the other: see pass.c. */
struct relocation_pass {
	enum { PASS_FIND_SOURCE, PASS_FIND_TARGET, PASS_TICKET, PASS_PULL } step;
	size_t volume;
	json_t *facts;  /* {source, target, ticket}, as the steps have found them */
	char *awaited;  /* the key of the request under way, or NULL */
	int64_t ask_at; /* no request is made before this time */
	int64_t began_at, bytes;
};

struct relocation {
	TAILQ_ENTRY(relocation) next;
	enum relocation_state state;
	/* {move, source, sourceRole, role, configuredAt, place, incarnation, wasRunning, stops}. `move` is what the
	 * API shows, `source` the UUID of the original's instance, and `place` the target once it is chosen. */
	json_t *record, *move;

	int64_t state_at;   /* when this leader first saw the state; 0: not yet */
	int64_t trouble_at; /* when the move last stopped making progress; 0: it makes progress */
	struct demand demand;
	int64_t reserved_at;
	struct relocation_pass pass;
	int64_t last_pass_ms, requests;
};

/* ---- for the engine ---- */

/* Advances all moves. Services must be settled before and after. Returns when to call it again. */
int64_t relocations_step(struct marathon *m);
void relocations_release(struct marathon *m);
/* Returns whether a move keeps the demand from launching on the idle instance's volumes. */
bool relocations_block(struct marathon *m, const struct instance *i, const struct demand *d);
/* Returns whether a move still needs the reservation with this label. */
bool relocations_spare(const struct marathon *m, const char *holder);
/* target.c. Reserves room for the moves that have none, and notices where their new volumes are offered. */
void relocations_use_offers(struct marathon *m, struct bid *bids, size_t count);
/* pass.c. Takes the answer of the master or an agent, as marathon_agent_answer. Returns whether a move awaited it. */
bool relocations_take_answer(struct marathon *m, const char *key, unsigned status,
			     const json_t *answer, const char *error);
/* These two follow the records, for recover.c. */
bool relocation_read_record(struct marathon *m, const json_t *record);
void relocation_drop_record(struct marathon *m, const char *id);

/* ---- for the API ---- */

extern const struct schema_field relocation_fields[]; /* of a request for a move */

/* Returns why the instance's volumes cannot move now, or NULL. */
const char *relocation_obstacle(const struct instance *i);
/* Begins a move of an instance that has no obstacle. `to` is an agent's id, name or host, or NULL for any. */
struct relocation *relocation_begin(struct marathon *m, const struct instance *i, const char *to);
/* Ends a running move, and with it the reservation that has no instance. It is done if it has been committed. */
void relocation_end(struct marathon *m, struct relocation *r, const char *fmt, ...) PK_PRINTF(3, 4);
struct relocation *relocation_find(const struct marathon *m, const char *id);
bool relocation_names_place(const char *word, const json_t *place);

/* ---- between the files of this folder ---- */

#define RELOCATIONS_EACH_RUNNING(r, m)                                                             \
	for (struct relocation *r = relocation_running(TAILQ_FIRST(&(m)->relocations));            \
	     (r) != NULL; (r) = relocation_running(TAILQ_NEXT(r, next)))
struct relocation *relocation_running(
	struct relocation *r); /* returns the first running move from `r` on */

/* Returns the instance of the original if the move can go on. Otherwise it ends the move, and returns NULL. */
struct instance *relocation_source(struct marathon *m, struct relocation *r);
/* Returns a stand-in for the copy's instance, which is good only for its names. */
struct instance relocation_draft(const char *id, const struct instance *source);
void relocation_enter(struct marathon *m, struct relocation *r, enum relocation_state state);
void relocation_set_target(struct marathon *m, struct relocation *r, json_t *place);
void relocation_say(struct relocation *r,
		    const char *text); /* sets the message that the API shows */
void relocation_await_room(struct marathon *m, struct relocation *r);
/* Makes the next request of the pass, if it is due. */
void relocation_pass_step(struct marathon *m, struct relocation *r, const struct instance *source);
void relocation_pass_reset(struct relocation *r);
/* The outcomes of a pass. After trouble the pass goes on, unless that function changes the state. */
void relocation_pass_done(struct marathon *m, struct relocation *r, int64_t took_ms);
void relocation_trouble(struct marathon *m, struct relocation *r, bool lasting, const char *text);

#endif
