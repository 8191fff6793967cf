/*
 * packages/catalog_io.h - the list of repositories in the store, and this gateway's copies of their packages.
 *
 * The list is the document "list" of the table "repositories": {"format": 1, "repositories": [{"name", "uri"}]}.
 * Without that document, the list has only the built-in repository. A package comes from the first repository that has
 * it. A repository that cannot be read keeps its last copy, and gives a warning.
 */
#ifndef PK_PACKAGES_CATALOG_IO_H
#define PK_PACKAGES_CATALOG_IO_H

#include "documents/documents_io.h"
#include "universe/repository.h"

#define CATALOG_REPOSITORIES_MAX 32
#define CATALOG_RENEW_MS         60000 /* an older copy is used, and renewed in the background */
#define CATALOG_RETRY_MS         10000 /* the same after a failure */
#define CATALOG_SMALL_BYTES      (4u << 20) /* a smaller file repository is read for each request */

struct catalog;

/* Returns owned. `changed` is called whenever a repository has been read, or has failed. */
struct catalog *catalog_open(struct net_loop *l, struct documents *documents, bool only_public,
			     net_call_f *changed, void *owner);
void catalog_close(struct catalog *c); /* NULL is allowed */
bool catalog_is_loaded(const struct catalog *c);

/* Returns an owned copy of the list, and sets *revision for catalog_save. NULL with PK_EFOREIGN for a later format. */
json_t *catalog_list(const struct catalog *c, int64_t *revision, struct pk_err *err);
void catalog_save(struct catalog *c, json_t *list, int64_t revision, documents_done_f *done,
		  void *owner);
/* Takes a repository that the caller has just read, as the copy of a URL in the list. */
void catalog_adopt(struct catalog *c, const char *uri, struct repository *repository);
/* Returns owned: the list as users see it, with "packages", "error" and "warning" where they are known. */
json_t *catalog_describe(const struct catalog *c);

/* Returns a number that stands for this moment, for catalog_is_ready. */
uint64_t catalog_ticket(struct catalog *c);
/* Begins to read the repositories that are due. Returns whether a request from the moment `ticket` has nothing to wait
 * for. With a `name`, the repositories behind the first one that has the package are not looked at. */
bool catalog_is_ready(struct catalog *c, uint64_t ticket, const char *name, const char *version);
/* Returns whether some repository is still unread, and none of the others has the package. With a NULL `name`, any
 * repository that has been read counts as having it. */
bool catalog_needs_unread(const struct catalog *c, const char *name, const char *version);
/* Appends a sentence for each repository that is faulty or still unread, up to the first one with the package. */
void catalog_warn(const struct catalog *c, const char *name, const char *version, json_t *warnings);

/* Returns the first repository with the package, borrowed until the next turn; or NULL. `version` may be NULL. Sets
 * *source, if that is not NULL, to an owned string with the repository's public URL. */
const struct repository *catalog_find(const struct catalog *c, const char *name,
				      const char *version, json_t **source);
json_t *catalog_search(const struct catalog *c,
		       const char *query); /* returns an owned object by name */

#endif
