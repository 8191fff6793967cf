/* `paddock adopt` asks masters, agents and Paddock's schedulers. Every request is a GET. */
#include <sys/param.h>

#include "base/config/settings_check.h"
#include "base/encode.h"
#include "base/mem.h"
#include "cli/adopt/adopt_io.h"
#include "cli/adopt/sweep_io.h"
#include "recipes/election.h"
#include "seed/flag_check_io.h"

#define SMALL_BYTES_MAX (16u << 20)
#define LIST_BYTES_MAX  (1u << 30)
#define LIST_WAIT_MS    120000 /* a busy Mesos master needs a long time for its lists */
#define BATCH_BYTES     (PK_CHECK_INPUT_BYTES / 8)

struct asking {
	struct remote *r;
	json_t *report;
	const char *who;          /* "master" */
	const char *login_option; /* that gives the login for such a daemon */
	json_t *flags;            /* the table of adopt_add_flags */
	struct adopt_lists *lists;
};

/* Returns the failure without the address in it, so that equal failures of many daemons become one remark. */
static const char *without_address(const char *failure, const char *address)
{
	const char *at = *address != '\0' ? strstr(failure, address) : NULL;

	if (at == NULL)
		return failure;
	at += strlen(address);
	return at + strspn(at, ": ");
}

static const char *note_failure(struct asking *k, json_t *daemon, const struct sweep_answer *a)
{
	const char *address = value_str(daemon, "address");

	if (a->status == 0) {
		const char *failure = without_address(a->failure, address);
		bool is_cut = strstr(failure, "closed") != NULL || strstr(failure, "reset") != NULL;

		adopt_remark(k->report, ADOPT_UNREAD, address, "The %s did not answer %s: %s.%s",
			     k->who, a->target, failure,
			     is_cut && !k->r->cli->set.tls ? " If it needs TLS, give --tls." : "");
	} else if (a->status == 401 || a->status == 403) {
		adopt_remark(k->report, ADOPT_UNREAD, address,
			     "The %s refused %s (HTTP %u). Give a login that may read it with %s.",
			     k->who, a->target, a->status, k->login_option);
	} else if (a->status == 307 || a->status == 503) {
		adopt_remark(k->report, ADOPT_UNREAD, address,
			     "The %s is not ready to answer %s (HTTP %u). Run this command again.",
			     k->who, a->target, a->status);
	} else {
		adopt_remark(k->report, ADOPT_UNREAD, address,
			     "The %s gave no usable answer to %s (HTTP %u).", k->who, a->target,
			     a->status);
	}
	return NULL;
}

static bool asked(const struct sweep_answer *a, const char *target)
{
	return strcmp(a->target, target) == 0;
}

/* Returns the owned value of the header for a login option, or NULL if that option is NULL. */
static char *authorization_of(const char *login)
{
	if (login == NULL)
		return NULL;
	return strchr(login, ':') != NULL ? pk_basic_authorization(pk_bytes_str(login))
					  : pk_asprintf("Bearer %s", login);
}

/* Returns a sweep with the defaults for small answers, which `take` gets together with `k`. */
static struct sweep sweep_of(struct asking *k, const char *what, const json_t *daemons,
			     const char *authorization, sweep_take_f *take)
{
	return (struct sweep){ .what = what,
			       .daemons = daemons,
			       .target = "/version",
			       .https = k->r->cli->set.tls,
			       .authorization = authorization,
			       .timeout_ms = k->r->timeout_ms,
			       .body_bytes_max = SMALL_BYTES_MAX,
			       .take = take,
			       .owner = k };
}

/* ---- flags ---- */

/* Each line of the batch has a label with its index in `lines`. */
static int judge_batch(struct asking *k, const char *program, struct pk_buf *batch,
		       const struct pk_strs *lines)
{
	pk_buf_auto_t output = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	int rc = flag_check_ask(k->r->loop, program, pk_buf_bytes(batch), &output, &err);
	pk_strs_auto_t verdicts = pk_strs_split(rc == 0 ? pk_buf_str(&output) : NULL, "\n");
	size_t index = lines->count;

	for (size_t i = 0; i < verdicts.count; i++) {
		if (verdicts.items[i][0] == PK_CHECK_LABEL)
			index = strtoul(verdicts.items[i] + 1, NULL, 10);
		else if (index < lines->count)
			adopt_add_verdict(k->report, program, lines->items[index],
					  json_object_get(k->flags, lines->items[index]),
					  verdicts.items[i]);
	}
	if (rc == 0 && index == lines->count)
		rc = pk_err_set(&err, PK_EIO, "%s is of another version", program);
	if (rc != 0)
		adopt_remark(k->report, ADOPT_UNREAD, NULL,
			     "The flags of the %ss were not checked: %s", k->who, err.text);
	pk_buf_clear(batch);
	return rc;
}

