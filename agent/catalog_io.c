#include "agent/catalog_io.h"

#include <errno.h>
#include <sys/param.h>
#include <unistd.h>

#include "mesosproto/group_path.h"
#include "mesosproto/task_app.h"
#include "output/catalog_io.h"
#include "output/files_io.h"
#include "output/job_io.h"

#define SWEEP_MS_MAX      600000
/* An entry outlives a sandbox that was collected early, so that a forwarder can count the lines that it missed.
 * A shorter --paddock.outputRetention shortens this time, down to the minimum. */
#define ENTRY_KEPT_MS     3600000
#define ENTRY_KEPT_MS_MIN 300000

struct catalog_keeper {
	struct agent_server *server;
	struct net_timer *timer;
	struct output_job *sweep;
	struct pk_strs open; /* the sweep's result: the containers that have no end */
};

int catalog_check_flags(struct agent_server *s, struct pk_err *err)
{
	const struct agent_options *o = &s->o;

	if (o->output_compress && (o->output_bytes == 0 || o->output_files < 3))
		return pk_err_set(
			err, PK_EINVAL,
			"--paddock.outputCompress compresses stdout.2 and older files, so it "
			"needs --paddock.outputSize, such as 100MB, and --paddock.outputFiles "
			"of at least 3");
	return 0;
}

/* ---- entries --------------------------------------------------------------------------------- */

static bool gets_entry(const struct launch_request *r)
{
	/* Only our own executor can be trusted with the ids of nested containers and their tasks. */
	if (r->kind == LAUNCH_TASK)
		return r->run != NULL &&
		       r->run->executor->type == MESOS__EXECUTOR_INFO__TYPE__DEFAULT;
	return r->kind == LAUNCH_BUILTIN || r->kind == LAUNCH_CUSTOM;
}

static const char *or_empty(const char *text)
{
	return text != NULL ? text : "";
}

void catalog_note_launch(const struct agent_server *s, const struct launch_request *r)
{
	struct pk_err err = PK_ERR_INIT;
	Mesos__TaskInfo member = MESOS__TASK_INFO__INIT; /* the agent sees only its command */

	if (!gets_entry(r))
		return;
	const struct agent_run *run = r->run;
	member.command = (Mesos__CommandInfo *)r->command;
	const struct output_entry entry = {
		.container = r->id->value,
		.root_container = run->container_id->value,
		.sandbox = r->sandbox,
		.task = r->task_id != NULL ? r->task_id : run->executor->executor_id->value,
		.app = or_empty(task_app_of(run->task != NULL ? run->task : &member, run->executor,
					    run->framework)),
		.framework_id = run->framework->id->value,
		.framework = or_empty(run->framework->name),
		.group_path = group_path_of(run->executor->labels),
		.user = or_empty(agent_user(run->framework, run->executor, NULL)),
	};

	if (output_catalog_add(s->work_dir, &entry, &err) != 0)
		LOG_WARN("output.not_listed",
			 "task=%s error=\"%s\" note=\"its output cannot be searched or forwarded "
			 "yet\"",
			 entry.task, err.text);
}

void catalog_note_end(const struct agent_server *s, const Mesos__ContainerID *id)
{
	struct pk_arena memory = { 0 };
	struct output_entry entry;

	/* Anybody may choose the id of a standalone or a nested container, so its last part proves nothing. */
	if (output_catalog_read(s->work_dir, id->value, &entry, &memory) &&
	    strcmp(entry.root_container, id_root(id)->value) == 0)
		output_catalog_end(s->work_dir, id->value);
	pk_arena_release(&memory);
}

/* Adds the running executors that have no entry: an older agent launched them, or the disk was full. */
static void adopt_executors(struct agent_server *s)
{
	struct agent_run run;

	for (struct container *c = NULL; (c = container_next(s->containers, c)) != NULL;) {
		const Mesos__ContainerID *id = container_id(c);
		const char *sandbox = containers_sandbox(s, c);

		if (id->parent == NULL && container_ended(c) == NULL && sandbox != NULL &&
		    !output_catalog_has(s->work_dir, id->value) &&
		    agent_run_find(s->agent, id->value, &run))
			catalog_note_launch(s, &(struct launch_request){ .kind = LAUNCH_CUSTOM,
									 .id = id,
									 .run = &run,
									 .sandbox = sandbox });
	}
}

