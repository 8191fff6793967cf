#include "migrate/clusters/scheduler_io.h"

#include "base/utf8.h"
#include "framework/placement/availability.h"
#include "migrate/checks/interruptions.h"
#include "migrate/clusters/machines_io.h"
#include "net/http/relay.h"

#define CALL_MS     30000
#define TAIL_BYTES  2000
#define TAIL_LINES  10
#define APPS_PREFIX "/marathon"

/* Asks a daemon through a gateway, or else at the `url` that it has told the master, without any of our logins. */
static int call(struct mig_run *run, const char *prefix, const char *url, struct mig_request q,
		json_t **answer, struct pk_err *err)
{
	const struct mig_cluster anonymous = {
		.ca_file = run->state.config.side[MIG_SOURCE].ca_file
	};
	struct mig_post post = { .cluster = &anonymous,
				 .method = q.method,
				 .body = q.body,
				 .timeout_ms = CALL_MS,
				 .keeps_integers = true };

	if (run->access[MIG_SOURCE].doc != NULL)
		return mig_gateways_ask(run, prefix, q, answer, err);
	if (!pk_url_parse(url, &post.url))
		return pk_err_set(err, PK_ESTATE, "the scheduler has reported no address");
	post.url.path = q.path;
	return mig_http_post(run->loop, &post, answer, err);
}

int mig_scheduler_call(struct mig_run *run, const char *url, struct mig_request q, json_t **answer,
		       struct pk_err *err)
{
	return call(run, APPS_PREFIX, url, q, answer, err);
}

void mig_scheduler_survey(struct mig_run *run)
{
	struct mig_mesos *mesos = &run->state.survey.mesos;
	json_auto_t *answer = NULL;

	if (mesos->scheduler == NULL)
		return;
	int status = mig_scheduler_call(run, mesos->scheduler,
					(struct mig_request){ "GET", AVAILABILITY_PATH, NULL },
					&answer, &PK_ERR_INIT);

	mesos->services = json_incref(value_at(answer, "services"));
	mesos->services_refused = status / 100 == 4;
}

static void measure(struct mig_run *run, json_t *volume)
{
	char *agent = pk_asprintf("/agent/%s", value_str(volume, "agent"));
	json_auto_t *answer = NULL;
	json_t *item;
	size_t i;

	pk_ignore(
		mig_gateways_ask(run, agent,
				 (struct mig_request){ "GET", "/paddock/volumes/persistent", NULL },
				 &answer, &PK_ERR_INIT),
		"the reserved size is then shown");
	json_array_foreach (value_at(answer, "volumes"), i, item)
		if (value_is(item, "id", value_str(volume, "id")) &&
		    value_at(item, "used_bytes") != NULL)
			json_object_set(volume, "used_bytes", value_at(item, "used_bytes"));
	free(agent);
}

void mig_scheduler_interruptions(struct mig_run *run, struct pk_strs *out)
{
	const struct mig_mesos *mesos = &run->state.survey.mesos;
	json_auto_t *answer = NULL;

	for (size_t i = 0; i < json_array_size(mesos->volumes); i++)
		measure(run, json_array_get(mesos->volumes, i));
	if (mesos->scheduler != NULL &&
	    mig_scheduler_call(run, mesos->scheduler,
			       (struct mig_request){ "GET", "/v2/apps", NULL }, &answer,
			       &PK_ERR_INIT) != 200)
		pk_strs_printf(out, "perhaps further apps, which the scheduler has not listed");
	mig_interruptions(mesos, value_at(answer, "apps"), out);
}

/* ---- leaders ---- */

static const struct scheduler {
	const char *name, *prefix, *leader_path;
	struct mig_request resign;
} apps = { "scheduler", APPS_PREFIX, "/v2/leader", { "DELETE", "/v2/leader", NULL } }, jobs = {
	"scheduler of jobs", "/service/metronome", "/leader", { "POST", "/leader/resign", NULL }
};

