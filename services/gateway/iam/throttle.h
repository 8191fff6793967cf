/*
 * iam/throttle.h - slows failed logins down. A core.
 *
 * Failures are counted for the pair of user and address, for the address, and for the user. Beyond a count's free
 * failures, the next attempt must wait: one second, then twice as long each time, up to a minute.
 *
 * A stranger cannot lock a user out. The user's count holds up only addresses that have failed for that user
 * themselves, and the address's count spares users who have logged in from there.
 */
#ifndef PK_IAM_THROTTLE_H
#define PK_IAM_THROTTLE_H

#include "base/bytes.h"

#define THROTTLE_PAIR_FREE    5
#define THROTTLE_USER_FREE    10
#define THROTTLE_ADDRESS_FREE 20
#define THROTTLE_PAUSE_MS_MAX 60000
#define THROTTLE_FORGET_MS    3600000 /* after the last failure */
#define THROTTLE_COUNTS_MAX   65536   /* beyond this, the oldest makes room */

struct throttle { /* zero is empty */
	struct throttle_count *counts;
};

/* Returns how long this attempt must wait; 0 if it may be made. */
int64_t throttle_wait_ms(const struct throttle *t, const char *user, const char *address,
			 int64_t now_ms);
void throttle_failed(struct throttle *t, const char *user, const char *address, int64_t now_ms);
void throttle_succeeded(struct throttle *t, const char *user, const char *address, int64_t now_ms);
void throttle_release(struct throttle *t);

#endif
