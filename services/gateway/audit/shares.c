#include "audit/shares.h"

#include <sys/param.h>
#include <uthash.h>

#include "base/mem.h"

/* Ids come from certificates, so the table has one entry for each machine. */
struct audit_share {
	UT_hash_handle hh;
	int64_t whole_ms; /* the time at which the node has its whole share again */
	char node_id[];
};

static struct audit_share *find(const struct audit_shares *s, const char *node_id)
{
	struct audit_share *share;

	HASH_FIND_STR(s->by_node, node_id, share);
	return share;
}

int64_t audit_shares_daily_bytes(const struct audit_shares *s)
{
	return MAX(SHARE_BYTES_MIN, MIN(s->free_bytes / SHARE_FREE_SPACE_PARTS, SHARE_BYTES_MAX));
}

bool audit_shares_allow(const struct audit_shares *s, const char *node_id, int64_t now_ms)
{
	const struct audit_share *share = find(s, node_id);

	return share == NULL || share->whole_ms - now_ms < SHARE_PERIOD_MS;
}

void audit_shares_charge(struct audit_shares *s, const char *node_id, int64_t bytes, int64_t now_ms)
{
	struct audit_share *share = find(s, node_id);

	if (share == NULL) {
		size_t len = strlen(node_id);

		share = pk_alloc(sizeof(*share) + len + 1);
		memcpy(share->node_id, node_id, len + 1);
		HASH_ADD_KEYPTR(hh, s->by_node, share->node_id, len, share);
	}
	share->whole_ms = MAX(share->whole_ms, now_ms) +
			  bytes * SHARE_PERIOD_MS / audit_shares_daily_bytes(s);
}

void audit_shares_release(struct audit_shares *s)
{
	struct audit_share *share = s->by_node, *next;

	HASH_CLEAR(hh, s->by_node);
	for (; share != NULL; share = next) {
		next = share->hh.next;
		free(share);
	}
}
