#include "cli/zk/zk_context_io.h"

#include <unistd.h>

#include "base/mem.h"
#include "cli/ask_io.h"
#include "cli/gateway_io.h"
#include "cli/tls_io.h"
#include "zkproto/client_io.h"

#define SURVEY_MS 30000 /* the gateway waits for silent daemons */

static void add_servers(const json_t *list, bool tls, struct pk_buf *out)
{
	DOC_EACH (daemon, value_at(list, "daemons")) {
		const json_t *ports = value_at(daemon.at, "ports");
		const json_t *port = tls ? doc_find(ports, "name", "tls") : NULL;
		const char *host = value_str(daemon.at, "host");

		if (port == NULL)
			port = doc_find(ports, "name", "client");
		if (port != NULL && value_is(daemon.at, "kind", "store"))
			pk_buf_printf(out, strchr(host, ':') != NULL ? "%s[%s]:%d" : "%s%s:%d",
				      out->len > 0 ? "," : "", host, (int)value_int(port, "port"));
	}
}

int zk_context_find(struct remote *r, struct cli_settings *set, struct pk_buf *servers)
{
	const struct request q = { .target = "/paddock/v1/daemons", .timeout_ms = SURVEY_MS };
	json_auto_t *list = NULL;

	if (remote_gateway(r, &q, &list) != 0)
		return pk_err_wrap(&r->err, "finding the store's servers");
	set->tls = value_flag(list, "cluster.secure");
	add_servers(list, set->tls, servers);
	set->server = (char *)pk_buf_str(servers);
	if (set->ca == NULL)
		set->ca = r->context.ca_file;
	if (set->cert == NULL)
		set->cert = r->context.identity_file;
	return 0;
}

static bool means_context(const struct cli *c, struct net_loop *loop)
{
	struct ask local = { .host = "127.0.0.1", .port = ZKC_IO_PORT_DEFAULT, .word = "" };

	if (cli_variable("PADDOCK_CONTEXT") != NULL ||
	    (c->prefers_admin && access(CONTEXT_MACHINE_DIR "/identity.pem", R_OK) == 0))
		return true;
	pk_text_auto_t *current = context_current();
	if (current == NULL)
		return false;
	ask_all(loop, &local, 1, c->set.timeout_ms);
	cli_note(local.connected ? "Using the store on this machine; PADDOCK_CONTEXT=%s chooses "
				   "that of the context."
				 : "Using the store of the context %s.",
		 current);
	pk_buf_release(&local.answer);
	return !local.connected;
}

int zk_context_prefer(const struct cli *c, struct net_loop *loop, char **servers,
		      struct net_tls **tls, struct pk_err *err)
{
	struct cli for_gateway = *c, for_store = *c;
	pk_buf_auto_t found = PK_BUF_INIT;

	if (!means_context(c, loop))
		return 0;
	for_gateway.set.cert = for_gateway.set.key = NULL; /* they may be an application's */
	struct remote r = remote_on(&for_gateway, loop);
	int rc = zk_context_find(&r, &for_store.set, &found);
	if (rc == 0)
		rc = cli_tls(&for_store, tls, &r.err);
	free(*servers);
	*servers = pk_strdup(pk_buf_str(&found));
	*err = r.err;
	remote_release(&r);
	return rc;
}
