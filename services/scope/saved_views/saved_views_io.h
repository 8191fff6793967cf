/*
 * saved_views/saved_views_io.h - the small things that people save on the map: a table of names and JSON objects.
 *
 * The table lies in a file in --work_dir, or with --zk in the store, where all apps share it. Readers use a copy in memory,
 * which stays as it is while the store is away. Of two writes to one name, the later one wins.
 */
#ifndef PK_SAVED_VIEWS_SAVED_VIEWS_IO_H
#define PK_SAVED_VIEWS_SAVED_VIEWS_IO_H

#include "api/value.h"
#include "net/loop.h"

#define SAVED_VIEWS_WRITES_MAX 64 /* that may wait */

struct trust;

/* Gets NULL after a success. PK_ECLOSED: the collection is being closed. Other codes: some entries may have been written. */
typedef void saved_views_done_f(void *arg, const struct pk_err *err);

struct saved_views {       /* the first member of each kind's own struct */
	json_t *entries;   /* "KIND/NAME" -> object. Both parts are percent-encoded */
	uint64_t revision; /* grows with each change of `entries` */
	bool is_shared;
	/* Takes `changes`: key -> object, or null to remove the entry. `done` may be called before this returns. */
	void (*write)(struct saved_views *s, json_t *changes, saved_views_done_f *done, void *arg);
	void (*close)(struct saved_views *s);
};

/* Both return an owned collection, or NULL. The first blocks while it reads the file. */
struct saved_views *saved_views_open_file(struct net_loop *l, const char *work_dir,
					  struct pk_err *err);
struct saved_views *saved_views_open_store(struct net_loop *l, const char *url, struct trust *trust,
					   struct pk_err *err);

#endif
