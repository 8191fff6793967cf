/*
 * marathon/api/network_view.h - services and instances in the form of the network's feed, which network.h describes.
 */
#ifndef PK_MARATHON_NETWORK_VIEW_H
#define PK_MARATHON_NETWORK_VIEW_H

#include "marathon/engine.h"

/* Returns the instance's state. `led_at` is the time at which this scheduler began to lead. */
enum network_state network_state_of(const struct instance *i, int64_t led_at);
/* Returns whether a port of this version has a label such as VIP_0. */
bool network_has_vips(struct marathon *m, struct spec *spec);
bool network_has_own_address(struct marathon *m, struct spec *spec);
/* Both return owned. A deleted service without instances gives NULL. `address` may be NULL. */
json_t *network_view_service(struct marathon *m, const struct service *s);
json_t *network_view_instance(struct marathon *m, const struct instance *i, const char *address);
/* Return owned: the id and the record of the instance that only leads a member's name to that address. */
json_t *network_view_name_id(const struct service *s, const char *number);
json_t *network_view_name(const struct service *s, const char *number, json_t *address);

#endif
