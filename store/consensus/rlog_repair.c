/* This file makes the data that were read durable, and the log ready to append. */
#include <inttypes.h>
#include <stdio.h>

#include "base/mem.h"
#include "consensus/rlog_open_impl.h"

enum { MANIFEST_BYTES = 8192 };

/* A segment made on the spot, all of it synced before it gets its name. */
static int make_segment(struct rlog *l, const struct rlog_segment_head *h, struct pk_err *err)
{
	struct disk *d = l->disk;
	char spare[DISK_NAME_BYTES_MAX], name[DISK_NAME_BYTES_MAX];
	int rc = 0;

	rlog_segment_name(name, h->number);
	if (l->spare_count > 0) {
		rlog_spare_name(spare, l->spares[--l->spare_count]);
	} else {
		rlog_spare_name(spare, l->next_spare++);
		struct disk_op create = { .kind = DISK_CREATE,
					  .name = spare,
					  .bytes = l->segment_bytes };
		rc = d->op_now(d->impl, &create, err);
	}
	memset(l->head, 0, RLOG_SEGMENT_HEAD_BYTES);
	rlog_segment_encode(l->head, &l->who, h);
	if (rc == 0)
		rc = d->write_now(d->impl, spare, 0, pk_bytes(l->head, RLOG_SEGMENT_HEAD_BYTES),
				  err);
	struct disk_op rename = { .kind = DISK_RENAME, .name = spare, .to = name };
	if (rc == 0)
		rc = d->op_now(d->impl, &rename, err);
	if (rc != 0)
		return pk_err_wrap(err, "make segment %s", name);
	*RLOG_PUSH(l->segments, l->segment_count, l->segment_cap) = (struct rlog_segment){
		.number = h->number, .first_index = h->first_index, .bytes = l->segment_bytes
	};
	l->offset = RLOG_SEGMENT_HEAD_BYTES;
	return 0;
}

/* The first manifest may have to be stored when the disk is full: their files are there from the
 * start. */
static int make_manifests(struct rlog *l, struct pk_err *err)
{
	int rc = 0;

	for (unsigned slot = 0; slot < 2 && rc == 0; slot++) {
		struct disk_op create = { .kind = DISK_CREATE,
					  .name = slot == 0 ? "manifest-1" : "manifest-2",
					  .bytes = MANIFEST_BYTES };
		if (l->manifest_file_bytes[slot] > 0 ||
		    l->disk->free_bytes(l->disk->impl) < MANIFEST_BYTES)
			continue;
		rc = l->disk->op_now(l->disk->impl, &create, err);
		l->manifest_file_bytes[slot] = MANIFEST_BYTES;
	}
	return rc;
}

int rlog_repair(struct rlog_opening *o, uint64_t secret, struct pk_err *err)
{
	struct rlog *l = o->l;
	struct disk *d = l->disk;
	int rc = 0;

	/* The data that were read may not be durable yet: the process may have died before its
	 * sync. */
	for (unsigned slot = 0; slot < 2 && rc == 0; slot++) {
		struct disk_op sync = { .kind = DISK_SYNC,
					.name = slot == 0 ? "manifest-1" : "manifest-2" };
		if (l->manifest_file_bytes[slot] > 0)
			rc = d->op_now(d->impl, &sync, err);
	}
	/* This copy of term and vote must last while the other one is written. */
	if (rc == 0 && o->any_meta)
		rc = d->op_now(
			d->impl,
			&(struct disk_op){ .kind = DISK_SYNC,
					   .name = l->meta_first == 0 ? "meta-2" : "meta-1" },
			err);
	if (rc != 0)
		return rc;
	if (!o->any_meta) {
		l->meta = (struct rlog_meta){ .key = secret };
		rc = rlog_meta_put(l, l->meta, err);
	} else if (o->copies_differ) {
		rc = rlog_meta_put(l, l->meta, err);
	}
	if (rc != 0)
		return rc;
	if (l->segment_count == 0) {
		/* new, or an installed snapshot whose new log had not been begun yet */
		struct rlog_segment_head h = { .key = l->meta.key,
					       .number = 1,
					       .first_index = 1,
					       .first_batch = 1,
					       .reset = true };
		if (l->has_manifest) {
			h.number = l->manifest_first_segment;
			h.first_index = l->manifest.index + 1;
			h.prev_term = l->manifest.term;
		}
		rc = make_segment(l, &h, err);
		l->next_index = l->start_index = o->out->start_index = h.first_index;
		l->base_term = h.prev_term;
		l->batch_number = h.first_batch;
		l->chain = 0;
		l->sealed = true;
	} else {
		/* The data that were read may not be durable yet: the process may have died before
		 * its sync. */
		char name[DISK_NAME_BYTES_MAX];
		struct rlog_segment *s = &l->segments[l->segment_count - 1];
		rlog_segment_name(name, s->number);
		struct disk_op sync = { .kind = DISK_SYNC, .name = name };
		rc = d->op_now(d->impl, &sync, err);
		/* Behind a torn batch may lie data that nobody has looked at; and a disk of larger
		 * blocks cannot go on where a smaller one stopped: begin a new segment. */
		if (rc == 0 && (o->out->torn_tail || l->offset % d->block_bytes != 0))
			rc = make_segment(l,
					  &(struct rlog_segment_head){
						  .key = l->meta.key,
						  .number = s->number + 1,
						  .first_index = l->next_index,
						  .prev_term = rlog_term_at(l, l->next_index - 1),
						  .first_batch = l->batch_number,
						  .prev_end = l->offset,
						  .chain = l->chain,
					  },
					  err);
	}
	if (rc == 0 && !l->meta.log_created) {
		struct rlog_meta next = l->meta;
		next.log_created = true;
		rc = rlog_meta_put(l, next, err);
	}
	return rc == 0 ? make_manifests(l, err) : rc;
}
