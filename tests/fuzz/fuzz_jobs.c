/*
 * tests/fuzz/fuzz_jobs.c - any requests to the API, a line each. Every answer is well formed, and
 * what is accepted can be launched, stored and read back. The whole input is also tried as a
 * schedule and as a zone's offset.
 */
#include "tests/services/marathon/jobs/core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_schedule(const char *text)
{
	struct zone utc = { "", zone_offset };
	struct schedule s;
	int64_t offset_ms;

	if (schedule_parse_stored(&s, text, utc, WORLD_EPOCH_MS, NULL) == 0) {
		int64_t next = schedule_next(&s, WORLD_EPOCH_MS);

		PK_ASSERT(next > WORLD_EPOCH_MS);
		PK_ASSERT(next == SCHEDULE_NEVER || schedule_next(&s, next - 1) == next);
	}
	PK_ASSERT(!offset_parse(&offset_ms, text) || llabs(offset_ms) < DAY_MS);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = pk_strndup((const char *)data, size);

	try_schedule(text);
	free(text);
	world_play(pk_bytes(data, size));
	return 0;
}
