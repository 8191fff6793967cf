/* flowproto/message.h - builds the parts of a message Update. Each result lives in the arena. */
#ifndef PK_FLOWPROTO_MESSAGE_H
#define PK_FLOWPROTO_MESSAGE_H

#include "base/arena.h"
#include "flowproto/flow.h"
#include "flowproto/flows.pb-c.h"

/* Returns a message of protobuf-c with its defaults. */
void *flow_message_new(struct pk_arena *arena, const ProtobufCMessageDescriptor *type);
ProtobufCBinaryData flow_message_bytes(struct pk_arena *arena, struct pk_bytes bytes);
Flowproto__Owner *flow_message_owner(struct pk_arena *arena, uint32_t pid, const char *name,
				     const char *container);
Flowproto__Route *flow_message_route(struct pk_arena *arena, const struct flow_route *route);
Flowproto__Counts *flow_message_counts(struct pk_arena *arena, const struct flow_counts *counts);

#endif
