/*
 * system/collect_io.h - gathers one diagnostics bundle from the daemons, and writes it as a zip file.
 */
#ifndef PK_SYSTEM_COLLECT_IO_H
#define PK_SYSTEM_COLLECT_IO_H

#include "system/pending_request_io.h"

#define COLLECT_BYTES_MAX                                                                          \
	(256u << 20) /* before compression; what does not fit is named as an error */

/* `size` is that of the file, or negative if there is none. `errors` is a borrowed list of sentences. */
typedef void collect_done_f(void *owner, int64_t size, json_t *errors);

struct collection;

/* Returns owned. It asks the daemons of `nodes` (see system/health.h) in the name of e's caller, and borrows nothing. */
struct collection *collection_start(const struct pending_request *e, const json_t *nodes,
				    const char *path, collect_done_f *done, void *owner);
/* No callback follows, and a file that is still being written is removed. `done` may call it. NULL is allowed. */
void collection_free(struct collection *c);

#endif
