/* Decides which flow a connection belongs to, and adds its figures to that flow. */
#include "flows/tracker_impl.h"

/* Conntrack reports a translation a moment after BPF has reported the packet. */
#define TRANSLATION_WAIT_MS 50
/* One survey finds a socket's inode, and the next one finds its process. */
#define SURVEYS_AWAITED     2
#define SURVEY_WAIT_MS      10000
/* A socket whose connect found no route is normally closed at once, which ends the wait earlier. */
#define ATTEMPT_WAIT_MS     30000

static struct binding *binding_of(const struct tracker *t, const struct socket_sample *s)
{
	return places_binding(&t->places, s->netns, s->protocol, &s->tuple.source,
			      s->tuple.source_port);
}

/* Returns the side that the ports suggest, or `otherwise` if both or neither are ephemeral. */
static enum socket_side side_by_ports(const struct flow_tuple *tuple, enum socket_side otherwise)
{
	bool is_ephemeral = flow_port_is_ephemeral(tuple->source_port);

	if (is_ephemeral == flow_port_is_ephemeral(tuple->destination_port))
		return otherwise;
	return is_ephemeral ? SOCKET_SIDE_CLIENT : SOCKET_SIDE_SERVER;
}

static enum socket_side side_of(const struct tracker *t, const struct socket_sample *s)
{
	if (s->side != SOCKET_SIDE_UNKNOWN && !s->side_is_guess)
		return s->side;
	if (s->protocol == FLOW_UDP)
		return side_by_ports(&s->tuple,
				     s->side == SOCKET_SIDE_UNKNOWN ? SOCKET_SIDE_CLIENT : s->side);

	const struct binding *b = binding_of(t, s);

	if (b && b->closed_ms == 0)
		return SOCKET_SIDE_SERVER;
	if (s->side != SOCKET_SIDE_UNKNOWN)
		return s->side;
	return side_by_ports(&s->tuple, b ? SOCKET_SIDE_SERVER : SOCKET_SIDE_CLIENT);
}

/*
 * If a namespace translates the datagrams of its own unconnected socket, BPF sees them leave for the new
 * address and the replies come from the old one. Both halves become a client of the old address.
 */
static void mend_split_conversation(const struct tracker *t, struct connection *c)
{
	struct socket_sample *s = &c->latest;
	const struct translation *sent = translations_to(t->translations, s->netns, FLOW_UDP,
							 &s->tuple);

	if (sent) {
		s->tuple = sent->before;
	} else if (translations_from(t->translations, s->netns, FLOW_UDP, &s->tuple)) {
		c->is_reply = s->side == SOCKET_SIDE_SERVER;
	} else {
		return;
	}
	s->side = SOCKET_SIDE_CLIENT;
	s->side_is_guess = false;
}

enum search { SEARCH_DONE, SEARCH_NEEDS_SURVEY, SEARCH_SUSPECTS_STRANGER };

/* A search also fails if the socket was closed meanwhile. The next dump tells the two cases apart. */
static enum search after_search(const struct tracker *t, bool was_searched, uint32_t uid)
{
	if (!was_searched)
		return SEARCH_NEEDS_SURVEY;
	return tracker_suspects_stranger(t, uid) ? SEARCH_SUSPECTS_STRANGER : SEARCH_DONE;
}

static enum search find_owner(struct tracker *t, struct connection *c, enum socket_side side)
{
	const struct socket_sample *s = &c->latest;
	bool is_server = side == SOCKET_SIDE_SERVER;
	struct binding *b = is_server || s->protocol == FLOW_UDP ? binding_of(t, s) : NULL;

	/* The process that made a UDP server's socket may have left it to a daemon. */
	if (b && b->owner && (!c->owner || (is_server && b->cookie == s->cookie))) {
		flow_owner_drop(c->owner);
		c->owner = flow_owner_hold(b->owner);
	}
	if (c->owner)
		return SEARCH_DONE;
	if (b && b->closed_ms == 0) {
		b->is_wanted |= !b->was_searched;
		return after_search(t, b->was_searched, b->uid);
	}
	if (s->inode != 0 && !connection_has_ended(c)) {
		c->is_wanted = !c->was_searched;
		return after_search(t, c->was_searched, s->uid);
	}
	return !is_server && s->source == SOCKET_FROM_DESTROY ? SEARCH_DONE : SEARCH_NEEDS_SURVEY;
}

