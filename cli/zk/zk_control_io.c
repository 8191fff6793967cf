#include "cli/zk/zk_control_io.h"

#include "seed/seed.h"

#define REPLY_MS 60000 /* a reply may wait for a commit on a slow disk */

static int judge(const struct zk_move_reply *reply, struct pk_err *err)
{
	if (reply->outcome == ZK_MOVE_DONE)
		return 0;
	if (reply->outcome == ZK_MOVE_DENIED)
		return pk_err_set(
			err, PK_EAUTH,
			"the store wants its administrator: give --auth digest:super:PASSWORD, or "
			"list this machine in its paddock.migrateFrom");
	return pk_err_set(err, reply->outcome == ZK_MOVE_LATER ? PK_ETIMEDOUT : PK_ESTATE, "%.*s",
			  (int)reply->text.len, reply->text.data);
}

static const char *digest_login(const struct pk_strs *logins)
{
	for (size_t i = 0; i < logins->count; i++)
		if (seed_suffix(logins->items[i], "digest:") != NULL)
			return seed_suffix(logins->items[i], "digest:");
	return "";
}

int zk_control_connect(struct zk_control *c, const char *server, struct pk_err *err)
{
	const struct cli_settings *set = &c->cli->set;
	char host[ZKC_IO_HOST_BYTES];
	struct net_connect_opts opts = { .host = host,
					 .timeout_ms = set->timeout_ms,
					 .tls = c->tls };
	struct pk_err silence = PK_ERR_INIT;
	struct zk_move_reply reply;

	zk_control_close(c);
	if (net_host_port_parse(server, ZKC_IO_PORT_DEFAULT, host, sizeof(host), &opts.port, err) !=
	    0)
		return err->code;
	c->client = zk_move_client_open(c->loop, &opts);
	if (zk_move_client_hello(c->client, digest_login(&set->auth), set->timeout_ms, &reply,
				 &silence) != 0)
		return pk_err_set(err, PK_ETIMEDOUT, "%s does not answer as a Paddock store: %s",
				  server, silence.text);
	return judge(&reply, err);
}

int zk_control_ask(struct zk_control *c, enum zk_move_op op, struct pk_bytes arguments,
		   struct pk_bytes *body, struct pk_err *err)
{
	struct pk_err silence = PK_ERR_INIT;
	struct zk_move_reply reply;

	*body = PK_BYTES_NONE;
	if (c->session != NULL && zks_interrupted(c->session))
		return pk_err_set(err, PK_ESTATE, "interrupted");
	if (zk_move_client_ask(c->client, op, arguments, REPLY_MS, &reply, &silence) != 0)
		return pk_err_set(err, PK_ETIMEDOUT, "the store did not answer: %s", silence.text);
	*body = reply.body;
	return judge(&reply, err);
}

void zk_control_close(struct zk_control *c)
{
	zk_move_client_close(c->client, 0);
	c->client = NULL;
}
