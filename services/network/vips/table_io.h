/*
 * vips/table_io.h - keeps one of our tables in the kernel as its owner wants it.
 *
 *     table_touch ─► write ─► the script runs ─► in_force
 *                      ▲──── somebody else has changed the table, or a script has failed: the whole table again
 */
#ifndef PK_VIPS_TABLE_IO_H
#define PK_VIPS_TABLE_IO_H

#include "base/bytes.h"
#include "net/loop.h"

struct table;

struct table_owner {
	void *owner;
	/* Appends the script for the present state. Unless `whole` is set, the kernel has the last script's result,
	 * and the script may be empty. */
	void (*write)(void *owner, bool whole, struct pk_buf *script);
	/* Reports that the last script is in force. It may be NULL. */
	void (*in_force)(void *owner, bool whole);
	net_call_f *idle; /* a script has ended, with success or without */
};

struct table_figures {
	uint64_t changes, failures, restorations;
};

/* Returns an owned table, or NULL. The kernel is left as it is until the first table_touch. */
struct table *table_open(struct net_loop *l, const char *name, const struct table_owner *o,
			 struct pk_err *err);
void table_touch(struct table *t); /* tells that the owner's state has changed */
/* Begins no further script. Returns true if none is running. NULL is allowed in these two. */
bool table_stop(struct table *t);
void table_close(struct table *t); /* only while no script is running */

/* Returns why the last script has failed, or NULL. Both functions accept NULL for a table that is not kept. */
const char *table_trouble(const struct table *t);
struct table_figures table_figures(const struct table *t);

#endif
