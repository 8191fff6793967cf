#include "flowproto/message.h"

void *flow_message_new(struct pk_arena *arena, const ProtobufCMessageDescriptor *type)
{
	void *message = pk_arena_alloc(arena, type->sizeof_message);

	protobuf_c_message_init(type, message);
	return message;
}

ProtobufCBinaryData flow_message_bytes(struct pk_arena *arena, struct pk_bytes bytes)
{
	return (ProtobufCBinaryData){ bytes.len, (uint8_t *)pk_arena_text(arena, bytes) };
}

Flowproto__Owner *flow_message_owner(struct pk_arena *arena, uint32_t pid, const char *name,
				     const char *container)
{
	Flowproto__Owner *m = flow_message_new(arena, &flowproto__owner__descriptor);

	m->pid = pid;
	m->name = flow_message_bytes(arena, pk_bytes_str(name));
	m->container = flow_message_bytes(arena, pk_bytes_str(container));
	return m;
}

Flowproto__Route *flow_message_route(struct pk_arena *arena, const struct flow_route *route)
{
	Flowproto__Route *m = flow_message_new(arena, &flowproto__route__descriptor);

	m->client = flow_message_bytes(arena, flow_ip_bytes(&route->client));
	m->server = flow_message_bytes(arena, flow_ip_bytes(&route->server));
	m->port = route->port;
	return m;
}

Flowproto__Counts *flow_message_counts(struct pk_arena *arena, const struct flow_counts *counts)
{
	Flowproto__Counts *m = flow_message_new(arena, &flowproto__counts__descriptor);

	m->connections = counts->connections;
	m->failed = counts->failed;
	m->bytes_sent = counts->bytes_sent;
	m->bytes_received = counts->bytes_received;
	m->retransmits = counts->retransmits;
	return m;
}
