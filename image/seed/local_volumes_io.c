#include "seed/local_volumes_io.h"

#include <glob.h>

#include "api/value.h"
#include "base/mem.h"

json_t *local_volumes_list(const char *dir)
{
	char *pattern = pk_asprintf("%s/*/*", dir);
	json_t *ids = json_array();
	glob_t found = { 0 };

	pk_ignore(glob(pattern, 0, NULL, &found), "a machine need not have volumes");
	for (size_t i = 0; i < found.gl_pathc; i++)
		json_array_append_new(ids, value_string(basename(found.gl_pathv[i])));
	globfree(&found);
	free(pattern);
	return ids;
}
