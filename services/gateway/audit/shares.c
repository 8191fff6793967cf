#include "audit/shares.h"

#include <sys/param.h>
#include <uthash.h>

#include "base/mem.h"

/* Only a certificate or a login names a holder, so the table has one entry for each machine or user. */
struct audit_share {
	UT_hash_handle hh;
	int64_t whole_ms; /* the time at which the holder has its whole share again */
	char holder[];
};

static struct audit_share *find(const struct audit_shares *s, const char *holder)
{
	struct audit_share *share;

	HASH_FIND_STR(s->by_holder, holder, share);
	return share;
}

int64_t audit_shares_daily_bytes(const struct audit_shares *s)
{
	return MAX(SHARE_BYTES_MIN, MIN(s->free_bytes / SHARE_FREE_SPACE_PARTS, SHARE_BYTES_MAX));
}

int64_t audit_shares_wait_ms(const struct audit_shares *s, const char *holder, int64_t now_ms)
{
	const struct audit_share *share = find(s, holder);

	return share != NULL ? MAX(0, share->whole_ms - now_ms - SHARE_PERIOD_MS + 1) : 0;
}

bool audit_shares_allow(const struct audit_shares *s, const char *holder, int64_t now_ms)
{
	return audit_shares_wait_ms(s, holder, now_ms) == 0;
}

void audit_shares_charge(struct audit_shares *s, const char *holder, int64_t bytes, int64_t now_ms)
{
	struct audit_share *share = find(s, holder);

	if (share == NULL) {
		size_t len = strlen(holder);

		share = pk_alloc(sizeof(*share) + len + 1);
		memcpy(share->holder, holder, len + 1);
		HASH_ADD_KEYPTR(hh, s->by_holder, share->holder, len, share);
	}
	share->whole_ms = MAX(share->whole_ms, now_ms) +
			  bytes * SHARE_PERIOD_MS / audit_shares_daily_bytes(s);
}

void audit_shares_release(struct audit_shares *s)
{
	struct audit_share *share = s->by_holder, *next;

	HASH_CLEAR(hh, s->by_holder);
	for (; share != NULL; share = next) {
		next = share->hh.next;
		free(share);
	}
}
