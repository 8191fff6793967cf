/*
 * paddock-net - programs one node's kernel for the cluster network. It carries no traffic itself.
 */
#include "api/answer_io.h"
#include "api/program_io.h"
#include "auth/auth_io.h"
#include "base/log.h"
#include "network/overlay_api_io.h"
#include "recipes/election.h"
#include "trust/vitals_io.h"
#include "zkproto/client_io.h"

struct node {
	struct network_options o;
	struct net_loop *loop;
	struct overlay *overlay; /* NULL with --overlay=false */

	struct trust *trust;
	struct auth *auth;
	struct router router;
	struct net_http *http;
};

/* ---- the port -------------------------------------------------------------------------------- */

static void get_health(void *owner, const struct request *q)
{
	const struct node *n = owner;
	const char *trouble = n->overlay != NULL ? overlay_trouble(n->overlay) : NULL;

	answer_printf(q->http, trouble != NULL ? 503 : 200, "%s\n",
		      trouble != NULL ? trouble : "ok");
}

static void get_overlay(void *owner, const struct request *q)
{
	overlay_answer_status(((struct node *)owner)->overlay, q);
}

static void delete_node(void *owner, const struct request *q)
{
	overlay_answer_remove(((struct node *)owner)->overlay, q);
}

static void get_metrics(void *owner, const struct request *q)
{
	struct node *n = owner;
	struct pk_buf body = PK_BUF_INIT;

	overlay_expose(n->overlay, &body);
	vitals_expose(&(struct vitals){ .trust = n->trust }, &body);
	router_metrics(q->router, &body);
	answer_body(q->http, 200, MEDIA_PROMETHEUS, &body);
}

static const struct route routes[] = {
	{ "/health", "GET", REALM_OPEN, 0, get_health,
	  .help = "200 while the overlay is in force on this node; otherwise 503 with the reason.",
	  .need = NEED_PUBLIC },
	{ "/v1/overlay", "GET", REALM_OPEN, 0, get_overlay,
	  .help = "This node's subnet and MTU, and those of all other nodes.",
	  .need = NEED_VIEWER },
	{ "/v1/overlay/nodes/{node}", "DELETE", REALM_OPEN, 0, delete_node,
	  .help = "Gives back the subnet of a node that is gone for good, by its name or address.",
	  .need = NEED_ADMIN },
	{ "/metrics", "GET", REALM_OPEN, 0, get_metrics, .help = "Metrics for Prometheus.",
	  .need = NEED_VIEWER },
	ROUTE_OPENAPI(REALM_OPEN),
};

static int open_port(struct node *n, struct pk_err *err)
{
	n->router = (struct router){
		.loop = n->loop,
		.owner = n,
		.title = "Paddock cluster network",
		.routes.tables[0] = { routes, PK_COUNT(routes) },
		.access.guard = { .hostname = n->o.ip, .allowed_hosts = n->o.allowed_hosts },
	};
	router_init(&n->router);
	n->auth = auth_open(n->loop, n->trust);
	auth_attach(n->auth, &n->router);
	n->http = net_http_listen(n->loop,
				  &(struct net_http_opts){ .host = n->o.ip,
							   .port = (uint16_t)n->o.port,
							   .tls = trust_server_tls(n->trust, 0) },
				  router_request, &n->router, err);
	return n->http != NULL ? 0 : err->code;
}

/* ---- life ------------------------------------------------------------------------------------ */

static void on_overlay_changed(void *owner)
{
	const struct overlay_view *view = overlay_view(((struct node *)owner)->overlay);

	LOG_INFO("overlay.view", "subnet=%s mtu=%u nodes=%zu", subnet_text(view->self.subnet).text,
		 view->self.mtu, view->leases.count);
}

static int check_store(const char *zk, struct pk_err *err)
{
	struct election_url url;

	if (zk == NULL)
		return pk_err_set(err, PK_EINVAL,
				  "the overlay keeps its subnets in the store: give "
				  "--zk=zk://HOST:2181/mesos");
	if (election_url_parse(&url, zk, err) != 0)
		return pk_err_wrap(err, "--zk");
	int rc = zkc_io_check_servers(url.servers, err);

	election_url_release(&url);
	return rc == 0 ? 0 : pk_err_wrap(err, "--zk");
}

static int open_overlay(struct node *n, struct pk_err *err)
{
	if (!n->o.overlay)
		return 0;
	if (check_store(n->o.zk, err) != 0)
		return err->code;
	if (n->o.check)
		return overlay_check(&n->o, err);
	n->overlay = overlay_new(n->loop, &n->o, n->trust, on_overlay_changed, n, err);
	return n->overlay != NULL ? 0 : err->code;
}

static void on_ended(void *owner)
{
	struct node *n = owner;

	overlay_free(n->overlay);
	net_http_close(n->http);
	router_release(&n->router);
	auth_close(n->auth);
	trust_close(n->trust);
}

static int on_start(void *owner, struct net_loop *loop, struct pk_err *err)
{
	struct node *n = owner;

	n->loop = loop;
	if (n->o.check) {
		net_loop_stop(loop);
		return open_overlay(n, err);
	}
	if (trust_open(&n->trust, loop, n->o.security_dir, TRUST_KIND_NET, err) != 0 ||
	    open_overlay(n, err) != 0 || open_port(n, err) != 0) {
		on_ended(n);
		return err->code;
	}
	LOG_INFO("net.start", "version=%s port=%d", PADDOCK_VERSION, n->o.port);
	return 0;
}

static void stop_loop(void *owner)
{
	net_loop_stop(((struct node *)owner)->loop);
}

static void on_stop(void *owner)
{
	if (overlay_stop(((struct node *)owner)->overlay, stop_loop))
		stop_loop(owner);
}

int main(int argc, char **argv)
{
	static const struct net_daemon_ops ops = { .start = on_start,
						   .stop = on_stop,
						   .ended = on_ended };
	struct node n = { 0 };
	const struct program p = {
		.name = "paddock-net",
		.summary = "the cluster network of one node",
		.usage = "--zk=zk://HOST:PORT/mesos [--FLAG=VALUE ...]\n\n"
			 "Joins this machine to the overlay network dcos, on which each container "
			 "has "
			 "an address that all nodes and containers can reach. It runs as root and "
			 "only "
			 "programs the kernel, so traffic goes on while it is down. The overlay is "
			 "not "
			 "encrypted.",
		.speaks = "VXLAN",
		.folder = "/etc/paddock/net",
		.flags = &network_settings,
		.options = &n.o,
		.log_level = &n.o.log_level,
		.log_format = &n.o.log_format,
		.ops = &ops,
		.owner = &n,
	};

	return program_main(&p, argc, argv);
}
