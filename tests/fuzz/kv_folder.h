/* A directory for one execution of a fuzzer that needs a state. */
#ifndef PK_TESTS_FUZZ_KV_FOLDER_H
#define PK_TESTS_FUZZ_KV_FOLDER_H

#include <stdio.h>
#include <unistd.h>

#include "base/mem.h"

/* Returns the path of a new directory. kv_folder_remove() removes it and frees the path. */
static inline char *kv_folder_create(void)
{
	const char *tmp = getenv("TMPDIR");
	char *dir = pk_asprintf("%s/fuzz_kv.XXXXXX", tmp != NULL ? tmp : "/tmp");
	const char *made = mkdtemp(dir);

	PK_ASSERT(made != NULL);
	return dir;
}

static inline void kv_folder_remove(char *dir)
{
	static const char *const names[] = { "data.mdb", "lock.mdb", "lock" };

	for (size_t i = 0; i < PK_COUNT(names); i++) {
		char *path = pk_asprintf("%s/%s", dir, names[i]);

		pk_ignore(unlink(path), "left over at worst");
		free(path);
	}
	pk_ignore(rmdir(dir), "left over at worst");
	free(dir);
}

#endif
