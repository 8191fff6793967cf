/*
 * master/apache_registry.h - a copy of everything that an Apache Mesos leader stores. A core.
 *
 * The copy holds agents with their marks, maintenance, quotas and weights. Mesos stores neither
 * frameworks nor tasks; those register again by themselves. succession.h applies a copy. The arenas
 * that are passed in must have no limit of their own.
 */
#ifndef PK_MASTER_APACHE_REGISTRY_H
#define PK_MASTER_APACHE_REGISTRY_H

#include "base/json.h"
#include "base/opt.h"
#include "master/apache.pb-c.h"
#include "mesosproto/message.h"

#define APACHE_REGISTRY_BYTES_MAX (256u << 20) /* of the text, and of the decoded copy */
#define APACHE_PROBLEMS_MAX       20           /* further problems are not listed */

/* Adds a sentence to `problems`, unless the list has that sentence already or is full. */
void apache_problem_add(struct pk_strs *problems, const char *fmt, ...) PK_PRINTF(2, 3);

/* Returns an empty registry in the arena. Its lists of agents and machines are not NULL. */
Apache__Registry *apache_registry_new(struct pk_arena *a);
/*
 * Decodes the answer of /registrar(1)/registry into the arena. Its lists of agents and machines are
 * not NULL, and every agent has an `id`. Each part that this version does not understand adds a
 * sentence to `problems`. Returns NULL with *err if the text is not a registry; the code is
 * PK_EAGAIN for the empty object of a master that has not read its registry yet.
 */
Apache__Registry *apache_registry_read(struct pk_bytes text, struct pk_arena *a,
				       struct pk_strs *problems, struct pk_err *err);
/* Adds the settings in an answer to GET_WEIGHTS, GET_QUOTA, GET_MAINTENANCE_SCHEDULE or
 * GET_MAINTENANCE_STATUS. Returns false if the text cannot be decoded. */
bool apache_registry_add_answer(Apache__Registry *r, struct pk_bytes text, struct pk_arena *a);
/* Adds an object with the number of agents of each kind, machines, quotas and weights. */
void apache_registry_write_counts(const Apache__Registry *r, struct pk_json *j, const char *name);

#endif
