/*
 * master/server/local_records_io.h - the records of a single master, in DIR/records.mdb (LMDB).
 *
 * The calls mean what they do in recipes/records.h. A batch is one transaction, committed on the thread
 * pool while the next is gathered.
 *
 * Key: the record's name; from 256 bytes on, a zero byte and the name's SHA-256.
 * Value: format (one byte, 1), length of the name (32 bits, little-endian), the name, the record.
 */
#ifndef PK_MASTER_LOCAL_RECORDS_IO_H
#define PK_MASTER_LOCAL_RECORDS_IO_H

#include "net/loop.h"
#include "recipes/records.h"

struct local_records;

/*
 * Opens the records, and passes each to o->record before it returns; o->loaded is not called. With
 * a NULL `dir` nothing is stored. Returns NULL with err if the directory is unusable, damaged, or
 * in use by another master.
 */
struct local_records *local_records_open(struct net_loop *l, const char *dir,
					 const struct records_owner *o, struct pk_err *err);
void local_records_free(struct local_records *r); /* not from its callbacks; NULL is allowed */

void local_records_put(struct local_records *r, struct pk_bytes name, struct pk_bytes value);
void local_records_remove(struct local_records *r, struct pk_bytes name);
void local_records_when_done(struct local_records *r, net_call_f *done, void *owner);
void local_records_flush(struct local_records *r);

#endif
