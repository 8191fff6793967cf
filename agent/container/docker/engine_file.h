/*
 * container/docker/engine_file.h - one file of a container, which the Engine sends as a tar archive. Pure.
 *
 * Only three fields of a header are read. Loading libarchive for them would slow down every start of
 * paddock-container. Source: POSIX, pax, the ustar interchange format.
 */
#ifndef PK_CONTAINER_ENGINE_FILE_H
#define PK_CONTAINER_ENGINE_FILE_H

#include "container/arena_text.h"

struct engine_file {      /* both are NULL for any other kind of entry, and for a broken archive */
	const char *text; /* of a regular file */
	const char *link; /* the target of a symbolic link */
};

/* Returns the first entry of the archive, in the arena. */
struct engine_file engine_file_unpack(struct pk_arena *a, struct pk_bytes tar);

#endif
