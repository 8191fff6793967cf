/*
 * marathon/import.h - taking over the state of a Marathon, from a document of services/legacy.
 *
 *     POST /v2/import ──> import_check.c ──no problem──> import.c writes the records, and subscribes with the old id
 *
 * The record of framework/takeover.h is written first and last. A leader that finds it `pending` removes the
 * records in between before it acts on any of them, so an import happens completely or not at all.
 *
 * An imported instance keeps its UUID, and has an `origin`:
 *
 *     id            its instance id in Marathon
 *     incarnation   the launch that `tasks` and `executorId` belong to; later launches get our own names
 *     tasks         the task ids, in the order of the spec's tasks
 *     executorId    of a pod or a custom executor
 *     volumes       a volume's name -> {uuid, persistenceId}
 */
#ifndef PK_MARATHON_IMPORT_H
#define PK_MARATHON_IMPORT_H

#include "admission/gate.h"
#include "marathon/engine.h"

/* An import that has been checked. Nothing of it is stored yet. */
struct import_plan {
	struct takeover_report report;
	json_t *document; /* owned: as its schema reads it; an instance's tasks are in the order of its spec */
	struct spec **specs; /* owned: a reference to each version */
	size_t spec_count;
};

extern const struct schema_field import_fields[];

/* ---- import_check.c ---- */

/* Checks the document, and changes nothing that import_plan_release does not undo. */
struct import_plan import_plan_make(struct marathon *m, const json_t *document);
void import_plan_release(struct marathon *m, struct import_plan *p); /* all but the report */
/* Returns the version of the service that is wanted, or that the instance runs. Both are items of the document. */
struct spec *import_wanted_spec(struct marathon *m, const json_t *service);
struct spec *import_instance_spec(struct marathon *m, const json_t *instance);

/* ---- import.c ---- */

/* Undoes an import that was interrupted. A new leader calls it before it resumes anything. */
void import_resume(struct marathon *m);
/* Returns whether --await_import holds the path back. If so, it has replied 503. */
bool import_holds_back(struct marathon *m, const char *path, struct rest_reply *reply);
/* Returns the UUID of a new instance. After an import it ends with a mark by which we know our own instances. */
struct stamp import_new_uuid(struct marathon *m);
/* Both return whether something that belongs to no instance must be left alone, and list it if so. */
bool import_spares_task(struct marathon *m, const Mesos__TaskStatus *status);
bool import_spares_reservation(struct marathon *m, const char *holder, const Mesos__Offer *offer,
			       const Mesos__Resource *r);

#endif
