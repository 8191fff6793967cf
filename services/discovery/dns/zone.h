/*
 * discovery/dns/zone.h - DNS records by name. A core.
 *
 * Several tasks may publish the same record, such as the address of the agent that they share. Each
 * holds a claim, and a record stays until its last claim is released. Adding, releasing and finding
 * take constant time. Names are in lower case and end with a dot.
 */
#ifndef PK_DISCOVERY_ZONE_H
#define PK_DISCOVERY_ZONE_H

#include "base/bytes.h"
#include "framework/dns_name.h"

enum zone_type { ZONE_A, ZONE_AAAA, ZONE_SRV };
#define ZONE_TYPES 3

struct zone_record {
	const char *name;
	const char *target; /* an address as text, or the host of an SRV record */
	enum zone_type type;
	uint16_t port; /* SRV */
};

struct zone_set { /* zero at first */
	struct zone_record **records;
	size_t count, cap;
};

struct zone;

struct zone *zone_new(void);
void zone_free(struct zone *z); /* after all claims were released */

/* Add a record to the zone and to `claims`. Text that DNS cannot carry, or that is not an address,
 * adds nothing. */
void zone_add_address(struct zone *z, struct zone_set *claims, const char *name, const char *ip);
void zone_add_service(struct zone *z, struct zone_set *claims, const char *name, const char *host,
		      uint16_t port);
void zone_release(struct zone *z, struct zone_set *claims); /* claims is empty afterwards */

/* Returns the ZONE_TYPES sets of a name, indexed by type, or NULL if the name does not exist. They
 * are borrowed until the zone changes. */
const struct zone_set *zone_find(const struct zone *z, const char *name);
bool zone_has_names_below(const struct zone *z, const char *name);
/* Visits every set of that type that is not empty. */
void zone_each(const struct zone *z, enum zone_type type,
	       void (*visit)(void *arg, const struct zone_set *set), void *arg);
uint32_t zone_changes(const struct zone *z); /* records added and removed so far */
size_t zone_count(const struct zone *z);

/* Returns a name from a query in the form above, owned. As in Mesos-DNS, "*" labels are left
 * out. */
char *zone_name(const char *asked);
/* Returns whether `name` is `domain` or below it. Both must have the form above. */
bool zone_name_within(const char *name, const char *domain);

#endif
