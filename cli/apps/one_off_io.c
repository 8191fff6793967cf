/* paddock app run: defines the job of one_off.h, runs it once, and removes it. */
#include <unistd.h>

#include "base/mem.h"
#include "base/rng.h"
#include "cli/apps/app_io.h"
#include "cli/apps/job_io.h"
#include "cli/apps/one_off.h"
#include "cli/backup/lease_io.h"
#include "cli/compose/release.h"
#include "cli/tasks/exec_io.h"

#define EXIT_WORDS "Command exited with status "

static bool is_interactive(const struct cli *c)
{
	return c->set.interactive || c->set.tty;
}

/* *model is owned: the app of the first argument, or else the job. */
static int read_model(struct remote *r, json_t **model)
{
	json_auto_t *answer = NULL;

	if (app_get(r, r->cli->args.items[0], "", &answer) == 0) {
		*model = json_incref(value_at(answer, "app"));
		return 0;
	}
	const struct pk_err failure = r->err;

	if (failure.code == PK_ENOENT && job_ask(r, "GET", "", model) == 0)
		return 0;
	r->err = failure;
	return failure.code;
}

/* Returns owned, or NULL with r->err. */
static json_t *make_job(struct remote *r)
{
	const struct cli *c = r->cli;
	json_auto_t *model = NULL, *volumes = NULL;
	uint32_t serial;

	if (read_model(r, &model) != 0 || pk_random_secret(&serial, sizeof(serial), &r->err) != 0 ||
	    remote_scheduler(r, &(struct request){ .target = "/v2/volumes" }, &volumes) != 0)
		return NULL;
	pk_text_auto_t *path = project_path("/", value_str(model, "id"));

	if (value_at(model, "run") != NULL)
		release_replace_char(path, '.', '/');
	return one_off_job(&(struct one_off){ .model = model,
					      .path = path,
					      .volumes = value_at(volumes, "persistent"),
					      .serial = serial,
					      .words = { c->args.items + 1, c->args.count - 1 },
					      .variables = c->set.env,
					      .user = c->set.user,
					      .only_waits = is_interactive(c) },
			   &r->err);
}

static int enter(struct remote *r, const json_t *run, const struct pk_strs *args)
{
	const struct exec_opts opts = { "exec", args->items + 1, args->count - 1,
					r->cli->set.interactive ? STDIN_FILENO : -1,
					STDOUT_FILENO };
	json_auto_t *task = NULL;
	int rc = task_find_running(r, value_str(doc_last(value_at(run, "tasks")), "id"), &task);

	return rc == 0 ? exec_run(r, task, &opts) : rc;
}

/* Returns the command's exit status, or a negative code. */
static int run_once(struct remote *r, const struct pk_strs *args, const struct job_watch *watch)
{
	json_auto_t *run = NULL;

	if (job_ask(r, "POST", "/runs", &run) != 0 || job_follow_run(r, &run, watch) != 0)
		return r->err.code;
	if (!run_has_ended(run))
		return enter(r, run, args);
	const char *words = strstr(value_str(run, "message"), EXIT_WORDS);
	int status = words != NULL ? (int)strtol(words + strlen(EXIT_WORDS), NULL, 10) : 0;

	if (!watch->until_active && (value_is(run, "status", "SUCCESS") || status > 0))
		return status;
	return pk_err_set(&r->err, PK_ESTATE, "the command did not run to its end: %s",
			  value_str(run, "message"));
}

static void on_signal(void *owner, int signum)
{
	((struct job_watch *)owner)->is_interrupted = signum != 0;
}

static int define_and_run(struct remote *r, const json_t *job, const struct pk_strs *args,
			  const struct job_watch *watch)
{
	json_auto_t *answer = NULL;

	if (remote_gateway(r, &(struct request){ .target = JOBS_PREFIX "/v1/jobs", .json = job },
			   &answer) != 0) {
		doc_note_faults(answer);
		return r->err.code;
	}
	int rc = run_once(r, args, watch);
	const struct pk_err failure = r->err;

	if (job_ask(r, "DELETE", "?stopCurrentJobRuns=true", NULL) != 0)
		cli_note("the command's job is left (%s): run paddock job rm --force %s",
			 r->err.text, value_str(job, "id"));
	r->err = failure;
	return rc;
}

int cmd_app_run(struct remote *r)
{
	const struct cli *given = r->cli;
	struct job_watch watch = { .until_active = is_interactive(given) };
	struct cli of_job = *given;

	if (watch.until_active && given->args.count == 1)
		return pk_err_set(&r->err, PK_EINVAL, "-i and -t need a program, such as sh");
	json_auto_t *job = make_job(r);

	if (job == NULL)
		return r->err.code;
	pk_text_auto_t *id = pk_strdup(value_str(job, "id"));

	of_job.args = (struct pk_strs){ &id, 1 };
	r->cli = &of_job;
	struct interruption signals = interruption_watch(r, on_signal, &watch);
	int rc = define_and_run(r, job, &given->args, &watch);

	interruption_release(&signals);
	r->cli = given;
	return rc;
}
