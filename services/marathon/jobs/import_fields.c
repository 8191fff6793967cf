/* The members of the document that `paddock import` sends. services/marathon/legacy/README.md explains them. */
#include "jobs/import.h"

#include "framework/fields.h"

#define JOBS_MAX 20000

/* clang-format off */
#define TIME  INT, .most = 253402300799999.0 /* the end of the year 9999 */
#define COUNT INT, .most = 1e15

TABLE(run,
	{ "id", TEXT, REQUIRED },
	{ "state", ONE_OF("waiting|active|succeeded|failed"), REQUIRED },
	{ "uncounted", BOOL }, /* it has ended, but the job's figures do not include it */
	{ "createdAt", TIME },
	{ "finishedAt", TIME },
	{ "startingDeadlineSeconds", INT },
	{ "failures", INT, .most = 1e6 },
	{ "arguments", TEXT },
	{ "taskId", TEXT },
	{ "agentId", TEXT },
	{ "agent", TEXT });
TABLE(job,
	{ "id", TEXT, REQUIRED },
	{ "definition", ANY, REQUIRED },
	{ "succeeded", COUNT },
	{ "failed", COUNT },
	{ "failuresInARow", COUNT },
	{ "succeededAt", TIME },
	{ "failedAt", TIME },
	{ "runs", OBJECT(run), LIST });

const struct schema_field jobs_import_fields[] = {
	{ "format", INT, REQUIRED },
	{ "source", ONE_OF("metronome|chronos"), REQUIRED },
	{ "frameworkId", TEXT },
	{ "framework", ANY },
	{ "problems", TEXT, LIST },
	{ "notes", TEXT, LIST },
	{ "jobs", OBJECT(job), LIST, .items_max = JOBS_MAX },
	{ 0 },
};
/* clang-format on */
