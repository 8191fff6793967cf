/*
 * probe/secret_files_io.h - teaches a task's mask the contents of its secret files, which change while the task runs.
 */
#ifndef PK_PROBE_SECRET_FILES_IO_H
#define PK_PROBE_SECRET_FILES_IO_H

#include "report/mask.h"

struct secret_files {     /* zero at first */
	char *dir;        /* owned; NULL if the task has no secret file */
	uint64_t version; /* of the files that the mask knows */
};

/* Begins anew, for an empty mask. `container_dir` is the agent's record of the container. */
void secret_files_open(struct secret_files *s, const char *container_dir);
/* Reads the files if they have changed. Call it between reading a text and masking it. */
void secret_files_learn(struct secret_files *s, struct mask *m);
void secret_files_close(struct secret_files *s);

#endif
