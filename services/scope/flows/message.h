/* flows/message.h - builds the parts of a message Update. Each result lives in the arena. */
#ifndef PK_FLOWS_MESSAGE_H
#define PK_FLOWS_MESSAGE_H

#include "base/arena.h"
#include "flowproto/flows.pb-c.h"
#include "flows/owner.h"

/* Returns a message of protobuf-c with its defaults. */
void *flows_message_new(struct pk_arena *arena, const ProtobufCMessageDescriptor *type);
ProtobufCBinaryData flows_message_bytes(struct pk_arena *arena, struct pk_bytes bytes);
Flowproto__Owner *flows_message_owner(struct pk_arena *arena, const struct flow_owner *owner);
Flowproto__Route *flows_message_route(struct pk_arena *arena, const struct flow_route *route);
Flowproto__Counts *flows_message_counts(struct pk_arena *arena, const struct flow_counts *counts);

#endif