static struct flow_tuple wire_tuple(struct tracker *t, const struct socket_sample *s,
				    struct flow_tuple *socket)
{
	*socket = s->side == SOCKET_SIDE_SERVER ? flow_tuple_reversed(&s->tuple) : s->tuple;
	if (s->side == SOCKET_SIDE_SERVER)
		return translations_inbound(t->translations, s->netns, s->protocol, socket,
					    t->now_ms);
	return translations_outbound(t->translations, s->netns, s->protocol, socket, t->now_ms);
}

static void join_flow(struct tracker *t, struct connection *c)
{
	const struct socket_sample *s = &c->latest;
	struct flow_tuple socket, wire = wire_tuple(t, s, &socket);

	c->flow = sum_get(t->sums,
			  &(struct sum_name){ .protocol = s->protocol,
					      .role = s->side == SOCKET_SIDE_SERVER ? FLOW_SERVER
										    : FLOW_CLIENT,
					      .netns = s->netns,
					      .owner = c->owner,
					      .socket = flow_tuple_route(&socket),
					      .wire = flow_tuple_route(&wire) });
	if (!c->flow)
		t->lost++;
	else if (c->has_opened)
		sum_note_client_port(c->flow, wire.source_port);
}

static bool is_due(const struct tracker *t, const struct connection *c)
{
	int64_t age_ms = t->now_ms - c->began_ms;

	if (c->latest.state == SOCKET_ATTEMPTING)
		return age_ms >= ATTEMPT_WAIT_MS;
	if (c->latest.state == SOCKET_CONNECTING)
		return age_ms >= TRACKER_HANGING_MS;
	return age_ms >= TRANSLATION_WAIT_MS;
}

bool connection_settle(struct tracker *t, struct connection *c)
{
	struct socket_sample *s = &c->latest;

	if (!is_due(t, c))
		return false;
	if (s->state == SOCKET_ATTEMPTING) {
		s->state = SOCKET_FAILED;
		s->failure = FLOW_UNREACHABLE;
	}
	if (s->protocol == FLOW_UDP && s->source == SOCKET_FROM_BPF && !c->is_reply)
		mend_split_conversation(t, c);

	const struct place *place = places_find(&t->places, s->netns);
	enum socket_side side = side_of(t, s);
	enum search search = find_owner(t, c, side);
	bool is_shared = place && place->shared_until_ms > t->now_ms;
	bool needs_survey = (search == SEARCH_NEEDS_SURVEY &&
			     t->surveys_done < c->began_in + SURVEYS_AWAITED) ||
			    (!place && t->surveys_done <= c->began_in);

	t->needs_survey |= needs_survey;
	if ((needs_survey || (search == SEARCH_SUSPECTS_STRANGER && !is_shared)) &&
	    t->now_ms - c->began_ms < SURVEY_WAIT_MS)
		return false;
	s->side = side;
	s->side_is_guess = c->is_wanted = false;
	if (!c->owner && place && !is_shared)
		c->owner = flow_owner_hold(place->owner);
	if (c->owner)
		join_flow(t, c);
	return true;
}

void connection_keep_translations(struct tracker *t, const struct connection *c)
{
	struct flow_tuple socket;

	pk_ignore(wire_tuple(t, &c->latest, &socket), "using a translation is what keeps it");
}

static void add_traffic(struct connection *c)
{
	const struct socket_sample *s = &c->latest;
	uint64_t limit = s->sent_limit - (s->side == SOCKET_SIDE_CLIENT && s->sent_limit > 0);
	uint64_t sent = s->sent < limit ? s->sent : limit;
	uint32_t retransmits = s->retransmits > c->retransmits ? s->retransmits - c->retransmits
							       : 0;

	sum_add(c->flow, (int64_t)(sent - c->sent), (int64_t)(s->received - c->received),
		retransmits, s->rtt_us);
	c->sent = sent;
	c->received = s->received;
	c->retransmits += retransmits;
}

void connection_account(struct connection *c)
{
	const struct socket_sample *s = &c->latest;
	bool was_hanging = c->is_hanging;

	if (!c->flow)
		return;
	c->is_hanging = s->state == SOCKET_CONNECTING;
	if (c->is_hanging != was_hanging)
		sum_set_hanging(c->flow, c->is_hanging);
	if (s->state == SOCKET_FAILED)
		sum_fail(c->flow, s->failure, was_hanging);
	if (!c->has_opened)
		return;
	if (!c->is_counted && !c->is_reply) {
		sum_open(c->flow);
		c->is_counted = true;
	}
	add_traffic(c);
}
