/*
 * vips/nftables_io.h - one table of nftables: runs scripts without blocking the loop, and reports when somebody
 * else changes the table.
 */
#ifndef PK_VIPS_NFTABLES_IO_H
#define PK_VIPS_NFTABLES_IO_H

#include "base/bytes.h"
#include "net/loop.h"

struct nftables;

struct nftables_owner {
	void *owner;
	/* Reports the end of a script. `failure` is NULL if the script is in force; else nothing has changed. */
	void (*done)(void *owner, const char *failure);
	/* Reports that the table may no longer hold what the scripts wrote. It comes only between scripts. */
	net_call_f *disturbed;
};

/* Returns an owned handle, or NULL if the kernel refuses. The table's name is borrowed for life. */
struct nftables *nftables_open(struct net_loop *l, const char *table,
			       const struct nftables_owner *o, struct pk_err *err);
/* Leaves the table in the kernel. No script may be running. NULL is allowed. */
void nftables_close(struct nftables *n);

bool nftables_is_busy(const struct nftables *n);
/* Takes the script, which must change the table. No other script may be running. */
void nftables_run(struct nftables *n, struct pk_buf *script);
/* Takes the script, and blocks until it is in force. PK_EIO: nothing has changed. */
PK_CHECKED int nftables_run_now(struct pk_buf *script, struct pk_err *err);

#endif
