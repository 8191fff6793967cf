/* Asks the gateways in their order, each a moment after the one before, and takes the first that answers. */
#include "cli/gateway_io.h"

#define HEAD_START_MS 100

struct attempt {
	struct choice *choice;
	struct api_client client;
};

struct choice {
	struct remote *remote;
	struct attempt attempts[REMOTE_PEERS_MAX];
	size_t begun, ended;
};

static void on_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct attempt *attempt = owner;
	struct peers *gateways = &attempt->choice->remote->gateways;

	pk_ignore(err, "the command's own request says what is wrong");
	attempt->choice->ended++;
	if (a != NULL && gateways->current.port == 0)
		gateways->current = gateways->all[attempt - attempt->choice->attempts];
}

static void begin_next(void *owner)
{
	static const struct net_http_call_ops ops = { .on_done = on_done };
	struct choice *c = owner;
	struct remote *r = c->remote;
	const struct net_http_ask ask = { .method = "GET",
					  .target = "/health",
					  .timeout_ms = r->timeout_ms };

	if (c->begun == r->gateways.count)
		return;
	struct attempt *attempt = &c->attempts[c->begun];
	attempt->choice = c;
	if (remote_connect(r, &r->gateways.all[c->begun++], &attempt->client) == 0)
		api_client_call(&attempt->client, ask, "application/json", &ops, attempt);
	else
		c->ended++;
}

void gateway_choose(struct remote *r)
{
	struct choice c = { .remote = r };

	if (r->gateways.count < 2 || r->gateways.current.port != 0)
		return;
	struct net_timer *timer = net_timer_new(r->loop, begin_next, &c);
	net_timer_start(timer, 0, HEAD_START_MS);
	while (r->gateways.current.port == 0 && c.ended < r->gateways.count)
		net_loop_turn(r->loop, true);
	net_timer_free(timer);
	for (size_t i = 0; i < c.begun; i++)
		api_client_close(&c.attempts[i].client);
}