/* ---- the sweep ------------------------------------------------------------------------------- */

/* Applies the retention to an ended container, and removes its entry after its sandbox. */
static void sweep_ended(const struct agent_server *s, const struct output_entry *e,
			int64_t ended_ms)
{
	int64_t now_ms = net_wall_ms(), retention_ms = s->o.output_retention_ms;
	int64_t kept_ms = retention_ms > 0
				  ? MIN(MAX(retention_ms, ENTRY_KEPT_MS_MIN), ENTRY_KEPT_MS)
				  : ENTRY_KEPT_MS;
	int folder = output_folder_open(s->work_dir, e->sandbox);

	if (folder < 0) {
		if (errno == ENOENT && now_ms - ended_ms > kept_ms)
			output_catalog_remove(s->work_dir, e->container);
		return;
	}
	for (size_t i = 0; retention_ms > 0 && i < OUTPUT_STREAM_COUNT; i++)
		output_files_expire(folder, output_streams[i], now_ms - retention_ms, true);
	close(folder);
}

/* Runs on the job's thread, which may read the server's flags and work directory. */
static void sweep(void *owner, const atomic_bool *cancelled)
{
	struct catalog_keeper *k = owner;
	const char *work_dir = k->server->work_dir;
	struct pk_strs all = PK_STRS_INIT;
	struct pk_arena memory = { 0 };
	struct output_entry entry;

	pk_ignore(output_catalog_list(work_dir, &all, &PK_ERR_INIT), "the next sweep tries again");
	for (size_t i = 0; i < all.count && !atomic_load(cancelled); i++) {
		int64_t ended_ms = output_catalog_ended_ms(work_dir, all.items[i]);

		if (ended_ms == 0) {
			pk_strs_add(&k->open, pk_bytes_str(all.items[i]));
		} else if (output_catalog_read(work_dir, all.items[i], &entry, &memory)) {
			sweep_ended(k->server, &entry, ended_ms);
		} else if (net_wall_ms() - ended_ms > ENTRY_KEPT_MS) {
			output_catalog_remove(work_dir, all.items[i]);
		}
		pk_arena_reset(&memory);
	}
	pk_arena_release(&memory);
	pk_strs_release(&all);
}

static void forget_sweep(struct catalog_keeper *k)
{
	output_job_free(k->sweep);
	k->sweep = NULL;
	pk_strs_release(&k->open);
}

static bool executor_runs(const struct agent_server *s, const char *container)
{
	struct pk_arena memory = { 0 };
	struct output_entry entry;
	struct agent_run run;
	bool runs = agent_run_find(s->agent, container, &run) ||
		    (output_catalog_read(s->work_dir, container, &entry, &memory) &&
		     agent_run_find(s->agent, entry.root_container, &run));

	pk_arena_release(&memory);
	return runs;
}

/* Notes the ends that no agent saw, as after a reboot. */
static void on_swept(void *owner)
{
	struct catalog_keeper *k = owner;

	for (size_t i = 0; i < k->open.count; i++) {
		if (!executor_runs(k->server, k->open.items[i]))
			output_catalog_end(k->server->work_dir, k->open.items[i]);
	}
	forget_sweep(k);
}

static void on_timer(void *owner)
{
	struct catalog_keeper *k = owner;

	adopt_executors(k->server);
	if (k->sweep == NULL)
		k->sweep = output_job_start(k->server->loop, sweep, on_swept, k);
}

struct catalog_keeper *catalog_keeper_new(struct agent_server *s)
{
	struct catalog_keeper *k = pk_alloc(sizeof(*k));
	int64_t retention_ms = s->o.output_retention_ms;

	k->server = s;
	k->timer = net_timer_new(s->loop, on_timer, k);
	net_timer_start(k->timer, 0,
			retention_ms > 0 ? MIN(retention_ms, SWEEP_MS_MAX) : SWEEP_MS_MAX);
	return k;
}

void catalog_keeper_free(struct catalog_keeper *k)
{
	if (k == NULL)
		return;
	forget_sweep(k);
	net_timer_free(k->timer);
	free(k);
}
