/*
 * tests/fuzz/fuzz_traffic.c - any two answers of HAProxy as rates, which are never negative.
 */
#include "discovery/lb/traffic.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_auto_t *backends = json_pack("{ss ss}", "web_80", "/web", "web_81", "/web");
	json_auto_t *before = traffic_counters(pk_bytes(data, size / 2), 1000);
	json_auto_t *now = traffic_counters(pk_bytes(data, size), 6000);
	json_auto_t *rates = now != NULL ? traffic_rates(before, now, backends) : NULL;

	PK_ASSERT(json_number_value(json_object_get(rates, "/web")) >= 0);
	return 0;
}
