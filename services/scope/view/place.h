/*
 * view/place.h - finds the node of a view in which a process, a container or an address belongs. Pure.
 */
#ifndef PK_VIEW_PLACE_H
#define PK_VIEW_PLACE_H

#include "view/view.h"

struct places { /* several only for a pod that is behind several services */
	struct view_node *all[ANCESTORS_MAX];
	size_t count;
};

/* Adds the view's own nodes, with their members. */
void place_nodes(struct view *v);
/* Finds at least one place for the end of a link, and adds a pseudo node if no other fits. */
void place_end(struct view *v, const struct map_end *end, bool is_client, struct places *out);
/* Returns whether this is the page's view of services, which also shows what belongs to none. */
bool place_shows_loose_nodes(const struct view *v);
/* Returns whether both hosts are known, and differ. */
static inline bool place_is_elsewhere(const char *host_id, const char *other_id)
{
	return host_id != NULL && other_id != NULL && strcmp(host_id, other_id) != 0;
}

/* Returns whether the options let the node through. */
bool place_passes(const struct view *v, const struct map_node *n);
/* Returns the value by which the view groups this member, or an empty text. */
struct pk_bytes place_group_name(const struct view *v, const struct map_node *member);

/* Returns whether the query's team, if it has one, may see the node. `n` may be NULL. */
bool place_is_visible(const struct view *v, const struct map_node *n);
/* Returns the pseudo node that stands for all clients, or all servers, that the team may not see. */
struct view_node *place_others(struct view *v, bool is_client);

#endif
