/*
 * legacy/legacy.h - reads the stored state of Marathon, Metronome or Chronos.
 *
 *     legacy_new ──> legacy_add_znode for each node, or legacy_add_file ──> legacy_read ──> a document
 *
 * The document is the body of a scheduler's import route; README.md lists its members. Its array `problems` has a
 * sentence for each thing that the reader does not understand, and a scheduler imports no document that has one.
 */
#ifndef PK_LEGACY_LEGACY_H
#define PK_LEGACY_LEGACY_H

#include "api/value.h"

#define LEGACY_BYTES_MAX                                                                           \
	(1u << 30) /* of all values together, with the versions that nothing uses */

enum legacy_kind { LEGACY_MARATHON, LEGACY_METRONOME, LEGACY_CHRONOS };

struct legacy;

const char *legacy_name(enum legacy_kind kind); /* "marathon" */

struct legacy *legacy_new(enum legacy_kind kind); /* returns owned */
void legacy_free(struct legacy *l);               /* NULL is allowed */

/* Copies a node. The nodes may come in any order, and those outside the scheduler's state are ignored. */
void legacy_add_znode(struct legacy *l, const char *path, struct pk_bytes data);
/* Adds the content of a backup of Marathon (a tar, perhaps gzipped), or the output of `paddock zk export`. */
void legacy_add_file(struct legacy *l, struct pk_bytes file);

/* Returns the id of the old framework, borrowed for life, or NULL if none is stored. Add nothing afterwards. */
const char *legacy_framework_id(struct legacy *l);
/*
 * Returns the owned document; call it once. `framework` is what the master says about that id, as described in
 * framework/takeover.h, and becomes a member of the document. The runs of jobs find their tasks in it.
 */
json_t *legacy_read(struct legacy *l, json_t *framework);

#endif
