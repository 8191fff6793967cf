/*
 * seed/daily_backups.h - where a control machine keeps its daily backups. paddock writes them, and paddock-node serves
 * and erases them.
 *
 * Each is a file of paddock backup with a name such as 2026-01-31.backup. Their random passphrase lies beside them, since
 * nobody has chosen one, and the machine holds the cluster's keys anyway. Only root can enter the directory.
 */
#ifndef PK_SEED_DAILY_BACKUPS_H
#define PK_SEED_DAILY_BACKUPS_H

#define DAILY_BACKUPS_DIR        "/var/lib/paddock-backups"
#define DAILY_BACKUPS_PASSPHRASE DAILY_BACKUPS_DIR "/passphrase"
#define DAILY_BACKUPS_PATTERN    "[0-9][0-9][0-9][0-9]-[0-9][0-9]-[0-9][0-9].backup"

#endif
