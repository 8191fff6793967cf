#include "framework/fields.h"

#include "framework/group_names.h"

const struct schema_field secret_use_fields[] = {
	{ "secret", TEXT, REQUIRED },
	{ 0 },
};

const struct schema_field secret_fields[] = {
	{ "source", TEXT, REQUIRED },
	{ 0 },
};

const struct schema_field artifact_fields[] = {
	{ "uri", TEXT, REQUIRED },
	{ "extract", BOOL, DEFAULT(true) },
	{ "executable", BOOL, DEFAULT(false) },
	{ "cache", BOOL, DEFAULT(false) },
	{ "destPath", TEXT },
	{ "outputFile", TEXT }, /* its name before Marathon 1.5 */
	{ 0 },
};

const struct schema_field network_fields[] = {
	{ "name", TEXT },
	{ "mode", ONE_OF("host|container|container/bridge"), DEFAULT("container") },
	{ "labels", TEXT, MAP },
	{ "aliases", TEXT, LIST, .items_max = GROUP_ALIASES_MAX },
	{ 0 },
};

const struct schema_field file_fields[] = {
	{ "path", TEXT, REQUIRED }, { "content", TEXT },   { "base64", TEXT },
	{ "executable", BOOL },     { "directory", BOOL }, { 0 },
};

const struct schema_field parameter_fields[] = {
	{ "key", TEXT, REQUIRED },
	{ "value", TEXT, DEFAULT("") },
	{ 0 },
};
