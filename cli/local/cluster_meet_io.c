#include "cli/local/cluster_meet_io.h"
#include "cli/local/cluster_secure_io.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "cli/local/cluster_make_io.h"

#define MEET_MS 1000

static bool has_our_data(const struct cluster *c, size_t i, struct pk_buf *conf,
			 struct pk_buf *envi)
{
	struct pk_bytes data = health_value(pk_buf_str(conf), "dataDir=");
	struct pk_bytes from = health_value(pk_buf_str(envi), "user.dir=");
	bool whole = data.len > 0 && data.data[0] == '/';
	pk_text_auto_t *there = pk_asprintf("%.*s/%.*s", whole ? 0 : (int)from.len, from.data,
					    (int)data.len, data.data);
	pk_text_auto_t *here = cluster_server_path(c, i, "data");

	return data.len > 0 && file_id_same(file_id_of(there), file_id_of(here));
}

size_t cluster_meet(struct cluster *c, struct net_loop *l)
{
	struct ask asks[2 * CLUSTER_SERVERS_MAX] = { 0 };
	size_t who[CLUSTER_SERVERS_MAX], count = 0, ours = 0;
	struct net_tls *tls = cluster_admin_tls(c);

	for (size_t i = 0; i < c->count; i++) {
		const struct ask a = { .host = "127.0.0.1",
				       .port = c->servers[i].ports[CLUSTER_CLIENT_PORT],
				       .tls = tls };

		c->servers[i].stranger = c->servers[i].by_hand = false;
		if (proc_alive(&c->servers[i].proc)) {
			ours++;
			continue;
		}
		who[count] = i;
		asks[2 * count] = asks[2 * count + 1] = a;
		asks[2 * count].word = "conf";
		asks[2 * count + 1].word = "envi";
		count++;
	}
	if (count > 0)
		ask_all(l, asks, 2 * count, MEET_MS);
	for (size_t n = 0; n < count; n++) {
		struct ask *a = &asks[2 * n];
		bool is_ours = a->connected && has_our_data(c, who[n], &a[0].answer, &a[1].answer);

		c->servers[who[n]].by_hand = is_ours;
		c->servers[who[n]].stranger = !is_ours &&
					      (a->connected ||
					       (tls != NULL && !cluster_port_free(a->port)));
		ours += is_ours;
		pk_buf_release(&a[0].answer);
		pk_buf_release(&a[1].answer);
	}
	net_tls_free(tls);
	return ours;
}
