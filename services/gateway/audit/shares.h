/*
 * audit/shares.h - how much each worker or user may add to this gateway's chain. Pure.
 *
 * A daily share is a fraction of the disk's free space, so it shrinks as the disk fills. Its holder may use
 * a whole share at once, and regains it evenly over a day.
 */
#ifndef PK_AUDIT_SHARES_H
#define PK_AUDIT_SHARES_H

#include <stdbool.h>
#include <stdint.h>

#define SHARE_FREE_SPACE_PARTS 1000
#define SHARE_BYTES_MIN        (256 << 10)
#define SHARE_BYTES_MAX        (32 << 20)
#define SHARE_PERIOD_MS        86400000

struct audit_shares {       /* zero is empty */
	int64_t free_bytes; /* the owner keeps this current */
	struct audit_share *by_holder;
};

int64_t audit_shares_daily_bytes(const struct audit_shares *s);
/* Returns how long it takes until the holder has anything left, or 0. `now_ms` is monotonic. */
int64_t audit_shares_wait_ms(const struct audit_shares *s, const char *holder, int64_t now_ms);
bool audit_shares_allow(const struct audit_shares *s, const char *holder, int64_t now_ms);
/* Counts stored bytes. The holder waits longer for those that exceed its share. */
void audit_shares_charge(struct audit_shares *s, const char *holder, int64_t bytes, int64_t now_ms);
void audit_shares_release(struct audit_shares *s);

#endif
