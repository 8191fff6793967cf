/*
 * marathon/definition/entrances.h - the names and ports by which clients reach an app through DNS and the balancer, and
 * who may take one. In a secure cluster, only an admin may take an entrance of another group, or give an app
 * a label that writes HAProxy's configuration.
 *
 * An entrance is a phrase such as "the host name shop.example". Spellings that lead to the same place
 * (case, a port, a path, a last dot) give the same phrase.
 */
#ifndef PK_MARATHON_ENTRANCES_H
#define PK_MARATHON_ENTRANCES_H

#include "admission/gate.h"
#include "marathon/engine.h"

#define ENTRANCES_TASK_PORT_MIN 31000 /* an agent's default range */
#define ENTRANCES_TASK_PORT_MAX 32000

/* Returns owned: entrance -> the exact way in which the workload asks for it. */
json_t *entrances_of(const struct marathon_options *o, const json_t *workload);

/* Adds `delta` to uses[PORT] for each service port among the entrances, also for those of labels. */
void entrances_count_ports(const json_t *entrances, uint32_t *uses, int delta);

/* Returns whether the app `id` may share an entrance or a volume with the app `holder`: they are in one
 * top-level group, and the caller may change both. */
bool entrances_may_share(const struct caller *caller, const char *id, const char *holder);

/* Returns why the gate's caller may not give the app a service port even if it is free, as in "needs the grant", or NULL.
 * The text is static. An app keeps the ports that it has. */
const char *entrances_refuse_port(struct marathon *m, const struct gate *gate, const char *id,
				  long port);

/* Warns of each VIP and service name that the draft newly gives to a second app. Only a secure cluster knows them. */
void entrances_warn_of_rivals(struct marathon *m, const struct deployment *draft,
			      const struct caller *caller, struct faults *f);

/* The next two judge a caller who is not an admin. If they return false, they have replied 403. */

/* Checks the labels and entrances that `to` has and `from` (may be NULL) has not, and adds those
 * entrances to `wanted`: entrance -> id. */
bool entrances_ask(const struct marathon *m, const struct gate *gate, const struct spec *from,
		   const struct spec *to, json_t *wanted, struct rest_reply *reply);
/* Returns whether no app of another group holds an entrance of `wanted`. */
bool entrances_are_free(struct marathon *m, const struct caller *caller, const json_t *wanted,
			struct rest_reply *reply);

#endif
