/*
 * survey/census.h - the list of a cluster's daemons, filled in from what they report. Pure.
 *
 * A census is the document of GET /paddock/v1/daemons; docs/operations/gateway.md describes its members.
 * A daemon is borrowed from its census.
 */
#ifndef PK_SURVEY_CENSUS_H
#define PK_SURVEY_CENSUS_H

#include <jansson.h>

#include "base/bytes.h"

#define CENSUS_DAEMONS_MAX 50000
#define NODE_PORT          7443

json_t *census_new(void); /* returns owned */
/* Returns the daemon of that kind at that address, which is added if it is new. NULL: the address is
 * unusable, or the census is full. */
json_t *census_daemon(json_t *census, const char *kind, const char *host, int64_t port);
uint16_t census_main_port(const json_t *daemon);
/* Adds a sentence to the problems of a daemon, or of the census itself. */
void census_problem(json_t *subject, const char *fmt, ...) PK_PRINTF(2, 3);

/* ---- who exists ---- */

/* Adds the servers in the text of /zookeeper/config. A server without a client port gets `usual_port`; if
 * that is 0, nothing is added and the result is false. */
bool census_add_store(json_t *census, struct pk_bytes config, uint16_t usual_port);
/* Adds a candidate of an election. Candidates must come in the election's order. */
void census_add_candidate(json_t *census, const char *kind, const char *host, uint16_t port);
void census_add_agents(json_t *census, const json_t *slaves);  /* the answer of /slaves */
void census_add_machines(json_t *census, const json_t *trust); /* the document /paddock/trust */

/* ---- what each says ---- */

/* Takes version, role and ports from the store's answer to srvr, conf or envi. Those to srvr and mntr
 * are also kept as they are. */
void census_note_word(json_t *daemon, const char *word, struct pk_bytes answer);
/* Takes them from the JSON of the daemon's own report. A node's report adds its machine's daemons. */
void census_note_report(json_t *census, json_t *daemon, const json_t *report);
/* `node_id` may be empty. Times are seconds since 1970. */
void census_note_certificate(json_t *daemon, const char *node_id, int64_t from_s, int64_t until_s,
			     int64_t now_s);

/* Names each daemon's machine, and gathers all problems. Call it once, at the end. */
void census_conclude(json_t *census);

#endif
