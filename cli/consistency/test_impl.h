/*
 * cli/consistency/test_impl.h - one run of `paddock consistency`, shared by its shells.
 *
 * paddock-workload processes use the store below a path of the run's own, and record histories. paddock-check and
 * paddock-rules judge these (jepsen/README.md). Failures are in t->remote->err.
 */
#ifndef PK_CLI_CONSISTENCY_TEST_IMPL_H
#define PK_CLI_CONSISTENCY_TEST_IMPL_H

#include "cli/remote_io.h"
#include "cli/status/health.h"
#include "net/proc.h"

#define TEST_SERVERS_MAX   16
#define TEST_WORKLOADS_MAX 16

struct test_program {
	struct net_proc *proc; /* NULL: it does not run */
	int status;            /* once it has ended; -1: by a signal */
	char *log;             /* the file with its output */
};

struct test { /* owns all but `remote` */
	struct remote *remote;
	char *servers;         /* the connect string, with the user's chroot if there is one */
	char *ca, *cert, *key; /* files; without `ca` there is no TLS */
	struct net_tls *tls;
	struct health *health; /* the servers, as they last answered */
	bool is_zookeeper;
	int64_t answer_ms; /* the slowest server took so long to connect and answer, before the test */
	char *path;        /* of the run in the tree; NULL until it exists */
	char *dir;         /* of the results */
	struct pk_strs workloads, histories;
	struct test_program clients[TEST_WORKLOADS_MAX];
	struct pk_strs nodes; /* of all members of the store, for faults */
	json_t *verdict;      /* jepsen/page.h */
	bool interrupted;
};

static inline int64_t test_now_ns(void)
{
	return net_now_fresh_us() * 1000;
}

static inline bool test_has_faults(const struct test *t)
{
	return t->remote->cli->set.test_faults || t->remote->cli->set.test_hard_faults;
}

/* ---- target_io.c ---- */

/* Finds the servers and the way to reach them, and checks that all of them serve. */
PK_CHECKED int test_find_servers(struct test *t);
/* Asks the servers, and notes their states in the verdict. Returns whether all serve. */
bool test_look(struct test *t);
PK_CHECKED int test_make_path(struct test *t);
/* Waits until the sessions that the workloads have left silent have lost their ephemeral nodes. */
PK_CHECKED int test_await_expiry(struct test *t);
PK_CHECKED int test_remove_path(struct test *t);

/* ---- programs_io.c ---- */

/* Checks the names of the workloads, and that the programs are installed. */
PK_CHECKED int test_choose_workloads(struct test *t);
PK_CHECKED int test_start_clients(struct test *t);
bool test_clients_run(const struct test *t); /* all of them */
PK_CHECKED int test_stop_clients(struct test *t);
PK_CHECKED int test_read_trees(struct test *t); /* records the tree of each server */
/* Runs a program with these options on all histories. Returns its exit status, 0 or 1, and appends its output;
 * or returns a negative code. */
PK_CHECKED int test_judge_with(struct test *t, const char *program, const char *const *options,
			       struct pk_buf *out);

/* ---- faults_io.c ---- */

/* Checks that the cluster can bear faults, and asks the user. */
PK_CHECKED int test_prepare_faults(struct test *t);
/* Causes one fault if all members are healthy, and waits until they are so again. */
PK_CHECKED int test_cause_fault(struct test *t);

/* ---- verdict_io.c ---- */

/* Judges what was recorded, writes the page and prints the result. `failure` says why the run is incomplete,
 * or is NULL. Returns an exit status or a negative code. */
PK_CHECKED int test_conclude(struct test *t, const char *failure);

#endif
