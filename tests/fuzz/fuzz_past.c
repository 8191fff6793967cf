/*
 * tests/fuzz/fuzz_past.c - any bytes as the journal of incidents, and as a file of moments. What was loaded can be shown,
 * goes on living, and is written in a form that loads without a loss.
 */
#include "cause/answers.h"
#include "cause/journal.h"
#include "past/segment.h"

#define NOW_MS         INT64_C(1769827380000)
#define UNPACKED_BYTES (1u << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static json_t *listens(void *owner, const char *party_id, const char *protocol)
{
	pk_ignore(owner, "all parties are alike");
	return json_pack("[i i]", (int)strlen(party_id), (int)strlen(protocol));
}

static void try_journal(struct pk_bytes text)
{
	struct pk_buf out = PK_BUF_INIT;
	struct history h, again;

	history_init(&h, NOW_MS);
	history_init(&again, NOW_MS);
	if (journal_load(&h, text, NULL) >= 0) {
		answer_incidents(
			&h, &(struct viewpoint){ NOW_MS - 5000, true, -ZONE_MINUTES_MAX, NULL },
			false, &(struct pk_json){ .out = &out });
		answer_marks(&h, 1, NOW_MS, NULL, &(struct pk_json){ .out = &out });
		pk_buf_clear(&out);
		journal_add_all(&h, &out);
		PK_ASSERT(journal_load(&again, pk_buf_bytes(&out), NULL) == 0);
		history_tick(&h, NOW_MS + 20000, listens, NULL);
		history_check(&h);
	}
	history_release(&h);
	history_release(&again);
	pk_buf_release(&out);
}

static void try_moments(struct pk_bytes in)
{
	struct pk_rd r = { .in = in };
	struct pk_buf raw = PK_BUF_INIT, packed = PK_BUF_INIT;
	struct moment m;

	if (segment_check_start(pk_rd_bytes(&r, SEGMENT_START_BYTES), NULL) == 0 &&
	    moment_read_head(&m, pk_rd_bytes(&r, SEGMENT_HEAD_BYTES)) &&
	    m.raw_bytes < UNPACKED_BYTES)
		pk_ignore(moment_unpack(&m, r.in, PK_BYTES_NONE, &raw, NULL),
			  "either result is fine");
	/* The checksums keep most inputs from the frames, so the input is also packed against its own first half. */
	struct pk_bytes key = pk_bytes(in.data, in.len / 2);

	m = (struct moment){ .time_ms = NOW_MS };
	moment_pack(&m, in, key, &packed);
	PK_ASSERT(moment_read_head(&m, pk_buf_bytes(&packed)));
	PK_ASSERT(moment_unpack(&m, pk_bytes(packed.data + SEGMENT_HEAD_BYTES, m.packed_bytes), key,
				&raw, NULL) == 0);
	PK_ASSERT(pk_bytes_eq(pk_buf_bytes(&raw), in));
	pk_buf_release(&raw);
	pk_buf_release(&packed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	try_journal(pk_bytes(data, size));
	try_moments(pk_bytes(data, size));
	return 0;
}
