/*
 * tests/fuzz/fuzz_dns.c - any bytes as a DNS query, as an event of the master in JSON, as saved names,
 * as the names of groups, and as config.json.
 */
#include "discovery/dns/catalog.h"
#include "discovery/dns/dns_packet.h"
#include "discovery/dns/names_file_io.h"
#include "mesosproto/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct pk_strs *resolve(void *owner, const char *host)
{
	(void)host;
	return owner;
}

static uint32_t hash(const char *text)
{
	return (uint32_t)strlen(text) << 20;
}

static void ask(const struct naming *n, struct pk_bytes query)
{
	struct dns_authority authority = { .cfg = n->cfg, .zone = n->zone, .loaded = true };
	struct zone_set claims = { 0 };
	struct pk_buf out = PK_BUF_INIT;

	pk_rng_seed(&authority.rng, 1);
	zone_add_address(n->zone, &claims, "a.mesos.", "::1");
	for (uint16_t port = 1; port < 30; port++)
		zone_add_service(n->zone, &claims, "a.mesos.", "a.mesos.", port);
	enum dns_outcome outcome = dns_answer(&authority, query, true, &out);
	PK_ASSERT(outcome != DNS_ANSWERED ||
		  (out.len <= 1232 && memcmp(out.data, query.data, 2) == 0));
	if (outcome == DNS_FOREIGN)
		dns_fail(query, DNS_REFUSED, &out);
	zone_release(n->zone, &claims);
	pk_buf_release(&out);
}

static void tell(const struct naming *n, struct pk_bytes json)
{
	struct pk_arena arena = { .limit = 1 << 20 };
	const Mesos__Master__Event *e = message_from_json(&mesos__master__event__descriptor, json,
							  &arena, &PK_ERR_INIT);
	struct catalog *c = catalog_new(n);
	json_auto_t *saved = value_parse(json, NULL);
	struct names_file groups = { 0 };

	names_file_publish(&groups, n->zone, saved);
	names_file_publish(&groups, n->zone, NULL);
	catalog_restore(c, saved);
	for (int twice = 0; e != NULL && twice < 2; twice++)
		catalog_event(c, e);
	catalog_free(c);
	pk_arena_release(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct dns_config cfg = { 0 };
	struct pk_settings settings = { .table = &dns_settings, .to = &cfg };
	struct pk_strs ips = pk_strs_split("127.0.0.1", ",");
	const struct naming n = { &cfg, zone_new(), &ips, resolve, hash };
	struct pk_err err = PK_ERR_INIT;

	pk_opt_defaults(dns_settings.opts, dns_settings.opts_count, &cfg);
	pk_ignore(dns_config_read(&settings, "config.json", pk_bytes(data, size), &err),
		  "most inputs are none");
	if (pk_settings_set(&settings, "flag", "masters", "m", &err) == 0 &&
	    dns_config_check(&cfg, &err) == 0) {
		ask(&n, pk_bytes(data, size));
		tell(&n, pk_bytes(data, size));
	}
	zone_free(n.zone); /* asserts that every record was released */
	pk_strs_release(&ips);
	pk_opt_release(dns_settings.opts, dns_settings.opts_count, &cfg);
	return 0;
}
