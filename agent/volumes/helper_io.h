/*
 * agent/volumes/helper_io.h - one run of paddock-transfer, with its input and output on the loop.
 *
 * No callback runs inside a call of the owner's, and each may free the helper.
 */
#ifndef PK_AGENT_HELPER_IO_H
#define PK_AGENT_HELPER_IO_H

#include "base/bytes.h"
#include "net/loop.h"
#include "transfer/transfer.h"

struct helper;

struct helper_ops {                                            /* only on_end is required */
	void (*on_output)(void *owner, struct pk_bytes piece); /* an empty piece ends the output */
	void (*on_drain)(void *owner);                         /* helper_write had returned false */
	/* The process has ended, and all its output was delivered. `err` is NULL after a success. */
	void (*on_end)(void *owner, const struct pk_err *err);
};

/* Starts the job `name` with the paths and numbers of `job`. Returns owned, or NULL with err. */
struct helper *helper_start(struct net_loop *l, const char *name, const struct transfer_job *job,
			    const struct helper_ops *ops, void *owner, struct pk_err *err);
/* Kills the process if it runs. No callback follows. NULL is allowed. */
void helper_free(struct helper *h);

/* Copies input. Returns false when the caller should wait for on_drain. */
bool helper_write(struct helper *h, struct pk_bytes piece);
void helper_end_input(struct helper *h);
void helper_pause_output(struct helper *h, bool paused);
const struct transfer_report *helper_report(
	const struct helper *h); /* borrowed; its counters change */

#endif
