/*
 * zkproto/restore.h - the items by which a backup holds znodes, and by which ZK_MOVE_RESTORE brings them back.
 *
 *     int action, bool counts, vector of ACLs, a node as in zkproto/snapshot.h
 *
 * Backup files and the store's log hold this encoding.
 */
#ifndef PK_ZKPROTO_RESTORE_H
#define PK_ZKPROTO_RESTORE_H

#include "zkproto/snapshot.h"

#define ZK_RESTORE_ZXID_MAX (INT64_MAX / 2) /* leaves epochs for later leaders */

enum zk_restore_action {
	/* Creates a missing node with exactly this stat. A node that exists gets the data, the ACL and the type as by a
	 * write, so that none of its versions, zxids or counters falls. */
	ZK_RESTORE_PUT = 1,
	/* Creates a missing node too, but only raises the sequence counter of one that exists. */
	ZK_RESTORE_ENSURE = 2,
	/* Deletes the node if it exists. */
	ZK_RESTORE_DELETE = 3,
};

struct zk_restore_item {
	enum zk_restore_action action;
	/* The parent's stat has to count a creation, because it is not the stat that was saved with this child. */
	bool counts;
	struct zk_acls acl;
	struct zk_snapshot_node node; /* acl_index is not used */
};

void zk_restore_encode(struct pk_buf *out, const struct zk_restore_item *item);
/* Takes the next item off the front of *in. Returns 1 with *item borrowing from the input, 0 at the end, or PK_ECORRUPT. */
PK_CHECKED int zk_restore_next(struct pk_bytes *in, struct zk_restore_item *item,
			       struct pk_err *err);

bool zk_owner_is_session(int64_t owner); /* as opposed to none, a container's mark or a TTL */
/* Returns the later of two versions or sequence counters, which go on below zero after INT32_MAX. */
int32_t zk_counter_later(int32_t a, int32_t b);
/* Returns whether the path is one of /zookeeper/quota whose data the store computes. */
bool zk_path_is_quota_usage(struct pk_bytes path);

#endif
