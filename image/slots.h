/*
 * image/slots.h - the two root slots of a node. All calls block; paths are relative to the working
 * directory, which is the node's root. Refusals are PK_ESTATE, with a sentence for the operator.
 *
 *     empty --install--> trial --bless--> good --install (from the other slot)--> trial
 *                          | reject, or two boots without a blessing
 *                          v
 *                       rejected --settle--> empty, and the version is remembered as bad
 */
#ifndef PK_IMAGE_SLOTS_H
#define PK_IMAGE_SLOTS_H

#include "base/opt.h"
#include "image/bundle.h"
#include "image/loader.h"

struct slots {
	int lock_fd;
	int running, other;
	struct loader loader;
	struct manifest manifests[SLOT_COUNT]; /* zero for an empty slot */
	struct pk_strs bad;                    /* versions that failed here */
};

/* Reads the state of the slots. With `exclusive` it waits for other writers. Call slots_close even
 * after a failure. */
PK_CHECKED int slots_open(struct slots *s, bool exclusive, struct pk_err *err);
void slots_close(struct slots *s);

/* Returns "good", "trial" or "rejected", or NULL for an empty slot. */
const char *slots_state(const struct slots *s, int slot);

/* Verifies a bundle, writes it to the other slot, reads it back, and activates that slot. `force`
 * admits a bad version, and a kernel that secure_boot_check refuses. */
PK_CHECKED int slots_install(struct slots *s, const char *path, bool force, struct pk_err *err);
/* Marks the running slot as good, and takes its version off the bad list. */
PK_CHECKED int slots_bless(struct slots *s, struct pk_err *err);
/* Marks the running version as bad, so that the next boot uses the other slot. PK_ESTATE: the
 * running slot is good, or the other slot is not. */
PK_CHECKED int slots_reject(struct slots *s, struct pk_err *err);
/* Tells the loader that the running slot's kernel and initrd work. It needs no data partition. */
PK_CHECKED int slots_started(struct slots *s, struct pk_err *err);
/* If the other slot is rejected, remembers its version as bad and marks the slot as empty. */
PK_CHECKED int slots_settle(struct slots *s, struct pk_err *err);
/* Makes the next boot format the data partition. */
PK_CHECKED int slots_reset(struct slots *s, struct pk_err *err);

#endif
