/*
 * legacy/reader.h - the state that the readers of this module share, and their helpers.
 *
 * An entry is named by its path below the scheduler's `state` node, without the bucket: "apps/shop_web". One
 * version of it is named "apps/shop_web@MS", with the milliseconds since 1970.
 */
#ifndef PK_LEGACY_READER_H
#define PK_LEGACY_READER_H

#include "api/stamp.h"
#include "base/mem.h"
#include "legacy/legacy.h"
#include "mesosproto/message.h"

#define LEGACY_VALUE_BYTES_MAX (16u << 20)
#define LEGACY_ARENA_BYTES_MAX (256u << 20) /* for one decoded message */
#define LEGACY_VERSION_ENTRY   "internal:storage:version"

struct legacy {
	enum legacy_kind kind;
	json_t *znodes;  /* path -> bytes, until they are sorted into entries */
	json_t *entries; /* name -> bytes, in strings that need not be UTF-8 */
	size_t bytes;
	bool has_entries; /* the state was found */
	bool sorted;
	char *framework_id;
	json_t *problems, *notes;
	int minor; /* of the release of Marathon that wrote the state: 4 to 11 */
};

/* ---- legacy.c ---- */

/* Both add a sentence that begins with `subject`. A problem stops the import, and a note does not. */
void legacy_problem(struct legacy *l, const char *subject, const char *fmt, ...) PK_PRINTF(3, 4);
void legacy_note(struct legacy *l, const char *subject, const char *fmt, ...) PK_PRINTF(3, 4);
/* Adds an entry, unless its value is empty. `version` is a time as text, or NULL for the current value. */
void legacy_add_entry(struct legacy *l, const char *name, const char *version,
		      struct pk_bytes value);
struct pk_bytes legacy_entry(const struct legacy *l, const char *name); /* empty if it is absent */
/* Returns what follows `prefix` in the name of a current value, or NULL for another name. */
const char *legacy_key(const char *name, const char *prefix);

/* ---- decode.c, envelope_io.c: each function returns owned, or NULL after it has added a problem ---- */

/* Returns the message as JSON, with its defaults. An unknown field or enum value is a problem. */
json_t *legacy_decode(struct legacy *l, const char *subject, const ProtobufCMessageDescriptor *kind,
		      struct pk_bytes value);
json_t *legacy_parse(struct legacy *l, const char *subject, struct pk_bytes value); /* an object */
/* Appends the content of an envelope to `out`. Returns false after it has added a problem. */
bool legacy_unwrap(struct legacy *l, const char *subject, struct pk_bytes value,
		   struct pk_buf *out);
/* Decodes the message inside the envelope that the entry holds. */
json_t *legacy_decode_wrapped(struct legacy *l, const char *name,
			      const ProtobufCMessageDescriptor *kind);

/* ---- reshape.c: from a decoded message to the API's form ---- */

json_t *reshape_take(json_t *object, const char *member); /* removes it; returns owned, or NULL */
void reshape_rename(json_t *object, const char *from, const char *to);
/* Turns a list of {key, value} into an object. It does nothing if the member is absent. */
void reshape_pairs(json_t *object, const char *member);
void reshape_networks(json_t *object);
/* Returns owned: "/shop/web" for the first `len` bytes of "shop_web". */
json_t *reshape_path(const char *safe_id, size_t len);

/* ---- the three schedulers: each adds its members to the document ---- */

void legacy_read_marathon(struct legacy *l, json_t *document);
void legacy_read_metronome(struct legacy *l, json_t *document);
void legacy_read_chronos(struct legacy *l, json_t *document);

/* app.c. Returns owned: {definition, configuredAt, scaledAt}, or NULL after it has added a problem. */
json_t *legacy_read_app(struct legacy *l, const char *subject, struct pk_bytes value);
/* instance.c. Returns owned: the instance in the document's form. NULL means that it has added a problem, or
 * that the instance has nothing to take over. */
json_t *legacy_read_instance(struct legacy *l, const char *id, struct pk_bytes value);

#endif
