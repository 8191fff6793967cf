#include "discovery/dns/dns_packet.h"

#include <ldns/ldns.h>
#include <sys/param.h>

#include "base/mem.h"
#include "discovery/dns/naming.h"

#include "framework/group_names.h"

#define UDP_BYTES_PLAIN   512
#define UDP_BYTES_MAX     1232 /* With EDNS. This size crosses any IPv6 path unfragmented. */
#define TCP_BYTES_MAX     65535
#define RECORD_HEAD_BYTES 12 /* with its name as a pointer to the question */
#define OPT_BYTES         11
#define BADVERS_HIGH_BITS 1 /* the upper bits of rcode 16: RFC 6891, 6.1.3 */

struct reply {
	struct dns_authority *authority;
	ldns_pkt *packet;
	const ldns_rdf *asked;
	const char *apex; /* the apex of the zone that the name is in */
	size_t room;      /* bytes that records may still take */
	bool cut;
};

uint32_t dns_serial(const struct dns_authority *a)
{
	return a->first_serial + zone_changes(a->zone);
}

static ldns_rr *record_new(const struct reply *r, ldns_rdf *owner, ldns_rr_type type)
{
	ldns_rr *rr = ldns_rr_new();

	PK_ASSERT(rr != NULL && owner != NULL);
	ldns_rr_set_owner(rr, owner);
	ldns_rr_set_type(rr, type);
	ldns_rr_set_ttl(rr, (uint32_t)r->authority->cfg->ttl_s);
	return rr;
}

static ldns_rr *record_from_zone(const struct reply *r, ldns_rdf *owner,
				 const struct zone_record *record)
{
	static const ldns_rr_type types[ZONE_TYPES] = { LDNS_RR_TYPE_A, LDNS_RR_TYPE_AAAA,
							LDNS_RR_TYPE_SRV };
	static const ldns_rdf_type targets[ZONE_TYPES] = { LDNS_RDF_TYPE_A, LDNS_RDF_TYPE_AAAA,
							   LDNS_RDF_TYPE_DNAME };
	const uint16_t service[] = { 0, (uint16_t)r->authority->cfg->srv_weight, record->port };
	ldns_rr *rr = record_new(r, owner, types[record->type]);

	for (size_t i = 0; record->type == ZONE_SRV && i < PK_COUNT(service); i++)
		ldns_rr_push_rdf(rr, ldns_native2rdf_int16(LDNS_RDF_TYPE_INT16, service[i]));
	ldns_rr_push_rdf(rr, ldns_rdf_new_frm_str(targets[record->type], record->target));
	return rr;
}

/* Adds a record, and takes `rr`. Returns false if the record does not fit. */
static bool add_record(struct reply *r, ldns_pkt_section section, ldns_rr *rr)
{
	size_t bytes = RECORD_HEAD_BYTES +
		       (section != LDNS_SECTION_ANSWER ? ldns_rdf_size(ldns_rr_owner(rr)) : 0);

	for (size_t i = 0; i < ldns_rr_rd_count(rr); i++)
		bytes += ldns_rdf_size(ldns_rr_rdf(rr, i));
	if (bytes > r->room) {
		ldns_rr_free(rr);
		return false;
	}
	r->room -= bytes;
	return ldns_pkt_push_rr(r->packet, section, rr);
}

/* Adds the zone's SOA or NS record. */
static void add_apex(struct reply *r, ldns_pkt_section section, ldns_rr_type type)
{
	const struct dns_config *cfg = r->authority->cfg;
	const uint32_t numbers[] = { dns_serial(r->authority), (uint32_t)cfg->soa_refresh_s,
				     (uint32_t)cfg->soa_retry_s, (uint32_t)cfg->soa_expire_s,
				     (uint32_t)cfg->ttl_s };
	ldns_rr *rr = record_new(r,
				 section == LDNS_SECTION_ANSWER ? ldns_rdf_clone(r->asked)
								: ldns_dname_new_frm_str(r->apex),
				 type);

	ldns_rr_push_rdf(rr, ldns_dname_new_frm_str(cfg->soa_mname));
	if (type == LDNS_RR_TYPE_SOA) {
		ldns_rr_push_rdf(rr, ldns_dname_new_frm_str(cfg->soa_rname));
		for (size_t i = 0; i < PK_COUNT(numbers); i++)
			ldns_rr_push_rdf(rr,
					 ldns_native2rdf_int32(LDNS_RDF_TYPE_INT32, numbers[i]));
	}
	add_record(r, section, rr);
}

