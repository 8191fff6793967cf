/*
 * cli/apps/app_io.h - what the commands under `paddock app` share. The API is Marathon's /v2.
 */
#ifndef PK_CLI_APP_IO_H
#define PK_CLI_APP_IO_H

#include "cli/apps/app_wait_io.h"

#define APP_QUEUE "/v2/queue"

/* Returns the owned request target: "/v2/apps/shop/web" for "apps" and "/shop/web", followed by
 * `rest`, which is already encoded. */
char *app_target(const char *kind, const char *id, const char *rest);
/* Sends the request for that target to the scheduler; q.target is its `rest`. *answer is owned, also after a refusal. */
PK_CHECKED int app_ask(struct remote *r, const char *kind, const char *id, struct request q,
		       json_t **answer);
/* Does the same for a GET. */
PK_CHECKED int app_read(struct remote *r, const char *kind, const char *id, const char *rest,
			json_t **answer);
/* Returns owned: the scheduler's answer to a GET that the command can do without. After a failure that is the refusal
 * or NULL, and r->err stays as it was. */
json_t *app_peek(struct remote *r, const char *fmt, ...) PK_PRINTF(2, 3);
/* GET /v2/apps/ID with `rest`. *answer is owned, also after a refusal. */
PK_CHECKED int app_get(struct remote *r, const char *id, const char *rest, json_t **answer);
/* These two send a change and follow its deployment. `done` ends the line of a success: "is deployed". */
PK_CHECKED int app_restart(struct remote *r, const char *id);
PK_CHECKED int app_deploy(struct remote *r, json_t *definition, const char *done);
/* Waits as app_wait does, unless --no-wait is given, and prints the result. */
PK_CHECKED int app_follow(struct remote *r, const struct app_wait *w, const char *subject,
			  const char *done);
/* Fails, because the scheduler has refused a change of `subject` during a deployment. */
PK_CHECKED int app_refuse_busy(struct remote *r, const char *subject);
/* Appends why an entry of the queue has instances without a place; nothing if it has none. */
void app_explain_wait(const json_t *entry, struct pk_buf *out);

/* app_history_io.c. Returns the group of the first argument to the version of the second, or else to its previous release. */
PK_CHECKED int app_roll_back_group(struct remote *r);
/* app_search_io.c. Searches the output of all instances that the agents still have, and prints the lines in the order of
 * their times. Returns CLI_FAILED after the other lines if an agent could not be searched. */
PK_CHECKED int app_search(struct remote *r);

/* ---- app_members_io.c ---- */

/* Prints the table of the app's instances. Members are sorted by number, and a number without a task has a row too. */
void app_print_instances(struct remote *r, const json_t *app);
/* Prints the members' names, the fixed ports, the readiness command, stopBudget and beforeRemoval, if it has them. */
void app_print_member_fields(const json_t *app);

/* ---- app_volumes_io.c ---- */

/* Returns 1 if /v2/info lists the feature, 0 if not, or a negative code. A scheduler ignores the parameters of a
 * feature that it lacks. */
PK_CHECKED int app_scheduler_has(struct remote *r, const char *feature);
/* Fails with the sentence `refusal` if the scheduler lacks the feature. */
PK_CHECKED int app_require(struct remote *r, const char *feature, const char *refusal);
/* Fails if an app or a pod at or below one of the ids (an array of strings) has persistent volumes. It is for a
 * scheduler without the feature "keep_volumes". */
PK_CHECKED int app_refuse_loss(struct remote *r, const json_t *ids);
/* Names the volumes that a change with ?keepVolumes=true has kept. */
void app_note_kept(const json_t *answer);
/* Returns whether a removed app with this id has left volumes. It leaves r->err alone. */
bool app_has_kept(struct remote *r, const char *id);

#endif
