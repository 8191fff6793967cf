/*
 * container/network/overlay.h - the overlay network, as paddock-net defines it for this machine. Blocks.
 *
 * The daemon keeps one file, which is a CNI configuration with three more members: `dockerNetwork` is the body
 * of the Engine's POST /networks/create, `checkSources` asks for source_filter.h,
 * and `unavailable` says why no container can join. The file
 * outlives the daemon, so a launch needs only the file. A CNI configuration or an Engine's network that the
 * administrator has made with the same name comes first.
 */
#ifndef PK_CONTAINER_OVERLAY_H
#define PK_CONTAINER_OVERLAY_H

#include <jansson.h>

#include "container/docker/engine.h"

#define OVERLAY_NETWORK "dcos"

/* Returns the owned CNI configuration, or NULL with err. It waits for a daemon that has just started. */
json_t *overlay_cni_config(struct pk_arena *a, struct pk_err *err);
/* Lets a container that CNI has attached send only from its address, if the network's definition asks for that. */
PK_CHECKED int overlay_check_sources(const Ct__Attachment *at, struct pk_err *err);
/* Creates or renews the Engine's network, if the record's container joins the overlay. It may take NET_RAW from the plan. */
PK_CHECKED int overlay_prepare_engine(const struct record *r, const struct engine *e,
				      struct pk_err *err);
/* Lets a container that the Engine has started reach itself through a VIP. */
void overlay_allow_hairpin(const struct record *r);

#endif
