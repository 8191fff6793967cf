/*
 * discovery/dns/dns_packet.h - DNS questions answered from the zone. A core, and the one door to ldns.
 *
 * Answers have Mesos-DNS's form (resolver/resolver.go) where the RFCs allow it: the zone's SOA and NS
 * records stand in the authority section too, and an unknown SRV name is an empty answer, not NXDOMAIN.
 */
#ifndef PK_DISCOVERY_DNS_PACKET_H
#define PK_DISCOVERY_DNS_PACKET_H

#include "base/rng.h"
#include "discovery/dns/dns_config.h"
#include "discovery/dns/zone.h"

#define DNS_HEADER_BYTES    12
#define DNS_QUERY_BYTES_MAX 4096

enum dns_rcode { DNS_FORMERR = 1, DNS_SERVFAIL = 2, DNS_NOTIMP = 4, DNS_REFUSED = 5 };

struct dns_authority {
	const struct dns_config *cfg;
	const struct zone *zone;
	bool loaded; /* if false, answer SERVFAIL, because clients would cache an NXDOMAIN */
	uint32_t first_serial;
	struct pk_rng rng; /* varies the order of answers */
};

enum dns_outcome {
	DNS_ANSWERED, /* `out` has the reply */
	DNS_FOREIGN,  /* `out` has the name, which is in none of our domains */
	DNS_IGNORED,  /* the packet is not a query */
};

enum dns_outcome dns_answer(struct dns_authority *a, struct pk_bytes query, bool udp,
			    struct pk_buf *out);
/* Appends an error reply to a query whose outcome was DNS_FOREIGN. */
void dns_fail(struct pk_bytes query, enum dns_rcode rcode, struct pk_buf *out);
/* Returns whether the reply says that the server could not or would not answer. The reply must have
 * a whole header. */
bool dns_is_failure(struct pk_bytes reply);

struct dns_summary {               /* owns its texts, which are NULL if the reply lacks them */
	char *name, *type, *rcode; /* "web.marathon.mesos.", "SRV", "NOERROR" */
	uint16_t answer_count;
};
/* Describes a reply, which must have a whole header. */
struct dns_summary dns_summarize(struct pk_bytes reply);
void dns_summary_release(struct dns_summary *s);

/* Returns the serial of the SOA record, which rises with each change of the zone. */
uint32_t dns_serial(const struct dns_authority *a);

#endif
