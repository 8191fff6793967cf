/*
 * cli/local/daemon_kinds_io.h - what a local cluster runs on top of its store, one row for each kind.
 *
 * up, status, logs and down know these daemons only through the table, so a new program joins as a
 * row. Rows are in the order of starting.
 *
 * Ports: a cluster whose store has 2181 takes the usual ports where they are free. All others come
 * from the store's block, counted from its first client port:
 *     +420 ...      daemons          +600 to +699   service ports
 *     +700 to +999  tasks
 */
#ifndef PK_CLI_DAEMON_KINDS_IO_H
#define PK_CLI_DAEMON_KINDS_IO_H

#include "base/daemons.h"
#include "base/opt.h"
#include "base/ports.h"
#include "cli/local/cluster_io.h"

/* The table has the rows of base/daemons.tbl from the first of these up to, but without, the second. */
#define DAEMON_FIRST_KIND DAEMON_MASTER
#define DAEMON_KINDS      DAEMON_NODE

#define DAEMON_HTTP_PORT   0 /* index of the port at which `probe` is asked */
#define DAEMON_USUAL_BLOCK USUAL_PORT_STORE
#define DAEMON_PORT_OFFSET 420

struct daemon_port {
	const char *name; /* in cluster.json and status --json; NULL ends the list */
	const char *flag;
	uint16_t usual; /* 0: the main port of base/daemons.tbl */
};

struct daemon_kind {
	const struct pk_daemon *daemon; /* its folders are SERVICE.1, SERVICE.2, ... */
	const char *helper;             /* another program that it cannot do without, or NULL */
	int count;                      /* in a new cluster */
	bool framework; /* it would start tasks again, so it stops before they are ended */
	struct daemon_port ports[CLUSTER_PORTS];
	/* Adds "--name=value" for all but the ports. */
	void (*flags)(const struct cluster *c, size_t i, struct pk_strs *out);
	/* The daemon is active when the answer to GET `probe` has a member `proof` that is not 0,
	 * false or empty; without a proof, when it answers 200; without a probe, while it runs. */
	const char *probe, *proof;
	const char *active, *inactive; /* the words of status */
	bool elected;                  /* one active daemon is enough */
	/* Prints a line of what up says at its end. Optional. */
	void (*announce)(const struct cluster *c, size_t i);
	const char *label; /* begins that line, if it tells only the daemon's URL */
};

extern const struct daemon_kind daemon_kinds[DAEMON_KINDS];
const struct daemon_kind *daemon_kind_named(const char *name); /* or NULL */
size_t daemons_count(const struct cluster *c, enum daemon_id kind);
/* Returns the HTTP port of the first daemon of the kind, or 0 if there is none. */
uint16_t daemons_port(const struct cluster *c, enum daemon_id kind);

/* Both return owned: the URL "zk://127.0.0.1:2181,.../mesos", and an agent's --work_dir. */
char *daemon_zk_url(const struct cluster *c, const char *root);
char *daemon_work_dir(const struct cluster *c, size_t i);
/* Gives each agent an equal share of this machine's cpus, memory, disk and task ports. */
void daemons_share_machine(struct cluster *c);
/* Returns owned: a path or directory as that generation of the folder calls it, "work-2". */
char *daemon_generation_name(const char *name, int generation);

#endif
