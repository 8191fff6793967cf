/*
 * tests/fuzz/fuzz_legacy.c - any stored state of Marathon, Metronome or Chronos. The document is always JSON that
 * can be sent, and it names a framework unless it has a problem.
 *
 * The first byte chooses the scheduler, and whether the rest is a file. If it is not, the rest is a list of znodes:
 * a path, a line end, a length of two bytes, and the data.
 */
#include "base/mem.h"
#include "legacy/legacy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void add_znodes(struct legacy *l, struct pk_rd *r)
{
	const uint8_t *end;

	while (!r->bad && r->in.len > 0 && (end = memchr(r->in.data, '\n', r->in.len)) != NULL) {
		struct pk_bytes line = pk_rd_bytes(r, (size_t)(end - r->in.data) + 1);
		char *path = pk_strndup((const char *)line.data, line.len - 1);
		size_t len = pk_rd_le16(r);

		legacy_add_znode(l, path, pk_rd_bytes(r, len));
		free(path);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pk_rd r = { .in = pk_bytes(data, size) };
	unsigned choice = pk_rd_u8(&r) % 6;
	struct legacy *l = legacy_new((enum legacy_kind)(choice % 3));
	json_auto_t *framework = json_pack("{s[{ss ss} {ss ss}]}", "tasks", "id",
					   "team_report_20210304050607Ab3xZ.1", "agentId", "a",
					   "id", "ct:1614834367080:1:backup:-v", "agentId", "a");

	if (choice >= 3)
		legacy_add_file(l, r.in);
	else
		add_znodes(l, &r);
	json_auto_t *document = legacy_read(l, framework);
	legacy_free(l);
	PK_ASSERT(json_dumpb(document, NULL, 0, JSON_COMPACT) > 0);
	PK_ASSERT(value_text(document, "frameworkId") != NULL ||
		  value_count(document, "problems") > 0);
	return 0;
}
