/*
 * view/feed.h - the messages that keep one reader's copy of a view current. Pure.
 *
 * A feed remembers a hash of everything that it has written, and writes only what differs in the next view. So
 * a slow reader skips states and never builds up a queue. A change of shape is always written at once. On a large
 * map, nodes and links whose figures alone have changed take turns.
 */
#ifndef PK_VIEW_FEED_H
#define PK_VIEW_FEED_H

#include "view/view.h"

#define FEED_SUMMARIES_AT_ONCE                                                                     \
	1000 /* about so many changes of figures are in one message of Scope's */
#define FEED_FIGURES_AT_ONCE 4000 /* and in one of the page's */

struct feed;

struct feed *view_feed_new(void);
void view_feed_free(struct feed *f); /* NULL is allowed */

/* Both write members into the open object, and return false if nothing has changed. The first call writes
 * everything, and `reset`. A feed keeps to one of the two. */
bool feed_write_summaries(struct feed *f, const struct view *v, struct pk_json *out);
/* With `figures_later`, the first message of a large map leaves the figures to the following ones, and its
 * links name their ends by their places in the list of nodes. */
bool feed_write_map(struct feed *f, const struct view *v, bool figures_later, struct pk_json *out);
/* Returns whether the last message left changes of figures to later ones. */
bool feed_is_behind(const struct feed *f);

#endif
