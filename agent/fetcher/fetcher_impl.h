/*
 * fetcher/fetcher_impl.h - the steps of a fetch. All of them block, and all but cache_trim and
 * cache_folder run as the task's user with the sandbox as working directory.
 */
#ifndef PK_FETCHER_FETCHER_IMPL_H
#define PK_FETCHER_FETCHER_IMPL_H

#include <sys/types.h>

#include "fetcher/uri.h"

/* transfer_io.c: both write to the empty file `to`, and give it the permissions of a local source. */
PK_CHECKED int transfer(const struct uri_plan *p, int64_t stall_ms, int to, struct pk_err *err);
PK_CHECKED int transfer_copy(int from, int to, struct pk_err *err); /* from its beginning */

/* hadoop_io.c: works like transfer, for TRANSPORT_HADOOP. */
PK_CHECKED int hadoop_download(const struct uri_plan *p, int64_t stall_ms, int to,
			       struct pk_err *err);

/* extract_io.c: extracts into the working directory; entries that lead out of it are an error. */
PK_CHECKED int extract(const struct uri_plan *p, int from, struct pk_err *err);

/* cache_io.c: a cached file is ROOT/UID/SHA256-OF-SOURCE */
int cache_folder(const char *root, uid_t uid, gid_t gid); /* a descriptor, or -1 */
/* Returns a descriptor of the cached file, or a negative code. Fetchers that want the same file at
 * the same time download it once. */
PK_CHECKED int cache_get(int folder, const struct uri_plan *p, int64_t stall_ms,
			 struct pk_err *err);
/* Removes the least recently used files above the limit. Returns the bytes that stay. */
int64_t cache_trim(const char *root, int64_t bytes_max);

#endif