/* Adds the records from a random position on, so that clients spread over all records even if the
 * set is truncated. */
static void add_answers(struct reply *r, const struct zone_set *set)
{
	size_t first = set->count > 0 ? pk_rng_below(&r->authority->rng, set->count) : 0;

	for (size_t i = 0; i < set->count && !r->cut; i++) {
		const struct zone_record *record = set->records[(first + i) % set->count];

		r->cut = !add_record(r, LDNS_SECTION_ANSWER,
				     record_from_zone(r, ldns_rdf_clone(r->asked), record));
	}
}

static int by_target(const void *a, const void *b)
{
	return strcmp((*(struct zone_record *const *)a)->target,
		      (*(struct zone_record *const *)b)->target);
}

/* Adds one address of each family for each host of the services, as far as there is room. */
static void add_target_addresses(struct reply *r, const struct zone_set *services)
{
	struct zone_record **sorted = pk_memdup(services->records,
						services->count * sizeof(struct zone_record *));

	qsort(sorted, services->count, sizeof(struct zone_record *), by_target);
	for (size_t i = 0; i < services->count; i++) {
		const struct zone_set *host = zone_find(r->authority->zone, sorted[i]->target);

		if (host == NULL || (i > 0 && by_target(&sorted[i - 1], &sorted[i]) == 0))
			continue;
		for (int type = ZONE_A; type <= ZONE_AAAA; type++)
			if (host[type].count > 0)
				add_record(r, LDNS_SECTION_ADDITIONAL,
					   record_from_zone(
						   r, ldns_dname_new_frm_str(sorted[i]->target),
						   host[type].records[0]));
	}
	free(sorted);
}

static void answer_question(struct reply *r, const char *name, ldns_rr_type type)
{
	const struct zone_set *sets = zone_find(r->authority->zone, name);
	bool any = type == LDNS_RR_TYPE_ANY, apex = strcmp(name, r->apex) == 0;

	if (apex && (type == LDNS_RR_TYPE_SOA || type == LDNS_RR_TYPE_NS)) {
		add_apex(r, LDNS_SECTION_ANSWER, type);
		if (type == LDNS_RR_TYPE_SOA)
			add_apex(r, LDNS_SECTION_AUTHORITY, type);
		return;
	}
	if (sets != NULL && (any || type == LDNS_RR_TYPE_A))
		add_answers(r, &sets[ZONE_A]);
	if (sets != NULL && (any || type == LDNS_RR_TYPE_AAAA))
		add_answers(r, &sets[ZONE_AAAA]);
	if (sets != NULL && (any || type == LDNS_RR_TYPE_SRV) && sets[ZONE_SRV].count > 0) {
		add_answers(r, &sets[ZONE_SRV]);
		if (!r->cut)
			add_target_addresses(r, &sets[ZONE_SRV]);
	}
	if (any || ldns_pkt_ancount(r->packet) == 0)
		add_apex(r, LDNS_SECTION_AUTHORITY, LDNS_RR_TYPE_SOA);
	if (any)
		add_apex(r, LDNS_SECTION_AUTHORITY, LDNS_RR_TYPE_NS);
	/* NXDOMAIN would also deny every name below this one (RFC 8020). */
	if (sets == NULL && type != LDNS_RR_TYPE_SRV && !apex &&
	    !zone_has_names_below(r->authority->zone, name))
		ldns_pkt_set_rcode(r->packet, LDNS_RCODE_NXDOMAIN);
}

