/*
 * report/wire.h - helpers for the messages of wire.proto. Pure.
 *
 * A probe dials WIRE_PATH as a WebSocket, and sends each Wire__ToApp as one binary message: a hello, then
 * the whole of each report, then changes, and something at least every WIRE_HEARTBEAT_MS.
 */
#ifndef PK_REPORT_WIRE_H
#define PK_REPORT_WIRE_H

#include "base/arena.h"
#include "report/node.h"
#include "report/wire.pb-c.h"

#define WIRE_PATH              "/api/probe/ws"
#define WIRE_HEARTBEAT_MS      3000
#define WIRE_MESSAGE_BYTES_MAX (32u << 20)

void wire_pack(const ProtobufCMessage *message, struct pk_buf *out); /* appends */
/* Returns the message, which lives in the arena; NULL if it is damaged or above the arena's limit. */
void *wire_unpack(const ProtobufCMessageDescriptor *type, struct pk_bytes in,
		  struct pk_arena *arena);

/* Both append one whole Wire__ToApp. */
void wire_add_hello(struct pk_buf *out, const char *id, const char *hostname, const char *version);
void wire_add_flows(struct pk_buf *out, struct pk_bytes flows);

enum wire_detail { WIRE_WHOLE_NODE, WIRE_ALL_METRICS, WIRE_CHANGED_METRICS };

/* Returns the node's message, which lives in the arena and borrows the node's texts. */
Wire__Node *wire_of_node(const struct map_node *n, enum wire_detail detail, struct pk_arena *arena);
/* Initializes *n from a message with a known topology. */
void wire_to_node(const Wire__Node *in, struct map_node *n);

/* A newer peer may know more topologies. The receiver skips their nodes. */
static inline bool wire_knows_topology(uint32_t topology)
{
	return topology > TOPOLOGY_NONE && topology < TOPOLOGIES;
}

#endif