static int elect(struct mig_run *run, const struct scheduler *s, enum mig_side side,
		 struct pk_err *err)
{
	json_auto_t *answer = NULL;
	struct pk_url leader;

	if (mig_gateways_ask(run, s->prefix, (struct mig_request){ "GET", s->leader_path, NULL },
			     &answer, err) != 200)
		return pk_err_wrap(err, "no %s leads", s->name);
	if (!pk_url_parse(value_str(answer, "leader"), &leader) ||
	    !mig_access_has_host(&run->access[mig_other(side)], leader.host))
		return 0;
	int status = mig_gateways_ask(run, s->prefix, s->resign, NULL, err);

	if (status / 100 == 2)
		mig_audit(run, "done", "ask the %s at %s to resign", s->name, leader.host);
	return pk_err_set(err, PK_EAGAIN, "a %s of the %s still leads", s->name,
			  mig_side_name(mig_other(side)));
}

static bool has_jobs(const struct mig_mesos *mesos)
{
	json_t *framework;
	const char *id;

	json_object_foreach (mesos->frameworks, id, framework)
		if (value_flag(framework, "finishes"))
			return true;
	return false;
}

int mig_scheduler_elect(struct mig_run *run, enum mig_side side, struct pk_err *err)
{
	const struct mig_mesos *mesos = &run->state.survey.mesos;

	if (!run->state.record.adopts || run->state.record.force || mesos->scheduler == NULL)
		return 0;
	if (mesos->leader_side != side || mesos->agents_connected < run->state.record.agents)
		return 0; /* the masters' election comes first, and a check waits for it */
	if (elect(run, &apps, side, err) != 0)
		return err->code;
	return has_jobs(mesos) ? elect(run, &jobs, side, err) : 0;
}

/* ---- the output of a failed task ---- */

/* Returns the agent's answer to /files/read, owned; or NULL. The offset -1 asks for the size. */
static json_t *read_output(struct mig_run *run, const json_t *failure, const char *file,
			   int64_t offset)
{
	char *prefix = pk_asprintf("/agent/%s", value_str(failure, "agent"));
	struct pk_buf path = PK_BUF_INIT;
	json_t *answer = NULL;

	pk_buf_add_str(&path, "/files/read?path=");
	net_url_add(&path, value_str(failure, "sandbox"));
	pk_buf_printf(&path, "/%s&offset=%" PRId64 "&length=%d", file, offset, TAIL_BYTES);
	pk_ignore(call(run, prefix, value_str(failure, "address"),
		       (struct mig_request){ "GET", pk_buf_str(&path), NULL }, &answer,
		       &PK_ERR_INIT),
		  "the phase's error names the cause too");
	pk_buf_release(&path);
	free(prefix);
	return answer;
}

static void show_output(struct mig_run *run, const json_t *failure, const char *file)
{
	json_auto_t *end = read_output(run, failure, file, -1);
	int64_t size = value_int(end, "offset");
	json_auto_t *tail = size > 0 ? read_output(run, failure, file,
						   size > TAIL_BYTES ? size - TAIL_BYTES : 0)
				     : NULL;
	struct pk_strs lines = pk_strs_split(value_str(tail, "data"), "\n");
	struct pk_buf text = PK_BUF_INIT;

	for (size_t i = lines.count > TAIL_LINES ? lines.count - TAIL_LINES : 0; i < lines.count;
	     i++) {
		pk_buf_add_str(&text, "\n    ");
		pk_utf8_add_line(&text, pk_bytes_str(lines.items[i]));
	}
	if (text.len > 0)
		fprintf(stderr, "\nThe %s of the failed task %s ends with:%s\n", file,
			value_str(failure, "task"), pk_buf_str(&text));
	pk_buf_release(&text);
	pk_strs_release(&lines);
}

void mig_scheduler_show_failure(struct mig_run *run)
{
	const json_t *failure = run->state.survey.mesos.last_failure;

	if (failure == NULL)
		return;
	show_output(run, failure, "stdout");
	show_output(run, failure, "stderr");
}
