#include "past/parties.h"

#include "view/describe.h"

#define SERVICES ((1u << TOPOLOGY_SERVICE) | (1u << TOPOLOGY_APP))
#define CONTROLLERS                                                                                \
	((1u << TOPOLOGY_DEPLOYMENT) | (1u << TOPOLOGY_DAEMON_SET) |                               \
	 (1u << TOPOLOGY_STATEFUL_SET) | (1u << TOPOLOGY_CRON_JOB))

static struct party party_with(const char *id, struct pk_bytes text, const char *view,
			       struct pk_buf *label)
{
	pk_buf_clear(label);
	pk_buf_add_bytes(label, text);
	return (struct party){ id, pk_buf_str(label), view };
}

struct party party_of_node(const struct graph *g, const struct map_node *n, struct pk_buf *label)
{
	/* The first of these that exists gives the name. A pod's containers have names such as "main". */
	static const unsigned wholes[] = { SERVICES, CONTROLLERS, 1u << TOPOLOGY_POD };
	struct ancestors found = { 0 };

	for (size_t i = 0; found.count == 0 && i < PK_COUNT(wholes); i++)
		found = describe_ancestors(g, n, wholes[i]);
	if (found.count > 0)
		n = found.all[0];
	return party_with(n->id, describe_label(n), topology_infos[n->topology].view, label);
}

/* An app that was removed is still the party of the links that break because of it. */
static struct party party_of_gone_service(const char *id, struct pk_buf *label)
{
	struct pk_bytes name = map_id_name(id);

	if (name.len > 1 && name.data[0] == '/')
		name = pk_bytes(name.data + 1, name.len - 1);
	return party_with(id, name, "services", label);
}

static const char *without_folder(const char *program)
{
	const char *slash = strrchr(program, '/');

	return program[0] == '/' && slash[1] != '\0' ? slash + 1 : program;
}

struct party party_of_end(const struct graph *g, const struct map_end *end, const char *service,
			  struct pk_buf *label)
{
	const struct map_node *n = graph_find(g, service != NULL ? service : end->container);
	const struct map_node *host = graph_find(g, end->host);

	if (n != NULL)
		return party_of_node(g, n, label);
	if (service != NULL)
		return party_of_gone_service(service, label);
	if (end->container != NULL) {
		struct pk_bytes id = map_id_name(end->container);

		id.len = id.len < SHORT_ID_BYTES ? id.len : SHORT_ID_BYTES;
		return party_with(end->container, id, "containers", label);
	}
	/* Each run of a short program has another pid, so programs count by their names. */
	if (end->name != NULL && *end->name != '\0')
		return (struct party){ end->name, without_folder(end->name), "processes-by-name" };
	if (host != NULL)
		return party_of_node(g, host, label);
	return (struct party){ .label = end->address != NULL ? end->address
							     : "an unknown address" };
}
