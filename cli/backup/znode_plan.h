/*
 * cli/backup/znode_plan.h - what a restore changes in a store: the difference between two sets of znodes. Pure.
 */
#ifndef PK_CLI_BACKUP_ZNODE_PLAN_H
#define PK_CLI_BACKUP_ZNODE_PLAN_H

#include "cli/backup/znodes.h"

struct znode_wish {
	const char *path; /* the subtree to restore, with its quotas; "/" for all */
	bool prunes;      /* later znodes in the saved subtrees are deleted */
	int32_t advance;  /* is added to each saved sequence counter */
};

enum znode_change {
	ZNODE_CREATE,
	ZNODE_OVERWRITE, /* the data, the ACL or the type differs */
	ZNODE_RAISE,     /* only a counter or a version is lower than the saved one */
	ZNODE_DELETE,
	ZNODE_KEEP, /* the backup lacks the znode, and it stays */
	ZNODE_CHANGES,
};

struct znode_step {
	enum znode_change change;
	struct zk_restore_item item;
};

struct znode_plan {               /* zero is empty */
	struct znode_step *steps; /* in the order in which they must be taken */
	size_t count, room;
	size_t totals[ZNODE_CHANGES];
};

/* Fills an empty plan, which borrows from both sets. PK_ENOENT: the backup lacks the path. PK_ESTATE: an ephemeral znode is
 * in the way. */
PK_CHECKED int znode_plan_make(struct znode_plan *plan, const struct znodes *saved,
			       const struct znodes *present, const struct znode_wish *wish,
			       struct pk_err *err);
/* Appends the items of one request, from step `first` on. Returns the first step of the next request. */
size_t znode_plan_encode(const struct znode_plan *plan, size_t first, struct pk_buf *out);
void znode_plan_release(struct znode_plan *plan);

/* Returns a zxid beyond those that the saved cluster is likely to have reached in the `age_ms` since the backup. */
int64_t znode_plan_zxid(const struct znodes *saved, int64_t age_ms);

#endif
