/*
 * cli/backup/backup_znodes_io.h - saves and restores the znodes of the store's other clients (cli/backup/znodes.h).
 */
#ifndef PK_CLI_BACKUP_ZNODES_IO_H
#define PK_CLI_BACKUP_ZNODES_IO_H

#include "cli/backup/znodes.h"
#include "cli/remote_io.h"
#include "cli/zk/zk_control_io.h"

#define ZNODES_EXPORT_LACKS                                                                        \
	"sequence counters, versions, times, quotas, and the types container and TTL"

/* Sets the member `znodes` of the state. It warns if the store gives only an export. */
PK_CHECKED int backup_znodes_read(struct remote *r, json_t *state);
/* Returns false only if the gateway shows that the clients have none. It needs no administrator's certificate. */
bool backup_znodes_exist(struct remote *r);

/*
 * ---- backup_session_io.c: the connection by which both reach the znodes ----
 *
 * The gateway names the store's servers, but may not read past an ACL. So the command connects to the servers
 * itself, with the administrator's certificate in a secure cluster, and else with --auth. With --server, no gateway is asked.
 */

struct backup_session {
	struct cli cli; /* the command's, with the store's addresses; borrows */
	struct pk_buf servers;
	struct zk_control control;
};

/* Works as gateway_find, and names --server if no cluster is known. */
PK_CHECKED int backup_gateway_find(struct remote *r);
/* Call backup_session_close in any case. It returns `rc`. */
PK_CHECKED int backup_session_open(struct remote *r, struct backup_session *s);
int backup_session_close(struct backup_session *s, int rc);

/* Reads the clients' znodes of this moment from the first server that gives them, and stays connected to that server.
 * PK_EFOREIGN: the store serves us only as an ordinary client, because it is a ZooKeeper or we are not its administrator.
 * With --server the znodes are all that the backup has, so the second is PK_EAUTH. */
PK_CHECKED int backup_session_dump(struct backup_session *s, struct znodes *out,
				   struct pk_err *err);

/* ---- restore_znodes_io.c: these follow --path, --prune and --advance-counters ---- */

/* Returns 0 if the store would take the state's znodes and, without --replace, has none of them. With --dry-run it prints
 * what would change. */
PK_CHECKED int backup_znodes_check(struct remote *r, const json_t *state);
/* Raises the store's epoch, and creates or overwrites the state's znodes. */
PK_CHECKED int backup_znodes_write(struct remote *r, const json_t *state);
/* Does all of a restore that has only znodes, because of --server or because the backup has nothing else. */
PK_CHECKED int backup_znodes_restore_all(struct remote *r, const json_t *state);
/* Does all of paddock restore --path. */
PK_CHECKED int backup_znodes_restore_path(struct remote *r, const json_t *state);

#endif
