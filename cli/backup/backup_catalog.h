/*
 * cli/backup/backup_catalog.h - the backups of a repository: which one a restore takes, and which ones stay. Pure.
 *
 * A backup always has the cluster's state, but may lack the volumes of some services. So the choice and the retention
 * count for the state, and for each service by itself.
 */
#ifndef PK_CLI_BACKUP_CATALOG_H
#define PK_CLI_BACKUP_CATALOG_H

#include "base/opt.h"

struct backup_entry { /* owns its members */
	char *id, *cluster;
	int64_t time_ms;  /* since 1970 */
	bool is_complete; /* no service has failed */
	bool is_listed;   /* the next three are known */
	bool has_znodes;
	struct pk_strs saved;   /* the services whose volumes it has */
	struct pk_strs lacking; /* services and groups that were chosen, but not saved */
	bool is_kept;           /* set by backup_catalog_mark_kept */
};

struct backup_catalog {           /* zeroed, it is empty */
	struct backup_entry *all; /* the oldest first */
	size_t count;
};

/* Copies the texts. The entry that it returns is valid until the next one is added. */
struct backup_entry *backup_catalog_add(struct backup_catalog *c, const char *id,
					const char *cluster, int64_t time_ms);
void backup_catalog_release(struct backup_catalog *c);

struct backup_wish {
	const char *id; /* NULL: any */
	const char
		*cluster; /* is preferred if the repository has backups of several; may be NULL */
	int64_t until_ms;
};

/* Returns the newest backup that fits. NULL with PK_ENOENT, or PK_EINVAL if the cluster is ambiguous. */
struct backup_entry *backup_catalog_choose(const struct backup_catalog *c, struct backup_wish wish,
					   struct pk_err *err);
/* Returns the newest backup of the same cluster before `later`, or NULL. With a `service`, it passes over those that
 * are known not to have its volumes. */
struct backup_entry *backup_catalog_before(const struct backup_catalog *c,
					   const struct backup_entry *later, const char *service);

enum backup_period {
	BACKUP_LAST,
	BACKUP_HOURLY,
	BACKUP_DAILY,
	BACKUP_WEEKLY,
	BACKUP_MONTHLY,
	BACKUP_YEARLY,
	BACKUP_PERIODS
};
extern const char *const backup_period_names[BACKUP_PERIODS];

/* For so many of the latest periods (in UTC) that have a backup, the newest backup of each stays. */
struct backup_keep {
	int64_t counts[BACKUP_PERIODS];
};

/* Sets `is_kept` where `keep` needs the backup for the state, or for a service that the newest backup has chosen.
 * Backups of other clusters, from the future, or that are not listed are kept too, and displace none. */
void backup_catalog_mark_kept(struct backup_catalog *c, const char *cluster,
			      const struct backup_keep *keep, int64_t now_ms);

#endif