/* A line that thousands of agents share is judged once. */
static void judge_flags(struct asking *k, const char *program)
{
	pk_strs_auto_t lines = PK_STRS_INIT;
	pk_buf_auto_t batch = PK_BUF_INIT;

	DOC_KEYS (k->flags, line) {
		pk_buf_printf(&batch, "%c%zu\n%s\n", PK_CHECK_LABEL, lines.count, line);
		pk_strs_add(&lines, pk_bytes_str(line));
		bool is_last = lines.count == json_object_size(k->flags);
		if ((is_last || batch.len >= BATCH_BYTES) &&
		    judge_batch(k, program, &batch, &lines) != 0)
			break;
	}
}

/* ---- masters ---- */

static void take_master_flags(struct asking *k, json_t *master, const json_t *flags)
{
	struct election_url url;

	if (value_is(master, "program", "mesos")) {
		json_object_set_new(master, "quorum",
				    json_integer(atoi(value_str(flags, "quorum"))));
		adopt_add_flags(k->report, k->flags, master, flags);
	} else if (election_url_parse(&url, value_str(flags, "zk"), &PK_ERR_INIT) == 0) {
		json_object_set_new(master, "store", value_string(url.servers));
		election_url_release(&url);
	}
}

/* The gaps of a copy that has been applied stay on record, and no later run can read more. */
static void note_copy_problems(struct asking *k, const json_t *master, const json_t *takeover)
{
	bool is_past = value_is(takeover, "state", "applied");

	DOC_EACH (problem, value_at(takeover, "problems"))
		adopt_remark(k->report, is_past ? ADOPT_DIFFERENT : ADOPT_UNREAD,
			     value_str(master, "address"),
			     "Paddock's master %s of the Mesos leader: %s",
			     is_past ? "took over without a complete copy" : "has no complete copy",
			     json_is_string(problem.at) ? json_string_value(problem.at) : "");
}

static const char *take_master(void *owner, json_t *master, const struct sweep_answer *a)
{
	struct asking *k = owner;

	if (asked(a, "/version") && adopt_add_version(master, a->json))
		return value_is(master, "program", "mesos") ? "/flags" : "/paddock/takeover";
	if (asked(a, "/paddock/takeover") && value_text(a->json, "state") != NULL) {
		json_object_set(master, "takeover", value_at(a->json, "state"));
		note_copy_problems(k, master, a->json);
		return "/flags";
	}
	if (!asked(a, "/flags") || !json_is_object(value_at(a->json, "flags")))
		return note_failure(k, master, a);
	take_master_flags(k, master, value_at(a->json, "flags"));
	return NULL;
}

/* The ACLs of Mesos hide frameworks without a word, but its metrics count them all. */
static void take_metrics(struct asking *k, const json_t *leader, const json_t *metrics)
{
	double frameworks = value_real(metrics, "master/frameworks_connected") +
			    value_real(metrics, "master/frameworks_disconnected");
	double unreachable = value_real(metrics, "master/slaves_unreachable");

	if (frameworks > (double)value_count(k->lists->frameworks, "frameworks"))
		adopt_remark(
			k->report, ADOPT_UNREAD, value_str(leader, "address"),
			"The master counts %.0f frameworks, and lists only %zu. Give a --login "
			"that its ACLs allow to view all frameworks, tasks and roles.",
			frameworks, value_count(k->lists->frameworks, "frameworks"));
	if (unreachable > 0)
		adopt_remark(k->report, ADOPT_DIFFERENT, value_str(leader, "address"),
			     "The master remembers unreachable agents (%.0f), which this report "
			     "leaves out. Replace them too if they return.",
			     unreachable);
}

static const char *take_list(void *owner, json_t *leader, const struct sweep_answer *a)
{
	struct asking *k = owner;

	if (asked(a, "/slaves") && json_is_array(value_at(a->json, "slaves"))) {
		k->lists->agents = json_incref((json_t *)a->json);
		adopt_add_agents(k->report, a->json);
		return "/frameworks";
	}
	if (asked(a, "/frameworks") && json_is_array(value_at(a->json, "frameworks"))) {
		k->lists->frameworks = json_incref((json_t *)a->json);
		adopt_add_frameworks(k->report, a->json);
		return "/metrics/snapshot";
	}
	if (!asked(a, "/metrics/snapshot") || !json_is_object(a->json))
		return note_failure(k, leader, a);
	take_metrics(k, leader, a->json);
	return NULL;
}

