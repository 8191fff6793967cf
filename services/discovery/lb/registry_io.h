/*
 * discovery/lb/registry_io.h - the instances of all services, registered in Consul or etcd.
 *
 * A round lists what is there, adds what is missing and removes what is ours and no longer wanted. So
 * nothing is remembered here, and a registry that lost its data is filled again.
 *
 *     Consul   a service "shop-web" for /shop/web, its id below "paddock:FRAMEWORK:"
 *     etcd     PREFIX/FRAMEWORK/shop-web:TASK:ADDRESS:PORT, with app, task, host and port as JSON
 *
 * Ports after the first have their name or index added: "shop-web-admin".
 * Source: Consul's /v1/agent/service API; etcd's v3 JSON gateway.
 */
#ifndef PK_DISCOVERY_REGISTRY_IO_H
#define PK_DISCOVERY_REGISTRY_IO_H

#include "discovery/lb/lb_config.h"
#include "discovery/lb/services.h"
#include "net/loop.h"

enum registry_kind { REGISTRY_CONSUL, REGISTRY_ETCD };
#define REGISTRY_KINDS 2

struct registry;

/* Returns an owned registry, which borrows `services` for its life, or NULL with PK_EINVAL in
 * `err`. */
struct registry *registry_open(struct net_loop *l, enum registry_kind kind,
			       const struct lb_config *cfg, const struct services *services,
			       struct pk_err *err);
void registry_close(struct registry *r); /* registrations stay; NULL is allowed */
/* Asks for a round soon. A round that fails is repeated. */
void registry_sync(struct registry *r);

#endif