/* `query` is what `wire` decodes to, or NULL. */
static ldns_pkt *reply_new(struct pk_bytes wire, const ldns_pkt *query)
{
	ldns_pkt *reply = ldns_pkt_new();

	PK_ASSERT(reply != NULL);
	ldns_pkt_set_id(reply, LDNS_ID_WIRE(wire.data));
	ldns_pkt_set_opcode(reply, LDNS_OPCODE_WIRE(wire.data));
	ldns_pkt_set_rd(reply, LDNS_RD_WIRE(wire.data));
	ldns_pkt_set_qr(reply, true);
	if (query != NULL) {
		ldns_pkt_push_rr(reply, LDNS_SECTION_QUESTION,
				 ldns_rr_clone(ldns_rr_list_rr(ldns_pkt_question(query), 0)));
		if (ldns_pkt_edns(query))
			ldns_pkt_set_edns_udp_size(reply, UDP_BYTES_MAX);
	}
	return reply;
}

static void reply_finish(ldns_pkt *reply, struct pk_buf *out)
{
	ldns_buffer *wire = ldns_buffer_new(UDP_BYTES_MAX);

	PK_ASSERT(wire != NULL);
	ldns_status status = ldns_pkt2buffer_wire(wire, reply);
	PK_ASSERT(status == LDNS_STATUS_OK);
	pk_buf_add(out, ldns_buffer_begin(wire), ldns_buffer_position(wire));
	ldns_buffer_free(wire);
	ldns_pkt_free(reply);
}

/* Decodes a query. Returns NULL unless it has one question and no record other than that of
 * EDNS. */
static ldns_pkt *query_decode(struct pk_bytes wire)
{
	ldns_pkt *query = NULL;

	if (wire.len > DNS_QUERY_BYTES_MAX || LDNS_QDCOUNT(wire.data) != 1 ||
	    LDNS_ANCOUNT(wire.data) != 0 || LDNS_NSCOUNT(wire.data) != 0 ||
	    LDNS_ARCOUNT(wire.data) > 1)
		return NULL;
	return ldns_wire2pkt(&query, wire.data, wire.len) == LDNS_STATUS_OK ? query : NULL;
}

void dns_fail(struct pk_bytes query, enum dns_rcode rcode, struct pk_buf *out)
{
	ldns_pkt *decoded = query_decode(query), *reply = reply_new(query, decoded);

	ldns_pkt_set_rcode(reply, (uint8_t)rcode);
	reply_finish(reply, out);
	ldns_pkt_free(decoded);
}

bool dns_is_failure(struct pk_bytes reply)
{
	int rcode = LDNS_RCODE_WIRE(reply.data);

	return rcode == DNS_SERVFAIL || rcode == DNS_NOTIMP || rcode == DNS_REFUSED;
}

static void refuse_edns_version(struct pk_bytes wire, const ldns_pkt *query, struct pk_buf *out)
{
	ldns_pkt *reply = reply_new(wire, query);

	ldns_pkt_set_edns_udp_size(reply, UDP_BYTES_MAX);
	ldns_pkt_set_edns_extended_rcode(reply, BADVERS_HIGH_BITS);
	reply_finish(reply, out);
}

static bool asks_for_internet(const ldns_pkt *query)
{
	ldns_rr_class asked = ldns_rr_get_class(ldns_rr_list_rr(ldns_pkt_question(query), 0));

	return asked == LDNS_RR_CLASS_IN || asked == LDNS_RR_CLASS_ANY;
}

/* Returns the apex of our zone that holds the name, or NULL if the name is foreign. */
static const char *apex_of(const struct dns_authority *a, const char *name)
{
	if (zone_name_within(name, a->cfg->domain))
		return a->cfg->domain;
	if (zone_name_within(name, GROUP_NAMES_DOMAIN ".") &&
	    zone_has_names_below(a->zone, GROUP_NAMES_DOMAIN "."))
		return GROUP_NAMES_DOMAIN
			"."; /* a cluster without such names passes the domain on */
	return zone_name_within(name, VIP_DOMAIN) ? VIP_DOMAIN : naming_dcos_domain(name);
}

