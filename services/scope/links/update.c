/* Checks a probe's message completely, so that applying it cannot fail halfway. */
#include "links/links_impl.h"

static bool is_address(ProtobufCBinaryData field)
{
	return field.len == 4 || field.len == 16;
}

static bool is_text(ProtobufCBinaryData field)
{
	return field.len == 0 || (field.len < FLOW_NAME_BYTES && !memchr(field.data, 0, field.len));
}

static bool is_owner(const Flowproto__Owner *m)
{
	return !m || (is_text(m->name) && is_text(m->container));
}

static bool is_route(const Flowproto__Route *m)
{
	return m && is_address(m->client) && is_address(m->server) && m->port <= UINT16_MAX;
}

static bool is_flow(const Flowproto__Flow *m)
{
	return (unsigned)m->protocol <= FLOW_UDP && (unsigned)m->role <= FLOW_FORWARDER &&
	       is_owner(m->owner) && is_route(m->socket) && (!m->wire || is_route(m->wire));
}

static bool is_figures(const Flowproto__Figures *m)
{
	return (unsigned)m->failure <= FLOW_UNREACHABLE &&
	       m->n_client_ports <= FLOW_CLIENT_PORTS_MAX;
}

static bool is_namespace(const Flowproto__Namespace *m)
{
	for (size_t i = 0; i < m->n_networks; i++)
		if (!is_address(m->networks[i]->address) ||
		    m->networks[i]->prefix_bits > m->networks[i]->address.len * 8)
			return false;
	return is_text(m->container) && m->n_networks <= FLOW_NETWORKS_MAX;
}

static bool is_listener(const Flowproto__Listener *m)
{
	return (unsigned)m->protocol <= FLOW_UDP && is_address(m->address) &&
	       m->port <= UINT16_MAX && is_owner(m->owner);
}

static int check_sockets(const Flowproto__Sockets *m, struct pk_err *err)
{
	if (m->n_namespaces > FLOW_NAMESPACES_MAX || m->n_listeners > FLOW_LISTENERS_MAX)
		return pk_err_set(err, PK_ELIMIT,
				  "a probe may report %d namespaces and %d listeners",
				  FLOW_NAMESPACES_MAX, FLOW_LISTENERS_MAX);
	for (size_t i = 0; i < m->n_namespaces; i++)
		if (!is_namespace(m->namespaces[i]))
			return pk_err_set(err, PK_EPROTO,
					  "namespace %zu has a bad address or container", i);
	for (size_t i = 0; i < m->n_listeners; i++)
		if (!is_listener(m->listeners[i]))
			return pk_err_set(err, PK_EPROTO,
					  "listener %zu has a bad address, port or owner", i);
	return 0;
}

int update_check(const struct links *l, const struct probe *p, const Flowproto__Update *u,
		 struct pk_err *err)
{
	size_t held = p ? HASH_COUNT(p->flows) : 0, kept = u->whole ? 0 : held;

	if (kept + u->n_flows > FLOWS_MAX)
		return pk_err_set(err, PK_ELIMIT, "a probe may report %d flows", FLOWS_MAX);
	if (l->flow_count - held + kept + u->n_flows > LINKS_FLOWS_MAX)
		return pk_err_set(err, PK_ELIMIT, "the app keeps at most %d flows",
				  LINKS_FLOWS_MAX);
	for (size_t i = 0; i < u->n_flows; i++)
		if (!is_flow(u->flows[i]))
			return pk_err_set(err, PK_EPROTO,
					  "flow %zu has a bad address, port, role or owner", i);
	for (size_t i = 0; i < u->n_figures; i++)
		if (!is_figures(u->figures[i]))
			return pk_err_set(err, PK_EPROTO,
					  "figures %zu have a bad failure or too many ports", i);
	return u->sockets ? check_sockets(u->sockets, err) : 0;
}
