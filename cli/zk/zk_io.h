/*
 * cli/zk/zk_io.h - a session for one command: asks and waits, on the client of zkproto/.
 *
 * Commands read from top to bottom: ask with zkc_..., give &answer and zks_answer_take, then
 * zks_wait. Several questions may be under way; their answers come in order.
 *
 * Commands that are typed in a shell share its session: zks_open gives them that, and zks_close
 * leaves it open.
 */
#ifndef PK_CLI_ZK_IO_H
#define PK_CLI_ZK_IO_H

#include "base/bytes.h"
#include "cli/cmd.h"
#include "zkproto/client_io.h"

/* What a reply carried, copied. */
struct zks_answer {
	bool done;
	int32_t err;
	int64_t zxid;
	struct pk_buf path, data,
		raw;    /* raw: the items of names, acl or ids, or a multi's results */
	uint32_t count; /* of them */
	struct zk_stat stat;
	int32_t number;
};
#define ZKS_ANSWER_INIT ((struct zks_answer){ 0 })

/* Connects; returns CLI_OK with *out, or has said what is wrong and returns a status. */
int zks_open(struct zks **out, const struct cli *c);
/* The same; told of events (of zkc_add_watch) and of changes of the connection by `on_state`. */
void zks_on_state(struct zks *z, void (*call)(void *owner, enum zkc_state state), void *owner);
/* Closes the session; returns status, so that a command can end with it. NULL is allowed. */
int zks_close(struct zks *z, int status);
/* From now on commands share it (struct cli, session); `told` gets the events of zks_watch. */
void zks_share(struct zks *z, void (*told)(void *owner, const struct zkc_event *event),
	       void *owner);
/* No more commands will. */
void zks_unshare(struct zks *z);
/* For -w, and the word "watch" behind the path that old versions of zkCli take for it (argument i):
 * what to ask with. Nobody is there to be told when the session ends with the command; it says
 * so. */
struct zkc_watch zks_watch(struct zks *z, size_t i);
/* What all watches of the shell are made with. */
struct zkc_watch zks_told(struct zks *z);
struct zkc *zks_client(struct zks *z);
const struct cli *zks_cli(const struct zks *z);
struct net_loop *zks_loop(const struct zks *z);
struct net_tls *zks_tls(const struct zks *z); /* NULL: plain */
const char *zks_servers(const struct zks *z);
/* "host:port" of the server that we are, or were, connected to. */
const char *zks_server(const struct zks *z);

/* A zkc_done_f whose owner is a struct zks_answer. */
void zks_answer_take(void *owner, const struct zkc_result *r);
void zks_answer_release(struct zks_answer *a);
/* A local answer of this type is released when its scope ends. */
#define zks_answer_auto_t __attribute__((cleanup(zks_answer_release))) struct zks_answer
struct zk_strings zks_answer_names(struct zks_answer *a);
struct zk_acls zks_answer_acl(struct zks_answer *a);
struct zk_ids zks_answer_ids(struct zks_answer *a);

/* Until it is there, or --timeout is over: then err is ZK_EREQUESTTIMEOUT. Returns a->err. */
int32_t zks_wait(struct zks *z, struct zks_answer *a);
/* One turn of the loop. False when interrupted by a signal or the session is over. */
bool zks_turn(struct zks *z);
bool zks_interrupted(const struct zks *z);
/* Was it, since this was last asked? */
bool zks_take_interrupt(struct zks *z);
/* Whatever is to be done now, without waiting: pings, answers, watches. */
void zks_breathe(struct zks *z);

/* "paddock zk get: /x: there is no such node (NoNode)"; returns the status for it. */
int zks_refused(struct zks *z, const char *path, int32_t err);
/* Opens the session and the path that most commands begin with; a status if either is not to be
 * had, with nothing to be released. */
int zks_begin(const struct cli *c, const char *text, struct zks **z, char **path);
/* Releases all three (each may be NULL) and returns status. */
int zks_end(struct zks *z, char *path, struct zks_answer *a, int status);
/* The command's i-th argument as a path: NULL after a message when it is not valid. A slash at the
 * end is dropped. Returns owned. */
char *zks_path(const struct cli *c, const char *text);

/* ZK_CREATE_... by -e, -s, -c and --ttl; below 0 after a message when they contradict each
 * other. */
int zks_create_mode(const struct cli *c);
/* --if-version, or argument i where zkCli has it. False after a message when that is no number. */
bool zks_version_arg(const struct cli *c, size_t i, int32_t *version);

/* When standard input is a terminal, somebody sits there and does not know that we wait for him:
 * "type the data, then Ctrl-D". */
void zks_tell_terminal(const struct cli *c, const char *what);
/* Standard input to its end. CLI_OK, or a status after a message. */
int zks_read_stdin(const struct cli *c, struct pk_buf *out);

#endif
