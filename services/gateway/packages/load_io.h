/*
 * packages/load_io.h - reads one repository, from the disk or by HTTP. Files are read and JSON is parsed on a
 * pool thread, so the loop only gathers the bytes of a download.
 */
#ifndef PK_PACKAGES_LOAD_IO_H
#define PK_PACKAGES_LOAD_IO_H

#include "net/loop.h"
#include "universe/repository.h"

#define LOAD_SILENCE_MS    20000  /* of a server */
#define LOAD_DOWNLOAD_MS   300000 /* in all */
#define LOAD_REDIRECTS_MAX 5

/* Takes `repository`, which is NULL after a failure. The load is freed by then. */
typedef void load_done_f(void *owner, struct repository *repository, const struct pk_err *err);

struct load;

/* Begins to read a URL that location_check accepts. `only_public` is as in universe/folder_io.h. */
struct load *load_start(struct net_loop *l, const char *uri, bool only_public, load_done_f *done,
			void *owner);
void load_cancel(struct load *load); /* no callback follows; NULL is allowed */

#endif
