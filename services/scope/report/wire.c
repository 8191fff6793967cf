#include "report/wire.h"

void wire_pack(const ProtobufCMessage *message, struct pk_buf *out)
{
	size_t len = protobuf_c_message_get_packed_size(message);

	if (len > 0)
		protobuf_c_message_pack(message, pk_buf_grow(out, len));
}

static void *arena_take(void *arena, size_t bytes)
{
	return pk_arena_alloc(arena, bytes);
}

static void arena_keep(void *arena, void *memory)
{
	pk_ignore(arena, "it frees all pieces together");
	pk_ignore(memory, "it stays in the arena");
}

void *wire_unpack(const ProtobufCMessageDescriptor *type, struct pk_bytes in,
		  struct pk_arena *arena)
{
	ProtobufCAllocator allocator = { arena_take, arena_keep, arena };

	return protobuf_c_message_unpack(type, &allocator, in.len, in.data);
}

void wire_add_hello(struct pk_buf *out, const char *id, const char *hostname, const char *version)
{
	Wire__ToApp message = WIRE__TO_APP__INIT;
	Wire__Hello hello = WIRE__HELLO__INIT;

	hello.id = id;
	hello.hostname = hostname;
	hello.version = version;
	message.hello = &hello;
	wire_pack(&message.base, out);
}

void wire_add_flows(struct pk_buf *out, struct pk_bytes flows)
{
	Wire__ToApp message = WIRE__TO_APP__INIT;

	message.flows = (ProtobufCBinaryData){ flows.len, (uint8_t *)flows.data };
	wire_pack(&message.base, out);
}

static size_t pack_facts(const struct facts *f, Wire__Fact ***out, struct pk_arena *arena)
{
	if (f->count == 0)
		return 0;
	Wire__Fact *facts = pk_arena_alloc(arena, f->count * sizeof(*facts));

	*out = pk_arena_alloc(arena, f->count * sizeof(**out));
	for (uint32_t i = 0; i < f->count; i++) {
		wire__fact__init((*out)[i] = &facts[i]);
		facts[i].key = f->all[i]->key;
		facts[i].value = f->all[i]->value;
	}
	return f->count;
}

Wire__Node *wire_of_node(const struct map_node *n, enum wire_detail detail, struct pk_arena *arena)
{
	Wire__Node *out = pk_arena_alloc(arena, sizeof(*out));

	wire__node__init(out);
	out->id = n->id;
	if (n->metric_count > 0)
		out->metrics = pk_arena_alloc(arena, n->metric_count * sizeof(*out->metrics));
	for (uint32_t i = 0; i < n->metric_count; i++) {
		if (detail == WIRE_CHANGED_METRICS && !n->metrics[i]->has_changed)
			continue;
		Wire__Metric *m = pk_arena_alloc(arena, sizeof(*m));

		wire__metric__init(out->metrics[out->n_metrics++] = m);
		m->name = n->metrics[i]->name;
		m->value = n->metrics[i]->value;
		m->max = n->metrics[i]->max;
	}
	if (detail != WIRE_WHOLE_NODE)
		return out;
	out->topology = n->topology;
	out->started_ms = n->started_ms;
	out->annotates = n->annotates;
	out->n_latest = pack_facts(&n->lists[FACTS_LATEST], &out->latest, arena);
	out->n_sets = pack_facts(&n->lists[FACTS_SETS], &out->sets, arena);
	out->n_parents = pack_facts(&n->lists[FACTS_PARENTS], &out->parents, arena);
	out->n_controls = pack_facts(&n->lists[FACTS_CONTROLS], &out->controls, arena);
	out->n_adjacency = pack_facts(&n->lists[FACTS_ADJACENCY], &out->adjacency, arena);
	return out;
}

static void unpack_facts(struct map_node *n, enum fact_list list, Wire__Fact *const *facts,
			 size_t count)
{
	for (size_t i = 0; i < count; i++)
		map_node_put(n, list, facts[i]->key, facts[i]->value);
}

void wire_to_node(const Wire__Node *in, struct map_node *n)
{
	map_node_init(n, in->topology, in->id);
	n->started_ms = in->started_ms;
	n->annotates = in->annotates;
	unpack_facts(n, FACTS_LATEST, in->latest, in->n_latest);
	unpack_facts(n, FACTS_SETS, in->sets, in->n_sets);
	unpack_facts(n, FACTS_PARENTS, in->parents, in->n_parents);
	unpack_facts(n, FACTS_CONTROLS, in->controls, in->n_controls);
	unpack_facts(n, FACTS_ADJACENCY, in->adjacency, in->n_adjacency);
	for (size_t i = 0; i < in->n_metrics; i++)
		map_node_set_metric(n, in->metrics[i]->name, in->metrics[i]->value,
				    in->metrics[i]->max);
}