static void answer_ours(struct dns_authority *a, struct pk_bytes wire, const ldns_pkt *query,
			const char *name, bool udp, struct pk_buf *out)
{
	const ldns_rr *question = ldns_rr_list_rr(ldns_pkt_question(query), 0);
	size_t offered = ldns_pkt_edns_udp_size(query);
	size_t most = udp ? MIN(MAX(offered, UDP_BYTES_PLAIN), UDP_BYTES_MAX) : TCP_BYTES_MAX;
	struct reply r = { .authority = a,
			   .packet = reply_new(wire, query),
			   .asked = ldns_rr_owner(question),
			   .apex = apex_of(a, name) };

	r.room = most - DNS_HEADER_BYTES - (ldns_rdf_size(r.asked) + 4) -
		 (ldns_pkt_edns(query) ? OPT_BYTES : 0);
	answer_question(&r, name, ldns_rr_get_type(question));
	ldns_pkt_set_aa(r.packet, true);
	ldns_pkt_set_ra(r.packet, a->cfg->recurse_on);
	ldns_pkt_set_tc(r.packet, r.cut && udp && a->cfg->truncate_bit);
	reply_finish(r.packet, out);
}

enum dns_outcome dns_answer(struct dns_authority *a, struct pk_bytes query, bool udp,
			    struct pk_buf *out)
{
	if (query.len < DNS_HEADER_BYTES || LDNS_QR_WIRE(query.data))
		return DNS_IGNORED;
	bool standard = LDNS_OPCODE_WIRE(query.data) == LDNS_PACKET_QUERY;
	ldns_pkt *decoded = standard ? query_decode(query) : NULL;
	char *asked = decoded != NULL ? ldns_rdf2str(ldns_rr_owner(
						ldns_rr_list_rr(ldns_pkt_question(decoded), 0)))
				      : NULL;
	char *name = asked != NULL ? zone_name(asked) : NULL;
	enum dns_outcome outcome = DNS_ANSWERED;

	if (name == NULL) {
		dns_fail(query, standard ? DNS_FORMERR : DNS_NOTIMP, out);
	} else if (apex_of(a, name) == NULL) {
		pk_buf_add_str(out, name);
		outcome = DNS_FOREIGN;
	} else if (ldns_pkt_edns_version(decoded) != 0) {
		refuse_edns_version(query, decoded, out);
	} else if (!asks_for_internet(decoded)) {
		dns_fail(query, DNS_REFUSED, out);
	} else if (!a->loaded) {
		dns_fail(query, DNS_SERVFAIL, out);
	} else {
		answer_ours(a, query, decoded, name, udp, out);
	}
	free(name);
	free(asked);
	ldns_pkt_free(decoded);
	return outcome;
}

struct dns_summary dns_summarize(struct pk_bytes reply)
{
	struct dns_summary s = { .rcode = ldns_pkt_rcode2str(
					 (ldns_pkt_rcode)LDNS_RCODE_WIRE(reply.data)),
				 .answer_count = LDNS_ANCOUNT(reply.data) };
	size_t at = DNS_HEADER_BYTES;
	ldns_rr *question = NULL;

	if (LDNS_QDCOUNT(reply.data) > 0 && ldns_wire2rr(&question, reply.data, reply.len, &at,
							 LDNS_SECTION_QUESTION) == LDNS_STATUS_OK) {
		s.name = ldns_rdf2str(ldns_rr_owner(question));
		s.type = ldns_rr_type2str(ldns_rr_get_type(question));
		ldns_rr_free(question);
	}
	return s;
}

void dns_summary_release(struct dns_summary *s)
{
	free(s->name);
	free(s->type);
	free(s->rcode);
}
