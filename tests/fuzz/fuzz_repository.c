/* tests/fuzz/fuzz_repository.c - a repository's document, and the rendering and the lint of its packages. */
#include "universe/lint.h"
#include "universe/render.h"
#include "universe/repository.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_package(const json_t *package)
{
	struct pk_err err = PK_ERR_INIT;
	struct faults f = { 0 };
	struct rendering out;

	if (render_package(&(struct render_request){ .package = package }, &out, &f, &err) == 0)
		PK_ASSERT(value_str(out.definition, "id")[0] == '/' && f.count == 0);
	json_decref(lint_package(package));
	rendering_release(&out);
	faults_release(&f);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct repository *r = repository_parse(pk_bytes(data, size), NULL);
	const char *name;
	json_t *summary;

	if (r == NULL)
		return 0;
	json_auto_t *found = json_object();
	repository_search(r, "", found);
	PK_ASSERT(json_object_size(found) == repository_count(r));
	json_object_foreach (found, name, summary) {
		json_auto_t *package = repository_get(r, name, NULL);

		PK_ASSERT(value_is(package, "version", value_str(summary, "currentVersion")));
		try_package(package);
	}
	repository_free(r);
	return 0;
}
