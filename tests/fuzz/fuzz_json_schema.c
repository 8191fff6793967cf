/* tests/fuzz/fuzz_json_schema.c - schemas and options. The input is [SCHEMA, VALUE]. */
#include "universe/json_schema.h"
#include "universe/options.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_auto_t *pair = value_parse(pk_bytes(data, size), NULL);
	const json_t *schema = json_array_get(pair, 0), *value = json_array_get(pair, 1);
	struct faults f = { .warnings = value != NULL ? json_array() : NULL };

	if (value == NULL)
		return 0;
	json_auto_t *defaults = options_defaults(schema),
		    *tidy = options_tidy(schema, value, NULL, &f);
	json_auto_t *merged = options_merge(defaults, tidy), *again = options_merge(merged, tidy);
	PK_ASSERT(json_equal(merged, again));
	json_schema_lint(schema, &f);
	pk_ignore(json_schema_check(schema, value, &f, NULL), "any answer is right");
	pk_ignore(json_schema_check(schema, merged, &f, NULL), "any answer is right");
	faults_release(&f);
	return 0;
}
