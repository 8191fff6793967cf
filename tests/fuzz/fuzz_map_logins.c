/*
 * tests/fuzz/fuzz_map_logins.c - any bytes as the map's file of logins. Every login that is accepted has its role.
 */
#include "hub/logins.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct hub_logins logins = { 0 };
	struct pk_err err = PK_ERR_INIT;

	if (hub_logins_parse(&logins, pk_bytes(data, size), &err) == 0) {
		for (size_t i = 0; i < logins.credentials.count; i++)
			PK_ASSERT(hub_logins_find(&logins, logins.credentials.all[i].principal) ==
				  logins.callers[i]);
	}
	hub_logins_release(&logins);
	return 0;
}
