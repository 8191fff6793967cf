#include "agent/external_io.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/mman.h>

#include "api/value.h"
#include "container/external.h"
#include "container/plugin.h"
#include "container/sys.h"
#include "net/proc.h"

#define REQUESTS_MAX 16

struct external_request {
	LIST_ENTRY(external_request) link;
	struct request request;
	struct pk_arena memory;
	struct net_proc *process;
	int output; /* a file in memory with the process's stdout and stderr */
};

static void request_free(struct external_request *x)
{
	LIST_REMOVE(x, link);
	net_proc_free(x->process);
	sys_close(x->output);
	pk_arena_release(&x->memory);
	free(x);
}

void external_requests_release(struct agent_server *s)
{
	struct external_request *x = LIST_FIRST(&s->external_requests);

	for (struct external_request *next; x != NULL; x = next) {
		next = LIST_NEXT(x, link);
		request_free(x);
	}
}

static void answer_list(const struct request *q, const char *text)
{
	json_auto_t *all = json_loads(text, 0, NULL), *seen = json_array();
	struct pk_buf body = PK_BUF_INIT;
	json_t *volume;
	size_t i;

	json_array_foreach (all, i, volume) {
		if (request_may(q, ACL_VIEW_TASK, NULL, value_text_or(volume, "path", "/")))
			json_array_append(seen, volume);
	}
	json_auto_t *answer = json_pack("{sO}", "volumes", seen);

	value_format(answer, &body);
	answer_json(q->http, &body);
}

static void on_exit_of(void *owner, int64_t status, int signum)
{
	struct external_request *x = owner;
	const struct request *q = &x->request;
	const char *text = sys_read(&x->memory, sys_fd_path(&x->memory, x->output), NULL);

	if (text == NULL || signum != 0)
		request_refuse(q, 500, HELPER_PROGRAM " has ended without an answer");
	else if (status != 0)
		request_refuse(q, status == EXTERNAL_IN_USE_STATUS ? 409 : 502, text);
	else if (strcmp(q->method, "GET") == 0)
		answer_list(q, text);
	else
		answer_text(q->http, 200, "");
	request_free(x);
}

/* Runs paddock-container with the verb, the folder of the records, and the other arguments. */
static void start(struct agent_server *s, const struct request *q, const char *const *args)
{
	struct external_request *x;
	struct pk_err err = PK_ERR_INIT;
	struct words argv = { 0 };
	size_t count = 0;

	LIST_FOREACH (x, &s->external_requests, link)
		count++;
	if (count >= REQUESTS_MAX) {
		request_refuse(q, 503, "Too many requests about volumes are under way: try again.");
		return;
	}
	x = pk_alloc(sizeof(*x));
	x->request = *q;
	x->output = memfd_create("volumes", MFD_CLOEXEC);
	LIST_INSERT_HEAD(&s->external_requests, x, link);
	ARENA_ADD(&x->memory, &argv, all, sys_program(&x->memory, HELPER_PROGRAM, NULL));
	ARENA_ADD(&x->memory, &argv, all, *args++);
	ARENA_ADD(&x->memory, &argv, all,
		  arena_printf(&x->memory, "%s/" EXTERNAL_DIR, s->work_dir));
	for (; *args != NULL; args++)
		ARENA_ADD(&x->memory, &argv, all, *args);
	struct net_proc_opts opts = {
		.argv = argv.all, .stdout_fd = x->output, .stderr_fd = x->output, .detached = true
	};

	if (x->output < 0)
		pk_err_sys(&err, errno, "make a file in memory");
	else if (argv.all[0] == NULL)
		pk_err_set(&err, PK_EIO, HELPER_PROGRAM " is not installed beside the agent");
	else
		x->process = net_proc_spawn(s->loop, &opts, on_exit_of, x, &err);
	if (x->process != NULL)
		return;
	request_refuse(q, 500, err.text);
	request_free(x);
}

void external_route_list(void *owner, const struct request *q)
{
	start(owner, q, SYS_ARGV("volumes"));
}

void external_route_remove(void *owner, const struct request *q)
{
	struct agent_server *s = owner;
	struct pk_arena a = { 0 };
	const char *names[] = { "driver", "name", "keep_data" }, *values[PK_COUNT(names)];

	for (size_t i = 0; i < PK_COUNT(names); i++) {
		const char *value = net_http_query(q->http, names[i]);

		values[i] = arena_printf(&a, "%s", value != NULL ? value : "");
	}
	const char *driver = values[0], *name = values[1], *keep = values[2];

	request_audit_note(q, "volume", name);
	if (!plugin_is_driver_name(driver) || !plugin_is_volume_name(&a, name))
		request_refuse(q, 400, "The parameters driver and name must name a volume.");
	else if (strcmp(keep, "true") == 0)
		start(s, q, SYS_ARGV("forget-volume", driver, name));
	else if (text_set(keep) && strcmp(keep, "false") != 0)
		request_refuse(q, 400, "The parameter keep_data must be true or false.");
	else
		start(s, q,
		      SYS_ARGV("remove-volume", driver, name, s->o.container.plugin_dirs,
			       arena_printf(&a, "%" PRId64, s->o.container.plugin_timeout_ms)));
	pk_arena_release(&a);
}
