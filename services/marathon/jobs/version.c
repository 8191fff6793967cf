/* The version of a job's definition, with which a client makes sure that it changes what it has read. */
#include <inttypes.h>

#include "base/crc.h"
#include "jobs/api.h"

/* A checksum needs no stored counter, so it is the same under every leader, also after one of an older release. */
json_t *job_version(const struct job *j)
{
	char *text = json_dumps(j->definition, JSON_COMPACT | JSON_SORT_KEYS);

	PK_ASSERT(text != NULL);
	json_t *version = json_sprintf("%08" PRIx32 "%08" PRIx32, pk_crc32c(0, text, strlen(text)),
				       pk_crc32(0, text, strlen(text)));
	free(text);
	return version;
}

bool job_call_is_current(struct job_call *c)
{
	const char *expected = rest_param(c->request, "ifVersion");

	if (expected == NULL)
		return true;
	if (c->job == NULL || c->job->dialect != DIALECT_METRONOME) {
		rest_error(c->reply, 400,
			   "The parameter ifVersion belongs to a path that names a job of "
			   "Metronome's API.");
		return false;
	}
	json_auto_t *present = job_version(c->job);
	if (strcmp(json_string_value(present), expected) == 0)
		return true;
	rest_error(c->reply, 412,
		   "Somebody has changed the job %s since that version, so nothing was changed. "
		   "Read it again, and repeat your change.",
		   c->job->id);
	return false;
}