int adopt_read_masters(struct remote *r, json_t *report, struct adopt_lists *out)
{
	json_auto_t *flags = json_object();
	struct asking k = { r, report, "master", "--login", flags, out };
	struct sweep sweep = sweep_of(&k, "masters", value_at(report, "masters"), r->authorization,
				      take_master);
	json_t *leader = json_array_get(sweep.daemons, 0);
	int rc = sweep_run(r, &sweep);

	if (rc != 0 || leader == NULL)
		return rc;
	judge_flags(&k, "paddock-master");
	if (value_at(leader, "program") == NULL)
		return 0;
	json_auto_t *only_leader = json_pack("[O]", leader);
	sweep.daemons = only_leader;
	sweep.target = "/slaves";
	sweep.timeout_ms = MAX(r->timeout_ms, LIST_WAIT_MS);
	sweep.body_bytes_max = LIST_BYTES_MAX;
	sweep.take = take_list;
	return sweep_run(r, &sweep);
}

/* ---- agents ---- */

static const char *take_agent(void *owner, json_t *agent, const struct sweep_answer *a)
{
	struct asking *k = owner;

	if (asked(a, "/version") && adopt_add_version(agent, a->json))
		return value_is(agent, "program", "mesos") ? "/flags" : NULL;
	if (!asked(a, "/flags") || !json_is_object(value_at(a->json, "flags")))
		return note_failure(k, agent, a);
	adopt_add_flags(k->report, k->flags, agent, value_at(a->json, "flags"));
	return NULL;
}

int adopt_read_agents(struct remote *r, json_t *report)
{
	json_auto_t *flags = json_object();
	struct asking k = { r, report, "agent", "--agent-login", flags, NULL };
	pk_text_auto_t *authorization = authorization_of(r->cli->set.agent_login);
	struct sweep sweep = sweep_of(&k, "agents", value_at(report, "agents"), authorization,
				      take_agent);
	int rc = sweep_run(r, &sweep);

	if (rc == 0)
		judge_flags(&k, "paddock-agent");
	return rc;
}

/* ---- Paddock's schedulers ---- */

/* A port that speaks only TLS closes a plain connection, or answers it with status 400. */
static const char *take_scheme(void *owner, json_t *scheduler, const struct sweep_answer *a)
{
	pk_ignore(scheduler, "only one is asked");
	*(bool *)owner = a->status == 0 || a->status == 400;
	return NULL;
}

/* A scheduler may serve HTTP or HTTPS, whatever the masters do. A request without the login sets sweep->https. */
static int find_scheme(struct remote *r, struct sweep *sweep)
{
	struct sweep plain = *sweep;

	plain.target = "/ping";
	plain.https = false;
	plain.authorization = NULL;
	plain.take = take_scheme;
	plain.owner = &sweep->https;
	return sweep_run(r, &plain);
}

static const char *take_import(void *owner, json_t *scheduler, const struct sweep_answer *a)
{
	struct asking *k = owner;
	bool of_jobs = value_is(scheduler, "kind", "jobs");

	if (!json_is_object(a->json))
		return note_failure(k, scheduler, a);
	if (asked(a, "/info") || asked(a, "/v2/info")) {
		json_object_set(scheduler, "framework_id",
				value_at(a->json, of_jobs ? "config.frameworkId" : "frameworkId"));
		return of_jobs ? "/v1/import" : "/v2/import";
	}
	json_object_set(scheduler, "imports", value_at(a->json, "imports"));
	return NULL;
}

int adopt_read_imports(struct remote *r, json_t *report)
{
	/* Any client of ZooKeeper can enter an address as a scheduler's, so the masters' login stays away from it. */
	pk_text_auto_t *authorization = authorization_of(r->cli->set.scheduler_login);
	struct asking k = { r, report, "new scheduler", "--scheduler-login", NULL, NULL };

	DOC_EACH (scheduler, value_at(report, "new_schedulers")) {
		json_auto_t *only = json_pack("[O]", scheduler.at);
		struct sweep sweep = sweep_of(&k, "schedulers", only, authorization, take_import);

		sweep.target = value_is(scheduler.at, "kind", "jobs") ? "/info" : "/v2/info";
		if ((sweep.https && find_scheme(r, &sweep) != 0) || sweep_run(r, &sweep) != 0)
			return r->err.code;
	}
	return 0;
}
