/*
 * shelf/shelf_io.h - the small things that people save on the map: a table of names and JSON objects.
 *
 * The table lies in a file in --work_dir, or with --zk in the store, where all apps share it. Readers use a copy in memory,
 * which stays as it is while the store is away. Of two writes to one name, the later one wins.
 */
#ifndef PK_SHELF_SHELF_IO_H
#define PK_SHELF_SHELF_IO_H

#include "api/value.h"
#include "net/loop.h"

#define SHELF_WRITES_MAX 64 /* that may wait */

struct trust;

/* Gets NULL after a success. PK_ECLOSED: the shelf is being closed. Other codes: some entries may have been written. */
typedef void shelf_done_f(void *arg, const struct pk_err *err);

struct shelf {             /* the first member of each kind's own struct */
	json_t *entries;   /* "KIND/NAME" -> object. Both parts are percent-encoded */
	uint64_t revision; /* grows with each change of `entries` */
	bool is_shared;
	/* Takes `changes`: key -> object, or null to remove the entry. `done` may be called before this returns. */
	void (*write)(struct shelf *s, json_t *changes, shelf_done_f *done, void *arg);
	void (*close)(struct shelf *s);
};

/* Both return an owned shelf, or NULL. The first blocks while it reads the file. */
struct shelf *shelf_open_file(struct net_loop *l, const char *work_dir, struct pk_err *err);
struct shelf *shelf_open_store(struct net_loop *l, const char *url, struct trust *trust,
			       struct pk_err *err);

#endif
