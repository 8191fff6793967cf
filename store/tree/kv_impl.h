/*
 * tree/kv_impl.h - the struct behind kv.h, for kv.c, kv_write.c and kv_export.c alone.
 */
#ifndef PK_TREE_KV_IMPL_H
#define PK_TREE_KV_IMPL_H

#include "tree/kv_lmdb.h"
#include "tree/kv_overlay.h"

struct kv_job {
	struct kv *kv;
	uint64_t step_bytes;
	const struct kv_rec *marker; /* NULL: the commit is one transaction */

	/* The first transaction makes this list of the frozen overlay's records, in key order. */
	const struct kv_rec **recs;
	bool *begins_leaf;  /* for each: it lies on another leaf than the record before it */
	size_t count, done; /* the first `done` are in their places */
	uint64_t branch_pages, written_bytes;
	bool divided; /* the journal has the others */
	bool written; /* set by the last transaction */
};

struct kv {
	struct kv_env e;
	MDB_txn *reader;           /* of the owner's thread; renewed by each commit_end */
	MDB_cursor *finder;        /* the reader's, for single keys; renewed with it */
	struct kv_gap gap;         /* around the last key that the reader did not find */
	struct kv_overlay *active; /* never NULL */
	struct kv_overlay *frozen; /* from commit_begin to commit_end; read by both threads */
	struct kv_job *job;        /* as frozen */
	uint64_t seed;             /* of the overlays' hash */
	uint32_t cursors, exports; /* open now */
	bool held_by_export;
	bool unfinished;          /* the reader sees a journal */
	struct kv_cur *cur_spare; /* the last one closed, to be used again */
};

/* Frees the job's list. If the job runs again, it begins anew. */
void kv_job_forget_plan(struct kv_job *job);

/* Grow the map until `growth` bytes fit behind what is used. No job, cursor or export is open. */
void kv_grow(struct kv *kv, uint64_t growth);

#endif
