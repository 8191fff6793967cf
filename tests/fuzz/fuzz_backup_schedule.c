/*
 * tests/fuzz/fuzz_backup_schedule.c - the input as a JSON array of [change, minutes later, body] for gateway/backups.h.
 * A refused change alters nothing, and the status shows no secret.
 */
#include "gateway/backups.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_auto_t *steps = value_parse(pk_bytes(data, size), &PK_ERR_INIT),
		    *document = json_object();
	int64_t now_ms = INT64_C(1800000000000);
	json_t *step;
	size_t i;

	json_array_foreach (steps, i, step) {
		enum backups_change change = (uint8_t)json_integer_value(json_array_get(step, 0)) %
					     BACKUPS_CHANGES;
		json_auto_t *before = json_deep_copy(document);

		now_ms += (uint16_t)json_integer_value(json_array_get(step, 1)) * INT64_C(60000);
		json_auto_t *answer = backups_change(document, change, json_array_get(step, 2),
						     now_ms, &PK_ERR_INIT);
		json_auto_t *status = backups_status(document, 1, now_ms);

		PK_ASSERT(answer != NULL || json_equal(before, document));
		PK_ASSERT(value_at(status, "problems") != NULL &&
			  value_at(status, "schedule.passphrase") == NULL);
	}
	return 0;
}
