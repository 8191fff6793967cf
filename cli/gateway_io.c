#include "cli/gateway_io.h"

#include <stdio.h>

#include "base/mem.h"
#include "cli/place_io.h"

/* A context learns of a new gateway or a new authority at its first use after so long. */
#define REFRESH_S 60

static int add_gateway(struct remote *r, const char *address, bool https)
{
	struct peers *all = &r->gateways;

	if (all->count == REMOTE_PEERS_MAX)
		return 0;
	if (peer_parse(&all->all[all->count], address, CONTEXT_GATEWAY_PORT, https, &r->err) != 0)
		return pk_err_wrap(&r->err, "the gateway's address");
	all->count++;
	return 0;
}

static void reach_through(const struct peers *gateways, const char *prefix, struct peers *out)
{
	out->count = gateways->count;
	out->current = (struct peer){ 0 };
	for (size_t i = 0; i < gateways->count; i++)
		out->all[i] = peer_below(&gateways->all[i], prefix, "");
}

static int open_tls(struct remote *r)
{
	const struct context *c = &r->context;
	const struct net_tls_opts opts = {
		.trust_file = r->cli->set.ca != NULL ? r->cli->set.ca : c->ca_file,
		.cert_file = r->cli->set.cert != NULL   ? r->cli->set.cert
			     : r->authorization == NULL ? c->identity_file
							: NULL,
		.key_file = r->cli->set.key,
		.no_verify = r->cli->set.insecure,
		.no_hostname_check = r->cli->set.insecure,
	};

	net_tls_free(r->tls);
	r->tls = net_tls_new(&opts, &r->err);
	r->tls_name = c->by_host_name ? NULL : CONTEXT_GATEWAY_NAME;
	return r->tls != NULL ? 0 : r->err.code;
}

int gateway_use_context(struct remote *r, struct context *c)
{
	int rc = 0;

	api_client_close(&r->client);
	context_release(&r->context);
	r->context = *c;
	*c = (struct context){ 0 };
	c = &r->context;
	r->gateways = (struct peers){ .what = r->gateways.what };
	for (size_t i = 0; rc == 0 && i < c->gateways.count; i++)
		rc = add_gateway(r, c->gateways.items[i], !c->plain);
	if (rc == 0 && r->gateways.count == 0)
		rc = pk_err_set(&r->err, PK_EINVAL, "no gateway is known: run paddock login URL");
	if (rc != 0)
		return rc;
	reach_through(&r->gateways, "/mesos", &r->masters);
	reach_through(&r->gateways, "/service/marathon", &r->schedulers);
	if (r->authorization == NULL && c->token != NULL) {
		r->authorization = pk_asprintf("Bearer %s", c->token);
		r->has_saved_token = true;
	}
	return r->gateways.all[0].https ? open_tls(r) : 0;
}

/* Keeps the address that the person named in front: it may be the only one that can be reached from here. */
static void learn_gateways(struct context *c, const json_t *metadata)
{
	struct pk_strs all = PK_STRS_INIT;

	pk_strs_add(&all, pk_bytes_str(c->gateways.items[0]));
	DOC_EACH (gateway, value_at(metadata, "gateways")) {
		const char *address = json_string_value(gateway.at);
		struct peer parsed;

		if (address != NULL && strcmp(address, all.items[0]) != 0 &&
		    peer_parse(&parsed, address, -1, true, NULL) == 0)
			pk_strs_add(&all, pk_bytes_str(address));
	}
	pk_strs_release(&c->gateways);
	c->gateways = all;
}

int gateway_refresh(struct remote *r)
{
	struct context *c = &r->context;
	bool of_cluster = !c->plain && !c->by_host_name;
	json_auto_t *metadata = NULL;
	int rc = remote_gateway(r, &(struct request){ .target = "/metadata" }, &metadata);

	if (rc == 0 && of_cluster)
		rc = remote_gateway(r, &(struct request){ .target = "/ca/dcos-ca.crt" }, NULL);
	if (rc != 0)
		return rc;
	if (of_cluster && !c->is_forwarded)
		learn_gateways(c, metadata);
	c->refreshed_s = net_wall_ms() / 1000;
	return context_save(c, of_cluster ? pk_buf_bytes(&r->body) : pk_bytes_str(""), &r->err);
}

