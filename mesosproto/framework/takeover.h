/*
 * framework/takeover.h - what a scheduler needs to take over the framework of another scheduler. A core.
 *
 * A scheduler normally kills a task that it does not know, and releases such a reservation. After an import that
 * could destroy what the old scheduler's state failed to mention. So such a stray is only listed, until a person
 * confirms it by its name. The strays are found anew by each leader; the confirmations are stored.
 *
 * An import document has the member `framework`, which is what the master says about the old id:
 *
 *     state                       "connected", "disconnected", "removed" or "unknown"
 *     name, principal, user, roles
 *     tasks                       [{id, state, agentId, agent}], where `agent` is "host:port"
 */
#ifndef PK_FRAMEWORK_TAKEOVER_H
#define PK_FRAMEWORK_TAKEOVER_H

#include "api/rest.h"
#include "framework/calls.h"

#define TAKEOVER_RECORD     "m:import"
/* The format of that record. Schedulers from before the import refuse it, for they would kill the imported tasks. */
#define TAKEOVER_FORMAT     3
#define TAKEOVER_STRAYS_MAX 10000 /* more are spared too, but not listed */

/*
 * The members of `record`:
 *
 *     imports    source -> {frameworkId, previousFrameworkId, importedAt}, for each import that is complete
 *     pending    what a new leader must undo; it is present while an import's records are being written
 *     since      when a framework was taken over; without it nothing is spared
 *     released   a set of the names that need no confirmation
 */
struct takeover {
	json_t *record;
	json_t *strays; /* name -> {id, kind, agentId, volumes, since} */
};

void takeover_init(struct takeover *t);
void takeover_release(struct takeover *t);
/* Replaces the record by a stored one. NULL means that the stored record was removed. */
void takeover_recover(struct takeover *t, json_t *record);
bool takeover_guards(const struct takeover *t);
/* Notes that an import is complete. `previous_id` is the framework that the scheduler has left, or NULL. */
void takeover_complete(struct takeover *t, const json_t *document, bool takes_id,
		       const char *previous_id, int64_t now_ms);

/* ---- strays ---- */

void takeover_allow(struct takeover *t, const char *name); /* the name needs no confirmation */
bool takeover_is_allowed(const struct takeover *t, const char *name);
/* Lists a stray. `kind` is "task" or "reservation"; the agent and the volume may be NULL. Returns true if it is new. */
bool takeover_list(struct takeover *t, const char *kind, const char *name, const char *agent_id,
		   const char *volume, int64_t now_ms);
bool takeover_unlist(struct takeover *t, const char *name); /* returns whether it was listed */
json_t *takeover_view(const struct takeover *t);            /* returns owned: {imports, unknown} */
/*
 * Serves a confirmation, whose body is {"ids": [...]}: allows those strays, and kills the tasks among them. Returns
 * true if the record must be stored. If one of the ids is not listed, it replies 422 and changes nothing.
 */
bool takeover_confirm(struct takeover *t, const json_t *body, const struct calls *calls,
		      struct rest_reply *reply);
/* Adds a verdict to the open array if there are strays. */
void takeover_write_verdict(const struct takeover *t, const char *framework_id, struct pk_json *j);

/* ---- the report ---- */

struct takeover_report { /* owns its members */
	json_t *problems, *notes, *counts;
};

/* Begins with the document's own problems and notes. */
struct takeover_report takeover_report_begin(const json_t *document);
void takeover_problem(struct takeover_report *r, const char *fmt, ...) PK_PRINTF(2, 3);
void takeover_note(struct takeover_report *r, const char *fmt, ...) PK_PRINTF(2, 3);
/* Adds each fault as a problem and each warning as a note, and releases `f`. */
void takeover_add_faults(struct takeover_report *r, const char *subject, struct faults *f);
bool takeover_is_refused(const struct takeover_report *r);
/* Adds a problem for each reason why a scheduler with these settings could not take the old framework's id. */
void takeover_check_framework(struct takeover_report *r, const json_t *document,
			      const struct calls_framework *own, bool is_secure);
/* Replies with the report, 422 if it has problems, and releases it. `outcome` is "checked" or "imported". */
void takeover_reply(const struct takeover *t, const json_t *document, struct takeover_report *r,
		    const char *outcome, struct rest_reply *reply);
void takeover_report_release(struct takeover_report *r);
/* If this framework has been imported from this source already, it replies so and returns true. */
bool takeover_replies_done(const struct takeover *t, const json_t *document,
			   struct rest_reply *reply);

#endif
