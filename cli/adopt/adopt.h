/*
 * cli/adopt/adopt.h - the report of `paddock adopt`. These functions are pure; cli/adopt/adopt_io.h reads the cluster.
 *
 * The report is a JSON object, which --json prints. Its members:
 *
 *     zk            {servers, path, has_login} of the URL
 *     store         the servers of that URL: [{address, program, version, mode, znodes}]
 *     new_store     {hosts, servers, stage, denied}: Paddock's store, if one is known; `stage` is that of zkproto/move.h,
 *                   and `denied` is set if the store does not tell it to this machine
 *     masters       [{address, hostname, leads, program, version, quorum, store, takeover}], in the order of the election
 *     agents        [{id, address, hostname, state, program, version, tasks, volumes}]
 *     frameworks    [{id, name, state, roles, principal, user, checkpoint, tasks}]
 *     schedulers    the stored state of old schedulers:
 *                   [{kind, path, url, framework_id, storage_version, counts, candidates, problems, state, new_path}];
 *                   `state` is running, stopped, imported, obsolete or unknown; `new_path` is an unused path for the
 *                   scheduler that imports a Marathon
 *     new_path      an unused path for a scheduler that imports only jobs
 *     new_schedulers  the leaders of Paddock's schedulers: [{kind, address, framework_id, imports}]
 *     tasks         the number of tasks in each state
 *     volumes       the persistent volumes: [{id, role, agent_id, hostname, size_mb}]
 *     refused, different, unread       [{text, where}]; `where` names the daemons or frameworks concerned
 *     steps         [{name, state, summary, actions: [{text, commands}]}]; `state` is done, begun, open or unknown
 *
 * `program` is "paddock", "mesos" or "zookeeper", and is absent if the server did not tell. `agents`, `frameworks`,
 * `tasks` and `volumes` are absent if the leading master did not list them.
 */
#ifndef PK_CLI_ADOPT_H
#define PK_CLI_ADOPT_H

#include "cli/doc.h"

#define ADOPT_PADDOCK "paddock"

/* The names of the three lists of remarks. */
#define ADOPT_REFUSED   "refused"
#define ADOPT_DIFFERENT "different"
#define ADOPT_UNREAD    "unread"

/* Returns an owned, empty report. */
json_t *adopt_new(const char *servers, const char *path, bool has_login);
/* Adds a sentence to a list of remarks. Equal sentences become one remark. `where` may be NULL. */
void adopt_remark(json_t *report, const char *list, const char *where, const char *fmt, ...)
	PK_PRINTF(4, 5);
/* Returns how many of the servers run that program. A `program` of NULL counts those that did not tell. */
size_t adopt_count(const json_t *servers, const char *program);

/* Adds the answer of the leader's /slaves, and then that of its /frameworks. */
void adopt_add_agents(json_t *report, const json_t *answer);
void adopt_add_frameworks(json_t *report, const json_t *answer);
/* Adds the answer of /version to an element of `masters` or `agents`. Returns false if it is no such answer. */
bool adopt_add_version(json_t *daemon, const json_t *answer);
/*
 * Adds the flags of a Mesos daemon to `table`, an object that maps each NAME=VALUE to the addresses that have it. Lists
 * are split into their items, and flags that Mesos shows without their being set are left out.
 */
void adopt_add_flags(json_t *report, json_t *table, const json_t *daemon, const json_t *flags);
/* Adds what paddock-master or paddock-agent, the `program`, has printed about one line of such a table. */
void adopt_add_verdict(json_t *report, const char *program, const char *line, const json_t *where,
		       const char *verdict);

/* Adds the remarks that need the whole snapshot, and the steps. Add nothing afterwards. */
void adopt_finish(json_t *report);

/* ---- adopt_steps.c ---- */

json_t *adopt_steps(const json_t *report); /* returns the owned `steps` */

/* ---- adopt_text.c ---- */

#define ADOPT_ROWS_MAX 10

/* Appends "apps 2, pods 1" to an empty buffer, for an object of numbers. */
void adopt_format_counts(json_t *counts, struct pk_buf *out);
/* Appends a finished report for people. Unless `all` is set, each list is cut after ADOPT_ROWS_MAX items. */
void adopt_format(const json_t *report, bool all, struct pk_buf *out);

#endif
