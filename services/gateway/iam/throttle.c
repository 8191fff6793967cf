#include "iam/throttle.h"

#include <uthash.h>

#include "base/mem.h"

#define PAUSE_MS_LEAST 1000

struct throttle_count {
	UT_hash_handle hh;
	char *key; /* "USER ADDRESS"; one of the two is empty in the wider counts */
	unsigned failures;
	int64_t last_ms;
	bool has_succeeded;
};

static struct throttle_count *find(const struct throttle *t, const char *user, const char *address)
{
	char *key = pk_asprintf("%s %s", user, address);
	struct throttle_count *count;

	HASH_FIND_STR(t->counts, key, count);
	free(key);
	return count;
}

static unsigned failures_of(const struct throttle_count *count, int64_t now_ms)
{
	return count != NULL && now_ms - count->last_ms < THROTTLE_FORGET_MS ? count->failures : 0;
}

static int64_t wait_ms_of(const struct throttle_count *count, unsigned free_failures,
			  int64_t now_ms)
{
	int64_t pause_ms = PAUSE_MS_LEAST;

	if (count == NULL || failures_of(count, now_ms) < free_failures)
		return 0;
	for (unsigned n = free_failures; n < count->failures && pause_ms < THROTTLE_PAUSE_MS_MAX;
	     n++)
		pause_ms *= 2;
	pause_ms = pause_ms < THROTTLE_PAUSE_MS_MAX ? pause_ms : THROTTLE_PAUSE_MS_MAX;
	return count->last_ms + pause_ms > now_ms ? count->last_ms + pause_ms - now_ms : 0;
}

static int64_t longer(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

int64_t throttle_wait_ms(const struct throttle *t, const char *user, const char *address,
			 int64_t now_ms)
{
	const struct throttle_count *pair = find(t, user, address);
	int64_t wait_ms = wait_ms_of(pair, THROTTLE_PAIR_FREE, now_ms);
	bool is_known = pair != NULL && pair->has_succeeded;

	if (!is_known)
		wait_ms = longer(wait_ms,
				 wait_ms_of(find(t, "", address), THROTTLE_ADDRESS_FREE, now_ms));
	if (!is_known && failures_of(pair, now_ms) > 0)
		wait_ms = longer(wait_ms,
				 wait_ms_of(find(t, user, ""), THROTTLE_USER_FREE, now_ms));
	return wait_ms;
}

static void make_room(struct throttle *t)
{
	struct throttle_count *oldest = t->counts;

	if (oldest == NULL || HASH_COUNT(t->counts) < THROTTLE_COUNTS_MAX)
		return;
	HASH_DEL(t->counts, oldest);
	free(oldest->key);
	free(oldest);
}

/* Returns the count, which is now the newest. */
static struct throttle_count *touch(struct throttle *t, const char *user, const char *address,
				    int64_t now_ms)
{
	struct throttle_count *count = find(t, user, address);

	if (count != NULL) {
		HASH_DEL(t->counts, count);
	} else {
		make_room(t);
		count = pk_alloc(sizeof(*count));
		count->key = pk_asprintf("%s %s", user, address);
	}
	count->failures = failures_of(count, now_ms);
	count->last_ms = now_ms;
	HASH_ADD_KEYPTR(hh, t->counts, count->key, strlen(count->key), count);
	return count;
}

void throttle_failed(struct throttle *t, const char *user, const char *address, int64_t now_ms)
{
	touch(t, user, address, now_ms)->failures++;
	touch(t, "", address, now_ms)->failures++;
	touch(t, user, "", now_ms)->failures++;
}

/* The wider counts stay, or a guesser could clear them by logging in to an account of their own. */
void throttle_succeeded(struct throttle *t, const char *user, const char *address, int64_t now_ms)
{
	struct throttle_count *pair = touch(t, user, address, now_ms);

	pair->failures = 0;
	pair->has_succeeded = true;
}

void throttle_release(struct throttle *t)
{
	struct throttle_count *count = t->counts, *next;

	HASH_CLEAR(hh, t->counts);
	for (; count != NULL; count = next) {
		next = count->hh.next;
		free(count->key);
		free(count);
	}
}
