#include "flows/message.h"

void *flows_message_new(struct pk_arena *arena, const ProtobufCMessageDescriptor *type)
{
	void *message = pk_arena_alloc(arena, type->sizeof_message);

	protobuf_c_message_init(type, message);
	return message;
}

ProtobufCBinaryData flows_message_bytes(struct pk_arena *arena, struct pk_bytes bytes)
{
	return (ProtobufCBinaryData){ bytes.len, (uint8_t *)pk_arena_text(arena, bytes) };
}

Flowproto__Owner *flows_message_owner(struct pk_arena *arena, const struct flow_owner *owner)
{
	Flowproto__Owner *m = flows_message_new(arena, &flowproto__owner__descriptor);

	m->pid = owner->process.pid;
	m->name = flows_message_bytes(arena, pk_bytes_str(owner->process.name));
	m->container = flows_message_bytes(arena, pk_bytes_str(owner->container));
	return m;
}

Flowproto__Route *flows_message_route(struct pk_arena *arena, const struct flow_route *route)
{
	Flowproto__Route *m = flows_message_new(arena, &flowproto__route__descriptor);

	m->client = flows_message_bytes(arena, flow_ip_bytes(&route->client));
	m->server = flows_message_bytes(arena, flow_ip_bytes(&route->server));
	m->port = route->port;
	return m;
}

Flowproto__Counts *flows_message_counts(struct pk_arena *arena, const struct flow_counts *counts)
{
	Flowproto__Counts *m = flows_message_new(arena, &flowproto__counts__descriptor);

	m->connections = counts->connections;
	m->failed = counts->failed;
	m->bytes_sent = counts->bytes_sent;
	m->bytes_received = counts->bytes_received;
	m->retransmits = counts->retransmits;
	return m;
}
