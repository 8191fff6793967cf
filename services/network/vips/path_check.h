/*
 * vips/path_check.h - the question of `paddock net check`, and what the results of trying it mean. A core.
 *
 *     path_check_read ─► resolve the name ─► path_check_choose_tries ─► connect to each ─► path_check_judge
 *
 * The steps between are those of attempt_io.h. The verdict is {ok, endsAt, steps: [{step, ok, text}]}, and a step
 * is one of name, VIP, policy, route and port. The steps end with the first that fails.
 */
#ifndef PK_VIPS_PATH_CHECK_H
#define PK_VIPS_PATH_CHECK_H

#include "api/caller.h"
#include "vips/plan.h"

#define PATH_CHECK_TASKS_MAX   16 /* tasks behind the target that are tried one by one */
#define PATH_CHECK_TEXT_BYTES  512
#define PATH_CHECK_WAIT_MS     3000 /* for an answer, unless the question says otherwise */
#define PATH_CHECK_WAIT_MS_MAX 60000

/* The node's knowledge, borrowed for one call. */
struct path_check_map {
	const struct directory *directory;
	const struct plan *plan;
	const struct site *site;
};

enum path_check_result {
	PATH_CHECK_ANSWERED,
	PATH_CHECK_REFUSED,
	PATH_CHECK_UNREACHABLE, /* the kernel, or a router, has said so */
	PATH_CHECK_SILENT,
};

struct path_check_try {
	struct endpoint to;
	enum path_check_result result;
	char error[64]; /* strerror's text for PATH_CHECK_UNREACHABLE */
};

/* It holds no pointers, so it can go to another thread. */
struct path_check {
	/* The question. */
	char instance[PATH_CHECK_TEXT_BYTES], service[PATH_CHECK_TEXT_BYTES];
	enum network_mode mode;
	bool has_task_id;      /* the tries were made with the Unix id of the task's group */
	uint32_t host_address; /* of the instance's agent; 0: not known */
	uint32_t source;       /* the instance's own address, unless it has the host's network */
	char host[PATH_CHECK_TEXT_BYTES]; /* a name, an address, or the id of an app or a pod */
	struct endpoint target; /* its address is 0 until the name is resolved, and for an id */
	int64_t wait_ms;

	/* The results. */
	char resolver[PATH_CHECK_TEXT_BYTES];     /* the source of the name's address */
	char name_failure[PATH_CHECK_TEXT_BYTES]; /* "" if there is none */
	bool is_vip; /* then tries[0] is the VIP, and the rest are its backends */
	struct path_check_try tries[1 + PATH_CHECK_TASKS_MAX];
	size_t try_count, untried_count;
};

/*
 * Reads {task, to, protocol, waitMs} into a zeroed way. Returns PK_EINVAL for a wrong question, PK_ENOENT for a task
 * that is not known or is hidden from the caller, and PK_EAUTH if the caller may not use the task.
 */
PK_CHECKED int path_check_read(struct path_check *w, const json_t *question,
			       const struct path_check_map *map, const struct caller *caller,
			       struct pk_err *err);
bool path_check_needs_resolver(const struct path_check *w);
void path_check_choose_tries(struct path_check *w, const struct path_check_map *map,
			     const struct caller *caller);
/* Returns the verdict, owned. It names only apps and policies that the caller may see. */
json_t *path_check_judge(const struct path_check *w, const struct path_check_map *map,
			 const struct caller *caller);

#endif
