#include "cli/local/cluster_make_io.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/ports.h"
#include "cli/local/cluster_secure_io.h"

#define BLOCK_STEP     1000 /* between blocks of ports that are tried */
#define BLOCK_FIRST    USUAL_PORT_STORE
#define BLOCK_SECOND   12181
#define BLOCK_LAST     31181
#define PORT_KIND_STEP 100 /* client ports at base, peer ports at base + 100, ... */

bool cluster_port_free(uint16_t port)
{
	struct sockaddr_in sa = { .sin_family = AF_INET,
				  .sin_port = htons(port),
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	int on = 1;
	bool ok;

	if (fd < 0)
		return false;
	/* as the server does: ports of connections that have ended are free */
	pk_ignore(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), "then fewer are free");
	ok = bind(fd, (struct sockaddr *)&sa, sizeof(sa)) == 0;
	pk_ignore(close(fd), "nothing was written");
	return ok;
}

/* The port that is taken, or 0 when the whole block is ours to use. */
static int take_block(struct cluster *c, int base)
{
	for (size_t i = 0; i < c->count; i++) {
		for (int kind = 0; kind < CLUSTER_PORTS; kind++) {
			int port = base + kind * PORT_KIND_STEP + (int)i;

			if (port > 65535 || !cluster_port_free((uint16_t)port))
				return port;
			c->servers[i].ports[kind] = (uint16_t)port;
		}
	}
	return 0;
}

int cluster_ports_choose(struct cluster *c, int base_port, struct pk_err *err)
{
	int base = base_port != 0 ? base_port : BLOCK_FIRST;

	for (;;) {
		int taken = take_block(c, base);

		if (taken == 0)
			return 0;
		if (base_port != 0)
			return pk_err_set(err, PK_EEXIST,
					  "port %d is taken: give another --base-port", taken);
		base = base == BLOCK_FIRST ? BLOCK_SECOND : base + BLOCK_STEP;
		if (base > BLOCK_LAST)
			return pk_err_set(err, PK_EEXIST,
					  "no block of free ports: give --base-port");
	}
}

int cluster_make_data(const struct cluster *c, size_t i, struct pk_err *err)
{
	pk_text_auto_t *data = cluster_server_path(c, i, "data");
	pk_text_auto_t *myid = cluster_server_path(c, i, "data/myid");
	pk_text_auto_t *number = pk_asprintf("%d\n", c->servers[i].id);

	if (access(data, F_OK) == 0)
		return 0;
	int rc = pk_dir_make(data, FILE_DIR_MODE, err);
	return rc == 0 ? file_write(myid, pk_bytes_str(number), err) : rc;
}

static int write_config(const struct cluster *c, size_t i, const struct pk_strs *lines,
			struct pk_err *err)
{
	const struct cluster_server *s = &c->servers[i];
	pk_buf_auto_t text = PK_BUF_INIT;
	pk_text_auto_t *cfg = cluster_server_path(c, i, "zoo.cfg");
	int rc = cluster_make_data(c, i, err);

	pk_buf_printf(
		&text,
		"# Server %d of a local cluster, written once by `paddock up`: what you change "
		"here "
		"stays.\n"
		"# Paths begin at the cluster's directory. By hand: cd there, then paddock-store "
		"server.%d/zoo.cfg\n"
		"tickTime=2000\ninitLimit=10\nsyncLimit=5\n"
		"dataDir=server.%d/data\ndatadir.autocreate=false\n"
		"clientPort=%u\nclientPortAddress=127.0.0.1\nmaxClientCnxns=0\n"
		"admin.serverAddress=127.0.0.1\nadmin.serverPort=%u\n"
		"metricsProvider.className="
		"org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n"
		"metricsProvider.httpHost=127.0.0.1\nmetricsProvider.httpPort=%u\n"
		"4lw.commands.whitelist=*\nextendedTypesEnabled=true\n",
		s->id, s->id, s->id, s->ports[CLUSTER_CLIENT_PORT], s->ports[CLUSTER_ADMIN_PORT],
		s->ports[CLUSTER_METRICS_PORT]);
	for (size_t n = 0; c->count > 1 && n < c->count; n++)
		pk_buf_printf(&text, "server.%d=127.0.0.1:%u:%u;127.0.0.1:%u\n", c->servers[n].id,
			      c->servers[n].ports[CLUSTER_PEER_PORT],
			      c->servers[n].ports[CLUSTER_ELECTION_PORT],
			      c->servers[n].ports[CLUSTER_CLIENT_PORT]);
	if (cluster_is_secure(c))
		pk_buf_printf(&text, "paddock.securityDir=security/server.%d\n", s->id);
	for (size_t n = 0; n < lines->count; n++)
		pk_buf_printf(&text, "%s\n", lines->items[n]);
	return rc == 0 ? file_write(cfg, pk_buf_bytes(&text), err) : rc;
}

int cluster_make(struct cluster *c, size_t count, int base_port, const struct pk_strs *lines,
		 struct pk_err *err)
{
	int rc;

	PK_ASSERT(count >= 1 && count <= CLUSTER_SERVERS_MAX);
	c->count = count;
	for (size_t i = 0; i < count; i++)
		c->servers[i] = (struct cluster_server){ .id = (int)i + 1 };
	rc = cluster_ports_choose(c, base_port, err);
	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = write_config(c, i, lines, err);
	if (rc != 0)
		return rc;
	cluster_set_home(c, c->dir);
	return cluster_save(c, err);
}
