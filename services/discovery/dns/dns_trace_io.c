#include "discovery/dns/dns_trace_io.h"

#include "discovery/dns/dns_packet.h"

void dns_trace_query(struct dns_trace *t, struct pk_bytes query)
{
	if (net_span_is_open(&t->span) || query.len < DNS_HEADER_BYTES)
		return;
	t->span = net_span_begin(PK_TRACE_NONE, NET_SPAN_SAMPLED);
	memcpy(t->query_id, query.data, sizeof(t->query_id));
}

void dns_trace_reply(struct dns_trace *t, struct pk_bytes reply, const struct net_addr *client,
		     bool forwarded)
{
	char address[NET_ADDR_TEXT_BYTES];

	if (!net_span_is_open(&t->span) || reply.len < DNS_HEADER_BYTES ||
	    memcmp(t->query_id, reply.data, sizeof(t->query_id)) != 0)
		return;
	struct dns_summary s = dns_summarize(reply);
	net_span_end(
		&t->span,
		(struct pk_span){ .name = forwarded ? "dns query, forwarded" : "dns query",
				  .kind = PK_SPAN_SERVER,
				  .error = dns_is_failure(reply) ? s.rcode : NULL,
				  .attributes = { { "dns.question.name", s.name, 0 },
						  { "dns.question.type", s.type, 0 },
						  { "dns.response_code", s.rcode, 0 },
						  { "dns.answer_count", NULL, s.answer_count },
						  { "client.address",
						    net_addr_ip_text(client, address), 0 } } });
	dns_summary_release(&s);
}
