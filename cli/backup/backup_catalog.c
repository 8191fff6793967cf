#include "cli/backup/backup_catalog.h"

#include <time.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "base/mutant.h"
#include "cli/tasks/state.h"

#define HOUR_MS 3600000LL
#define DAY_MS  (24 * HOUR_MS)

const char *const backup_period_names[BACKUP_PERIODS] = { "last",   "hourly",  "daily",
							  "weekly", "monthly", "yearly" };

struct backup_entry *backup_catalog_add(struct backup_catalog *c, const char *id,
					const char *cluster, int64_t time_ms)
{
	size_t at = c->count++;

	c->all = pk_realloc(c->all, c->count * sizeof(*c->all));
	for (; at > 0 && c->all[at - 1].time_ms > time_ms; at--)
		c->all[at] = c->all[at - 1];
	c->all[at] = (struct backup_entry){ .id = pk_strdup(id),
					    .cluster = pk_strdup(cluster),
					    .time_ms = time_ms };
	return &c->all[at];
}

void backup_catalog_release(struct backup_catalog *c)
{
	for (size_t i = 0; i < c->count; i++) {
		free(c->all[i].id);
		free(c->all[i].cluster);
		pk_strs_release(&c->all[i].saved);
		pk_strs_release(&c->all[i].lacking);
	}
	free(c->all);
	*c = (struct backup_catalog){ 0 };
}

/* ---- the choice ---- */

struct backup_entry *backup_catalog_choose(const struct backup_catalog *c, struct backup_wish wish,
					   struct pk_err *err)
{
	struct backup_entry *newest = NULL;
	bool is_ambiguous = false;

	for (size_t i = c->count; i-- > 0;) {
		struct backup_entry *b = &c->all[i];

		if (b->time_ms > wish.until_ms || (wish.id != NULL && strcmp(b->id, wish.id) != 0))
			continue;
		if (wish.cluster != NULL && strcmp(b->cluster, wish.cluster) == 0)
			return b;
		newest = newest != NULL ? newest : b;
		is_ambiguous |= strcmp(b->cluster, newest->cluster) != 0;
	}
	if (newest != NULL && !is_ambiguous)
		return newest;
	if (is_ambiguous)
		pk_err_set(err, PK_EINVAL,
			   "the repository has backups of several clusters: name one of paddock "
			   "backups list by --id");
	else if (wish.id != NULL)
		pk_err_set(err, PK_ENOENT,
			   "the repository has no backup %s: see paddock backups list", wish.id);
	else if (c->count > 0)
		pk_err_set(err, PK_ENOENT, "the oldest backup is of %s: name a later --time",
			   stamp_time(c->all[0].time_ms).text);
	else
		pk_err_set(err, PK_ENOENT, "the repository has no backup");
	return NULL;
}

struct backup_entry *backup_catalog_before(const struct backup_catalog *c,
					   const struct backup_entry *later, const char *service)
{
	for (size_t i = (size_t)(later - c->all); i-- > 0;) {
		struct backup_entry *b = &c->all[i];

		if (strcmp(b->cluster, later->cluster) == 0 &&
		    (service == NULL || !b->is_listed || pk_strs_has(&b->saved, service)))
			return b;
	}
	return NULL;
}

/* ---- retention ---- */

struct retention {
	struct backup_catalog *catalog;
	const char *cluster;
	const struct backup_keep *keep;
	int64_t now_ms;
};

/* Returns a number that is the same for all times of one period. Weeks begin on Monday, and 1970 began on a Thursday. */
static int64_t period_of(int64_t time_ms, enum backup_period period)
{
	struct tm date = { 0 };

	gmtime_r(&(time_t){ time_ms / 1000 }, &date);
	const int64_t numbers[BACKUP_PERIODS] = {
		[BACKUP_LAST] = time_ms,
		[BACKUP_HOURLY] = time_ms / HOUR_MS,
		[BACKUP_DAILY] = time_ms / DAY_MS,
		[BACKUP_WEEKLY] = (time_ms / DAY_MS + 3) / 7,
		[BACKUP_MONTHLY] = date.tm_year * 12LL + date.tm_mon,
		[BACKUP_YEARLY] = date.tm_year,
	};
	return numbers[period];
}

static bool is_judged(const struct retention *r, const struct backup_entry *b)
{
	return strcmp(b->cluster, r->cluster) == 0 && b->is_listed && b->time_ms <= r->now_ms;
}

/* Applies the rules to the backups that have the service's volumes, or to all if it is NULL. */
static void keep_for(const struct retention *r, const char *service)
{
	for (int period = 0; period < BACKUP_PERIODS; period++) {
		int64_t left = r->keep->counts[period], last = INT64_MAX;

		if (period == BACKUP_LAST && left < 1)
			left = 1;
		for (size_t i = r->catalog->count; left > 0 && i-- > 0;) {
			struct backup_entry *b = &r->catalog->all[i];

			if (!is_judged(r, b) || period_of(b->time_ms, period) == last ||
			    (service != NULL && !pk_strs_has(&b->saved, service)))
				continue;
			b->is_kept = true;
			last = period_of(b->time_ms, period);
			left--;
		}
	}
}

static bool has_chosen(const struct backup_entry *b, const char *service)
{
	for (size_t i = 0; i < b->lacking.count; i++)
		if (service_is_within(service, b->lacking.items[i]))
			return !MUTANT(backup_of_failing_service_expires);
	return pk_strs_has(&b->saved, service);
}

void backup_catalog_mark_kept(struct backup_catalog *c, const char *cluster,
			      const struct backup_keep *keep, int64_t now_ms)
{
	const struct retention r = { c, cluster, keep, now_ms };
	const struct backup_entry *newest = NULL;
	json_auto_t *seen = json_object();

	for (size_t i = 0; i < c->count; i++) {
		c->all[i].is_kept = !is_judged(&r, &c->all[i]);
		newest = c->all[i].is_kept ? newest : &c->all[i];
	}
	keep_for(&r, NULL);
	for (size_t i = 0; newest != NULL && i < c->count; i++) {
		for (size_t k = 0; k < c->all[i].saved.count; k++) {
			const char *service = c->all[i].saved.items[k];

			if (value_set_add(seen, service) && has_chosen(newest, service))
				keep_for(&r, service);
		}
	}
}
