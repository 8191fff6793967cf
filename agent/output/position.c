#include "output/position.h"

#include <inttypes.h>
#include <stdlib.h>

#define DIGITS     "0123456789abcdef"
#define DIGITS_MAX 16
#define NUMBER_MAX (UINT64_C(1) << 52) /* no valid offset or count is larger */

enum { FILE_ID, OFFSET, LINES, FINGERPRINT, FINGERPRINT_BYTES, FIELDS };

void output_position_format(const struct output_position *p, struct pk_buf *out)
{
	pk_buf_printf(out, "%" PRIx64 "-%" PRIx64 "-%" PRIx64 "-%" PRIx32 "-%" PRIx32, p->file,
		      (uint64_t)p->offset, (uint64_t)p->lines, p->fingerprint,
		      p->fingerprint_bytes);
}

bool output_position_parse(const char *text, struct output_position *out)
{
	static const uint64_t most[FIELDS] = { UINT64_MAX, NUMBER_MAX, NUMBER_MAX, UINT32_MAX,
					       OUTPUT_FINGERPRINT_BYTES };
	uint64_t n[FIELDS];

	for (size_t i = 0; i < FIELDS; i++) {
		size_t len = strspn(text, DIGITS);

		if (len == 0 || len > DIGITS_MAX || text[len] != (i + 1 < FIELDS ? '-' : '\0'))
			return false;
		n[i] = strtoull(text, NULL, 16);
		if (n[i] > most[i])
			return false;
		text += len + 1;
	}
	*out = (struct output_position){ n[FILE_ID], (int64_t)n[OFFSET], (int64_t)n[LINES],
					 (uint32_t)n[FINGERPRINT], (uint32_t)n[FINGERPRINT_BYTES] };
	return true;
}
