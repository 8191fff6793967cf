/* tests/fuzz/fuzz_mustache.c - templates, and the rule that an option's text stays text. The input is a template, a
 * line feed, and a text. */
#include "api/value.h"
#include "base/mem.h"
#include "universe/mustache.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Returns the owned output as JSON; NULL if it is refused or is not JSON. */
static json_t *render(struct pk_bytes template, const json_t *view)
{
	struct mustache *m = mustache_parse(template, NULL);
	struct mustache_output out = { 0 };
	struct faults f = { 0 };
	json_t *result = NULL;

	if (m == NULL)
		return NULL;
	json_decref(mustache_names(m));
	if (mustache_render(m, view, &out, &f, NULL) == 0 && f.count == 0)
		result = json_loadb(pk_buf_str(&out.text), out.text.len, 0, NULL);
	mustache_output_release(&out);
	faults_release(&f);
	mustache_free(m);
	return result;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *end = size > 0 ? memchr(data, '\n', size) : NULL;

	if (end == NULL)
		return 0;
	char *raw = pk_strndup((const char *)end + 1, size - (size_t)(end + 1 - data));
	json_auto_t *text = value_string(raw);
	json_auto_t *view = json_pack("{sO s[O{sO}] s{sf sb}}", "x", text, "list", text, "x", text,
				      "a", "n", 0.5, "on", true);
	free(raw);
	json_decref(render(pk_bytes(data, (size_t)(end - data)), view));

	json_auto_t *quoted = render(pk_bytes_str("{\"a\": \"{{x}}\", \"b\": {{list}} }"), view);
	json_auto_t *bare = render(pk_bytes_str("{\"a\": {{x}}, \"b\": [{{{x}}}]}"), view);
	PK_ASSERT(json_object_size(quoted) == 2 && json_equal(json_object_get(quoted, "a"), text));
	PK_ASSERT(bare == NULL ||
		  (json_object_size(bare) == 2 && !json_is_object(value_at(bare, "a"))));
	return 0;
}
