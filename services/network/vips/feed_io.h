/*
 * vips/feed_io.h - keeps a directory equal to the leading scheduler's feed, and sends the node's reports.
 *
 * It subscribes to the updates first and then reads the whole state, so that no change falls between the two.
 * While no scheduler answers, the directory stays as it is.
 */
#ifndef PK_VIPS_FEED_IO_H
#define PK_VIPS_FEED_IO_H

#include "net/loop.h"
#include "trust/trust_io.h"
#include "vips/directory.h"

struct vip_feed;

struct vip_feed_config {                   /* everything is borrowed for the feed's life */
	const char *urls;                  /* of the schedulers, joined by commas */
	const char *credentials, *ca_file; /* may be NULL */
	const char *node;                  /* the name under which the scheduler awaits this node */
	struct trust *trust;               /* may be NULL */
};

/* Returns an owned feed, or NULL with PK_EINVAL. `changed` is called after each update of the directory. */
struct vip_feed *vip_feed_new(struct net_loop *l, const struct vip_feed_config *cfg,
			      struct directory *d, net_call_f *changed, void *owner,
			      struct pk_err *err);
void vip_feed_free(struct vip_feed *f); /* NULL is allowed */

/*
 * Reports that the update `sequence` is in force, and that the instances in the array `busy` still have
 * connections. It takes `busy`. A report is not sent if it repeats the last, or if a newer one overtakes it.
 */
void vip_feed_report(struct vip_feed *f, int64_t sequence, json_t *busy);
/* Returns why the feed does not follow a scheduler, or NULL if it does. */
const char *vip_feed_trouble(const struct vip_feed *f);

#endif
