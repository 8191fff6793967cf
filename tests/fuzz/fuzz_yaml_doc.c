/* tests/fuzz/fuzz_yaml_doc.c - a file in YAML or JSON, such as an admission policy. */
#include "yamldoc/yaml_doc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pk_err err = PK_ERR_INIT;
	json_auto_t *value = yaml_doc_parse(pk_bytes(data, size), &err);

	PK_ASSERT((value != NULL) == (err.code == 0));
	return 0;
}