static int use_saved_context(struct remote *r, struct context *c)
{
	bool is_stale = c->name != NULL && llabs(net_wall_ms() / 1000 - c->refreshed_s) > REFRESH_S;

	if (gateway_use_context(r, c) != 0)
		return r->err.code;
	if (!is_stale || r->cli->set.insecure || r->cli->set.ca != NULL)
		return 1;
	gateway_choose(r);
	pk_ignore(gateway_refresh(r), "the command's own request says what is wrong");
	return 1;
}

static int use_address(struct remote *r, const char *address)
{
	struct context c = { .gateways = pk_strs_split(address, ",") };

	c.by_host_name = true;
	return gateway_use_context(r, &c) == 0 ? 1 : r->err.code;
}

int gateway_use_named(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	const char *address = set->gateway, *name = set->context;
	struct context c;

	if (address == NULL && name == NULL && set->dir == NULL) {
		address = cli_variable("PADDOCK_GATEWAY");
		name = cli_variable("PADDOCK_CONTEXT");
	}
	if (address != NULL)
		return use_address(r, address);
	if (name == NULL)
		return 0;
	int rc = *name == '/' ? context_load_directory(&c, name, &r->err)
			      : context_load(&c, name, &r->err);
	if (rc == PK_ENOENT)
		rc = r->err.code = PK_EFOREIGN;
	return rc == 0 ? use_saved_context(r, &c) : rc;
}

int gateway_use_saved(struct remote *r)
{
	struct context c;
	int rc = context_load(&c, NULL, &r->err);

	if (rc == PK_ENOENT)
		rc = context_load_directory(&c, CONTEXT_MACHINE_DIR, &r->err);
	if (rc == PK_ENOENT)
		return 0;
	return rc == 0 ? use_saved_context(r, &c) : rc;
}

static int use_local(struct remote *r, const struct place *p)
{
	remote_use_cluster(r, &p->cluster);
	if (r->gateways.count == 0)
		return pk_err_set(
			&r->err, PK_ETIMEDOUT,
			"the gateway of the cluster in %s is not running: start it with %s",
			p->cluster.dir, p->up);
	return 0;
}

int gateway_find(struct remote *r)
{
	struct place p = PLACE_INIT;
	int rc = r->gateways.count > 0 ? 1 : gateway_use_named(r);

	if (rc != 0)
		return rc < 0 ? rc : 0;
	rc = place_find_cluster(&p, r->cli->set.dir, &r->err);
	if (rc == 0)
		rc = use_local(r, &p);
	else if (rc == PK_ENOENT && place_names_folder(r->cli->set.dir))
		rc = r->err.code = PK_EFOREIGN;
	else if (rc == PK_ENOENT && (rc = gateway_use_saved(r)) == 0)
		rc = pk_err_set(&r->err, PK_EFOREIGN,
				"no cluster is known: log in with paddock login URL, or start one "
				"here with paddock up --secure");
	place_release(&p);
	return rc < 0 ? rc : 0;
}

int remote_gateway(struct remote *r, const struct request *q, json_t **answer)
{
	int rc = gateway_find(r);

	return rc == 0 ? remote_ask_any(r, &r->gateways, q, answer) : rc;
}

void gateway_warn_of_local_cluster(const char *name)
{
	struct place p = PLACE_INIT;
	struct pk_err err = PK_ERR_INIT;

	if (place_find_cluster(&p, NULL, &err) == 0)
		cli_note(
			"The local cluster in %s comes first. To reach this one, give --context %s "
			"or set PADDOCK_CONTEXT.",
			p.cluster.dir, name);
	place_release(&p);
}
