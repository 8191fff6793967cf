/*
 * agent/volumes/table_io.h - what the agent keeps about each persistent volume: its owner, how full it is, and
 * the transfers under way.
 *
 * A volume has the directory WORK_DIR/transfers/ROLE/ID with these files:
 *
 *     owner     a link to the group path of the last task that had the volume
 *     incoming  the volume is the unfinished copy of a move
 *     verified  the volume is a finished copy that no task has had yet
 *     sent      the volume is the original of a move, and no task has had it since the last pass
 *     replacing the inode of the volume's directory at the start of an import
 *     index/    transfer/index_io.h; removed at each start, because a power cut can outdate it
 */
#ifndef PK_AGENT_TABLE_IO_H
#define PK_AGENT_TABLE_IO_H

#include <uthash.h>

#include "agent/server_impl.h"
#include "agent/volumes/helper_io.h"

#define VOLUME_TICKET_BYTES 16

struct volume {
	UT_hash_handle hh; /* by path */
	struct agent_server *server;
	const Mesos__Resource *resource;
	const char *id;
	char *path, *state_dir, *owner;
	int64_t size_bytes;
	int64_t used_bytes, measure_ms; /* -1 until it is measured; when it is next measured */

	LIST_HEAD(, volume_stream) streams; /* stream_io.h */
	struct volume_pull *pull;           /* pull_io.h */
	struct {                            /* lets one agent fetch one pass of a copy */
		char text[2 * VOLUME_TICKET_BYTES + 1];
		int64_t until_ms;
		bool last;
	} ticket;
};

/* Call it after recovery. Until then the other functions know no volume. */
void volume_table_open(struct agent_server *s);
void volume_table_close(struct agent_server *s); /* call it before net_http_close */
/* Returns the first volume, or NULL; hh.next leads to the others. */
struct volume *volume_table_first(struct agent_server *s);
/* Returns the volume at `path`, or NULL. Use it while volumes are being destroyed: the core still lists them all
 * then, so volume_table_first would enter the destroyed ones again. */
struct volume *volume_table_find(struct agent_server *s, const char *path);

/* Ends the copies from and to the volumes of a launch. PK_ESTATE: the data of one of them is not whole. */
PK_CHECKED int volume_table_launching(struct agent_server *s, const struct agent_run *run,
				      struct pk_err *err);
/* Ends the transfers of a volume that is being destroyed. */
void volume_table_destroying(struct agent_server *s, const char *path);

/* Returns the volume that the parameters id and role name, if the caller may do that to its owner. Otherwise the
 * request has been answered. */
struct volume *volume_of_request(const struct request *q, enum acl_action action);
bool volume_is_in_use(const struct volume *v);
bool volume_was_sent(const struct volume *v); /* it has the file `sent` */
bool volume_directory_is_empty(const char *path);
/* Returns whether the volume's directory cannot be renamed, like that of a MOUNT disk. */
bool volume_is_file_system(const struct volume *v);
/* Writes a file in the volume's directory of state, durably. */
PK_CHECKED int volume_mark(const struct volume *v, const char *name, const char *text,
			   struct pk_err *err);
/* Returns the path of a file in the volume's directory of state, in the arena. */
const char *volume_state_file(const struct volume *v, const char *name, struct pk_arena *a);
/* Fills the paths and the first id of a job, which is an import or else a pass. They live in the arena. */
PK_CHECKED int volume_prepare_job(const struct volume *v, bool import, struct transfer_job *job,
				  struct pk_arena *a, struct pk_err *err);
/* Clears what an import has left beside the volume. The volume's former content becomes a deleted volume. */
void volume_discard_import(const struct volume *v);
/* Ends the copies from and to the volume, and lets no later one overwrite it. */
void volume_end_copies(struct volume *v, const char *reason);

#endif
