#include "marathon/api/release_fields.h"

#include "framework/fields.h"

/* clang-format off */
TABLE(record,
	{ "jobs", ANY, LIST, DEFAULT([]) },
	{ "images", ANY, MAP }, /* by name: the digest and volumes that the client has found */
	{ "machine", TEXT },
	{ "directory", TEXT }, /* of the files, on the client's machine */
	{ "partial", BOOL });

const struct schema_field release_fields[] = {
	{ "id", IGNORED },
	{ "apps", ANY, LIST },
	{ "pods", ANY, LIST },
	{ "remove", TEXT, LIST },
	{ "returnsTo", TEXT }, /* for the history: the version of the group that this request restores */
	{ "minUptimeMs", INT, .most = INT32_MAX }, /* these two: marathon/probation.h */
	{ "crashTimeoutMs", INT, .most = INT32_MAX },
	{ "release", OBJECT(record), DEFAULT({}) },
	{ 0 },
};
/* clang-format on */
