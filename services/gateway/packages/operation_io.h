/*
 * packages/operation_io.h - one request of the API, from its body to its answer.
 *
 * An operation is a chain of steps. Each step ends by one call that either names the next step or answers. After an
 * answer the operation is freed. No step runs inside the call that names it.
 *
 * Requests to the scheduler and the master carry the caller's identity, so those daemons decide what the caller may do.
 */
#ifndef PK_PACKAGES_OPERATION_IO_H
#define PK_PACKAGES_OPERATION_IO_H

#include <sys/queue.h>

#include "api/schema.h"
#include "base/mem.h"
#include "packages/catalog_io.h"
#include "packages/packages_io.h"

#define OPERATIONS_MAX              256
#define OPERATION_BODY_BYTES_MAX    (256u << 10)
#define OPERATION_CATALOG_WAIT_MS   10000 /* for a repository that this gateway has not read yet */
/* A request repeats that wait while catalog_needs_unread holds. Together, the waits exceed LOAD_DOWNLOAD_MS. */
#define OPERATION_CATALOG_WAITS_MAX 32

struct operation;
typedef void step_f(struct operation *op);

struct packages {
	struct net_loop *loop;
	struct packages_config cfg;
	json_t *cluster; /* for templates, as in universe/render.h */
	struct catalog *catalog;
	struct table *uninstalls; /* the records of packages/leftovers.h, by id */
	json_t *open_znodes; /* a set: the services with a login whose znodes anybody may still write */
	struct store_logins *logins;
	struct router router, service_router;
	LIST_HEAD(, operation) operations;
	size_t operation_count;
};

/* The `data` of a route. */
struct operation_kind {
	const char *
		media; /* "package.search", for application/vnd.dcos.package.search-response+json */
	int newest;    /* version of that answer */
	const struct schema_field *fields;
	step_f *begin;
};

struct operation {
	LIST_ENTRY(operation) next;
	struct packages *all;
	struct request q;
	json_t *body;     /* read by the kind's fields */
	json_t *warnings; /* sentences that go along with the answer */
	int version;      /* of the answer that the client accepts; 0: it accepts plain JSON */
	void *work;       /* the steps' own state, which `work_free` frees */
	void (*work_free)(void *work);

	/* The result of the last operation_ask, or operation_await_store. */
	unsigned status;
	json_t *answer; /* a refusal in plain text becomes {"message": TEXT} */
	struct pk_err result;

	/* The rest is private. */
	step_f *step;
	struct net_timer *timer;
	struct upstream *upstream;
	uint64_t ticket;        /* not 0: it waits for the catalog */
	unsigned catalog_waits; /* counts up to OPERATION_CATALOG_WAITS_MAX */
	const char *wanted_name, *wanted_version;
};

route_f operation_begin; /* its owner is the struct packages */
void operation_free(struct operation *op);
void operations_wake(void *packages); /* after a change of the catalog */

/* ---- going on ---- */

void operation_later(struct operation *op, int64_t wait_ms, step_f *next);
/* Returns `op`, as the owner for operation_on_stored. The step then finds the outcome in op->result. */
void *operation_await_store(struct operation *op, step_f *next);
documents_done_f operation_on_stored;
/* Goes on when this gateway's tables have caught up with the store, or else answers with the failure. */
void operation_after_sync(struct operation *op, step_f *next);
/* Goes on when the repositories are read, as far as they matter for the package. Both texts may be NULL, and must
 * last until then. */
void operation_with_catalog(struct operation *op, const char *name, const char *version,
			    step_f *next);

/* These four go on with any answer of the leader. If none comes, they answer with the failure. `body` is copied. */
void operation_ask_scheduler(struct operation *op, const char *method, const char *target,
			     const json_t *body, step_f *next);
void operation_ask_master(struct operation *op, const json_t *call, step_f *next);
void operation_ask_master_for(struct operation *op, const char *type, step_f *next);
void operation_get_from_master(struct operation *op, const char *target, step_f *next);
/* Returns an owned target: `before`, the encoded id, and `after`. */
char *operation_target(const char *before, const char *id, const char *after);
void upstream_free(struct upstream *u); /* NULL is allowed */

/* ---- answering ---- */

void operation_reply(struct operation *op, json_t *body); /* takes it */
/* Answers with an error of Cosmos's form, {"type", "message", "data"}. */
void operation_fail(struct operation *op, unsigned status, const char *type, const char *fmt, ...)
	PK_PRINTF(4, 5);
/* Does the same with a list of faults, which the message names all. */
void operation_fail_details(struct operation *op, unsigned status, const char *type,
			    const char *summary, const json_t *details);
void operation_fail_store(struct operation *op, const struct pk_err *why);
/* Returns whether the last answer of a leader was a success. If not, it passes the refusal on. */
bool operation_succeeded(struct operation *op);
void operation_warn(struct operation *op, const char *fmt, ...) PK_PRINTF(2, 3);
refusal_f operation_refuse; /* for the routers */

#endif
