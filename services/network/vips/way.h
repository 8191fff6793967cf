/*
 * vips/way.h - the question of `paddock net check`, and what the results of trying it mean. A core.
 *
 *     way_read ─► resolve the name ─► way_choose_tries ─► connect to each ─► way_judge
 *
 * The steps between are those of attempt_io.h. The verdict is {ok, endsAt, steps: [{step, ok, text}]}, and a step
 * is one of name, VIP, policy, route and port. The steps end with the first that fails.
 */
#ifndef PK_VIPS_WAY_H
#define PK_VIPS_WAY_H

#include "api/caller.h"
#include "vips/plan.h"

#define WAY_TASKS_MAX   16 /* tasks behind the target that are tried one by one */
#define WAY_TEXT_BYTES  512
#define WAY_WAIT_MS     3000 /* for an answer, unless the question says otherwise */
#define WAY_WAIT_MS_MAX 60000

/* The node's knowledge, borrowed for one call. */
struct way_map {
	const struct directory *directory;
	const struct plan *plan;
	const struct site *site;
};

enum way_result {
	WAY_ANSWERED,
	WAY_REFUSED,
	WAY_UNREACHABLE, /* the kernel, or a router, has said so */
	WAY_SILENT,
};

struct way_try {
	struct endpoint to;
	enum way_result result;
	char error[64]; /* strerror's text for WAY_UNREACHABLE */
};

/* It holds no pointers, so it can go to another thread. */
struct way {
	/* The question. */
	char instance[WAY_TEXT_BYTES], service[WAY_TEXT_BYTES];
	enum network_mode mode;
	uint32_t host_address; /* of the instance's agent; 0: not known */
	uint32_t source;       /* the instance's own address, unless it has the host's network */
	char host[WAY_TEXT_BYTES]; /* a name, an address, or the id of an app or a pod */
	struct endpoint target;    /* its address is 0 until the name is resolved, and for an id */
	int64_t wait_ms;

	/* The results. */
	char resolver[WAY_TEXT_BYTES];     /* the source of the name's address */
	char name_failure[WAY_TEXT_BYTES]; /* "" if there is none */
	bool is_vip; /* then tries[0] is the VIP, and the rest are its backends */
	struct way_try tries[1 + WAY_TASKS_MAX];
	size_t try_count, untried_count;
};

/*
 * Reads {task, to, protocol, waitMs} into a zeroed way. Returns PK_EINVAL for a wrong question, PK_ENOENT for a task
 * that is not known or is hidden from the caller, and PK_EAUTH if the caller may not use the task.
 */
PK_CHECKED int way_read(struct way *w, const json_t *question, const struct way_map *map,
			const struct caller *caller, struct pk_err *err);
bool way_needs_resolver(const struct way *w);
void way_choose_tries(struct way *w, const struct way_map *map, const struct caller *caller);
/* Returns the verdict, owned. It names only apps and policies that the caller may see. */
json_t *way_judge(const struct way *w, const struct way_map *map, const struct caller *caller);

#endif
