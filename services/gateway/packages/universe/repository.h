/*
 * universe/repository.h - the packages of one repository, in memory. Pure.
 *
 * A definition is kept as text and parsed when it is asked for, so a large repository takes little memory and is
 * freed quickly. One thread may build a repository and then hand it to another.
 */
#ifndef PK_UNIVERSE_REPOSITORY_H
#define PK_UNIVERSE_REPOSITORY_H

#include "universe/package.h"

#define REPOSITORY_BYTES_MAX     (128u << 20) /* of a document, and of all definitions */
#define REPOSITORY_VALUES_MAX    4000000      /* in a document */
#define REPOSITORY_REVISIONS_MAX 20000

#define REPOSITORY_QUERY_WORDS_MAX 8
#define REPOSITORY_QUERY_BYTES_MAX 256

struct repository;

struct repository *repository_new(void);    /* returns owned, and empty */
void repository_free(struct repository *r); /* NULL is allowed */
/* Reads a document {"packages": [...]}. Returns owned; NULL with PK_EINVAL or PK_ELIMIT. No message quotes the text. */
struct repository *repository_parse(struct pk_bytes text, struct pk_err *err);

/* Adds a revision. A faulty one is skipped as by repository_skip. PK_ELIMIT: the repository is full. */
PK_CHECKED int repository_add(struct repository *r, const json_t *package, const char *where,
			      struct pk_err *err);
/* Records that the revision at `where` is left out. */
void repository_skip(struct repository *r, const char *where, const char *why);
/* Returns a sentence about the revisions that were left out, borrowed; NULL if there are none. */
const char *repository_warning(struct repository *r);

size_t repository_count(const struct repository *r); /* of names */
size_t repository_bytes(const struct repository *r);
/* Returns whether the package exists. `version` may be NULL, which means the highest revision. */
bool repository_has(const struct repository *r, const char *name, const char *version);
/* Returns the owned definition of that version, or NULL. */
json_t *repository_get(const struct repository *r, const char *name, const char *version);
/* Returns {VERSION: {"version", "releaseVersion", "upgradesFrom", "downgradesTo"}}, borrowed; or NULL. */
json_t *repository_versions(const struct repository *r, const char *name);
/* Returns owned: {VERSION: "REVISION"}, as Cosmos lists them. */
json_t *repository_version_list(const struct repository *r, const char *name);
/* PK_ELIMIT if a search for the query would cost too much. */
PK_CHECKED int repository_check_query(const char *query, struct pk_err *err);
/*
 * Adds Cosmos's search results to `found`, an object by name, and leaves the names that it has already. Each word of
 * the query must be in a package's name, tags or description. A word with * must match a whole name or tag.
 */
void repository_search(const struct repository *r, const char *query, json_t *found);

#endif
