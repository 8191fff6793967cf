#include "cli/tasks/launch_io.h"

#include <signal.h>

#include "base/mem.h"
#include "cli/local/local_io.h"
#include "cli/tasks/launch_fit.h"
#include "cli/tasks/task_io.h"
#include "cli/tasks/utilisation.h"
#include "framework/calls.h"
#include "framework/drivers/scheduler_driver_io.h"
#include "framework/placement/pool.h"
#include "framework/placement/requests.h"
#include "framework/value_message.h"

#define MOMENT_MS        100
#define REFUSE_MS        1000
#define EXPLAIN_FIRST_MS 1500
#define EXPLAIN_ASKED_MS 1000 /* after the first REQUEST */
#define EXPLAIN_AGAIN_MS 5000
#define AWAY_MS          60000 /* without a master, after the first subscription */
#define CLOSE_MS         5000

static const int stop_signals[] = { SIGINT, SIGTERM, SIGHUP };

struct launch {
	struct remote *r;
	struct launch_spec spec;
	struct scheduler_driver *driver;
	struct calls calls;
	struct requests *requests;
	struct net_signal *signals[PK_COUNT(stop_signals)];
	struct pk_rng rng;
	json_t *updates; /* not yet taken */
	json_t *ended;   /* a set of task ids */
	char *agent_id;  /* NULL until launched */
	bool subscribed, killing, asked;
	bool news; /* ends the present wait */
	int interrupts;
	int64_t begin_ms, explain_ms, give_up_ms;
	struct pk_buf explained; /* what was said last */
	struct pk_err error;     /* of an ERROR event */
};

const char *launch_framework_id(const struct launch *l)
{
	return value_str(l->spec.framework, "id.value");
}

const char *launch_agent_id(const struct launch *l)
{
	return l->agent_id != NULL ? l->agent_id : "";
}

bool launch_over(const struct launch *l)
{
	return json_array_size(l->updates) == 0 &&
	       json_object_size(l->ended) == json_array_size(l->spec.tasks);
}

void launch_kill(struct launch *l)
{
	l->killing = true;
	DOC_EACH (task, l->agent_id != NULL ? l->spec.tasks : NULL)
		calls_kill(&l->calls, value_str(task.at, "task_id.value"), l->agent_id);
}

static void reconcile(struct launch *l)
{
	DOC_EACH (task, l->spec.tasks)
		calls_reconcile(
			&l->calls,
			&(struct calls_task){ value_str(task.at, "task_id.value"), l->agent_id },
			1);
}

/* ---- events ---- */

static void on_subscribed(struct launch *l, const char *framework_id)
{
	l->subscribed = true;
	json_object_set_new(l->spec.framework, "id",
			    json_pack("{s:o}", "value", value_string(framework_id)));
	requests_subscribed(l->requests);
	if (l->agent_id == NULL)
		return;
	calls_suppress(&l->calls);
	reconcile(l);
	if (l->killing)
		launch_kill(l);
}

static void on_offer(struct launch *l, const Mesos__Offer *offer)
{
	struct pk_arena a = { 0 };
	Mesos__Offer__Operation *op = NULL;

	if (l->agent_id == NULL && !l->killing)
		op = launch_fit(&l->spec, offer, &l->rng, &a);
	calls_answer(&l->calls, offer, &op, op != NULL, REFUSE_MS);
	if (op != NULL) {
		l->agent_id = pk_strdup(offer->agent_id->value);
		calls_suppress(&l->calls);
		requests_outdate(l->requests, true);
	}
	pk_arena_release(&a);
}

/* Offers with slack come first, so that a revocable task leaves ordinary resources to others. */
static void on_offers(struct launch *l, const Mesos__Scheduler__Event__Offers *all)
{
	for (int with_slack = 1; with_slack >= 0; with_slack--) {
		for (size_t i = 0; i < all->n_offers; i++) {
			if (pool_offer_has_slack(all->offers[i]) == (with_slack == 1))
				on_offer(l, all->offers[i]);
		}
	}
}

static void on_update(struct launch *l, const Mesos__TaskStatus *status)
{
	calls_acknowledge(&l->calls, status);
	if (json_object_get(l->ended, status->task_id->value) != NULL)
		return;
	json_array_append_new(l->updates, doc_of_message(status));
	if (calls_state_ended(status->state))
		value_set_add(l->ended, status->task_id->value);
}

static void on_event(void *owner, const Mesos__Scheduler__Event *e)
{
	struct launch *l = owner;

	l->news = l->news || e->offers == NULL;
	if (e->subscribed != NULL)
		on_subscribed(l, e->subscribed->framework_id->value);
	if (e->offers != NULL)
		on_offers(l, e->offers);
	if (e->update != NULL)
		on_update(l, e->update->status);
	if (e->error != NULL)
		pk_err_set(&l->error, PK_ESTATE, "the master says: %s", e->error->message);
}

static void on_disconnected(void *owner)
{
	struct launch *l = owner;

	l->subscribed = false;
	l->news = true;
	l->give_up_ms = net_now_ms(l->r->loop) + AWAY_MS;
}

static Mesos__FrameworkInfo *on_info(void *owner, struct pk_arena *a)
{
	struct launch *l = owner;

	return value_to_message(&mesos__framework_info__descriptor, json_incref(l->spec.framework),
				a);
}

static void on_signal(void *owner, int signum)
{
	struct launch *l = owner;

	pk_ignore(signum, "all mean: stop");
	l->interrupts++;
	l->news = true;
	launch_kill(l);
}

static void send_call(void *owner, const Mesos__Scheduler__Call *call)
{
	struct launch *l = owner;

	scheduler_driver_call(l->driver, call);
}

/* ---- waiting for a place ---- */

static void say_once(struct launch *l, const struct pk_strs *lines)
{
	struct pk_buf all = PK_BUF_INIT;

	for (size_t i = 0; i < lines->count; i++)
		pk_buf_add_str(&all, lines->items[i]);
	bool same = pk_bytes_eq(pk_buf_bytes(&all), pk_buf_bytes(&l->explained));
	for (size_t i = 0; !same && i < lines->count; i++)
		cli_note("waiting: %s", lines->items[i]);
	pk_buf_release(&l->explained);
	l->explained = all;
}

static const char *role_of(const struct launch *l)
{
	return json_string_value(doc_last(value_at(l->spec.framework, "roles")));
}

/* Tells the master what the launch waits for, so that tasks of a lower priority can be evicted. */
static void request_place(struct launch *l, int64_t now_ms)
{
	bool waits = l->agent_id == NULL && !l->killing &&
		     now_ms - l->begin_ms >= REQUESTS_AFTER_MS;

	if (!requests_are_due(l->requests, waits, now_ms))
		return;
	json_auto_t *wanted = launch_wanted(&l->spec);
	struct request_want want = { .role = role_of(l), .count = 1 };

	for (enum scalar s = 0; s < SCALARS; s++)
		want.amounts[s] = value_real(wanted, scalar_names[s]);
	if (waits)
		requests_add(l->requests, &want);
	requests_send(l->requests, now_ms);
	if (waits && !l->asked) /* the next explanation names the evictions that this causes */
		l->explain_ms = now_ms + EXPLAIN_ASKED_MS;
	l->asked |= waits;
}

/* Returns false when no agent is large enough. */
static bool explain(struct launch *l)
{
	json_auto_t *wanted = launch_wanted(&l->spec), *agents = NULL, *roles = NULL,
		    *places = NULL;
	pk_strs_auto_t lines = PK_STRS_INIT;

	if (agent_list(l->r, &agents) != 0 ||
	    remote_master_list(l->r, "/roles", "roles", &roles) != 0 || l->agent_id != NULL)
		return true;
	bool possible = wait_explain(wanted, role_of(l), agents, roles, &lines);
	if (l->spec.revocable)
		possible |= slack_explain(wanted, agents, &lines);
	/* These are the places that the master clears for this launch or keeps for another role. */
	if (remote_master_list(l->r, "/paddock/evictions", "places", &places) == 0)
		places_explain(places, launch_framework_id(l), &lines);
	if (l->agent_id == NULL)
		say_once(l, &lines);
	return possible;
}

static int check_waiting(struct launch *l, int64_t now_ms)
{
	bool late = l->spec.wait_ms > 0 && now_ms - l->begin_ms >= l->spec.wait_ms;

	if (!late && now_ms < l->explain_ms)
		return 0;
	l->explain_ms = now_ms + EXPLAIN_AGAIN_MS;
	if (!explain(l) && !l->spec.patient)
		return pk_err_set(&l->r->err, PK_ELIMIT,
				  "no agent is large enough: ask for less, or give --wait for one "
				  "to join");
	if (late && l->agent_id == NULL)
		return pk_err_set(&l->r->err, PK_ELIMIT, "no offer fitted within %g s",
				  (double)l->spec.wait_ms / 1000);
	return 0;
}

int launch_next(struct launch *l, json_t **status)
{
	struct pk_err *err = &l->r->err;

	l->news = json_array_size(l->updates) > 0;
	local_await(l->r->loop, &l->news, MOMENT_MS);
	*status = json_incref(json_array_get(l->updates, 0));
	if (*status != NULL) {
		json_array_remove(l->updates, 0);
		return 0;
	}
	int64_t now_ms = net_now_ms(l->r->loop);
	if (l->error.code != 0)
		return pk_err_set(err, l->error.code, "%s", l->error.text);
	if (l->interrupts > (l->agent_id != NULL ? 1 : 0))
		return pk_err_set(err, PK_ECLOSED, "interrupted");
	if (!l->subscribed && now_ms >= l->give_up_ms)
		return pk_err_set(err, PK_ETIMEDOUT,
				  "no master accepts the subscription; --verbose shows each try");
	if (l->subscribed)
		request_place(l, now_ms);
	return l->subscribed && l->agent_id == NULL ? check_waiting(l, now_ms) : 0;
}

/* ---- open and close ---- */

/* An empty call tells whether a leader is there and takes our login: the driver only retries. */
static int probe_master(struct remote *r)
{
	json_auto_t *empty = json_object();
	int rc = remote_master(r, &(struct request){ .target = "/api/v1/scheduler", .json = empty },
			       NULL);

	return r->status == 400 ? 0 : rc;
}

int launch_find_master(struct remote *r, struct scheduler_driver_config *out,
		       struct pk_buf *masters)
{
	int rc = probe_master(r);

	if (rc != 0)
		return rc;
	peer_format(&r->masters.current, masters);
	for (size_t i = 0; i < r->masters.count; i++) {
		pk_buf_add_str(masters, ",");
		peer_format(&r->masters.all[i], masters);
	}
	*out = (struct scheduler_driver_config){
		.master = r->zk_url != NULL ? r->zk_url : pk_buf_str(masters),
		.authorization = r->authorization,
		.prefix = r->masters.current.prefix,
		.tls = r->masters.current.https ? r->tls : NULL,
		.tls_name = r->tls_name,
	};
	return 0;
}

static int start_driver(struct launch *l)
{
	struct scheduler_driver_owner owner = { l, on_info, on_event, on_disconnected };
	struct scheduler_driver_config config;
	pk_buf_auto_t masters = PK_BUF_INIT;
	struct remote *r = l->r;
	int rc = launch_find_master(r, &config, &masters);

	if (rc != 0)
		return rc;
	config.principal = l->spec.secret != NULL ? l->spec.principal : NULL;
	config.secret = l->spec.secret;
	l->driver = scheduler_driver_new(r->loop, &config, &owner, &r->err);
	return l->driver != NULL ? 0 : r->err.code;
}

int launch_open(struct launch **out, struct remote *r, const struct launch_spec *spec)
{
	struct launch *l = pk_alloc(sizeof(*l));

	*l = (struct launch){ .r = r,
			      .spec = *spec,
			      .calls = { send_call, l },
			      .updates = json_array(),
			      .ended = json_object() };
	l->requests = requests_new(&l->calls, NULL);
	pk_rng_seed(&l->rng, (uint64_t)net_now_fresh_us());
	if (spec->principal != NULL)
		json_object_set_new(spec->framework, "principal", value_string(spec->principal));
	int rc = launch_check(spec, &r->err);
	if (rc == 0)
		rc = start_driver(l);
	if (rc != 0) {
		launch_close(l, false);
		return rc;
	}
	for (size_t i = 0; i < PK_COUNT(stop_signals); i++)
		l->signals[i] = net_signal_on(r->loop, stop_signals[i], on_signal, l, &r->err);
	l->begin_ms = net_now_ms(r->loop);
	l->explain_ms = l->begin_ms + EXPLAIN_FIRST_MS;
	l->give_up_ms = l->begin_ms + r->timeout_ms;
	*out = l;
	return 0;
}

/* Calls arrive in order, so an effect of the last shows that the acknowledgements are in. */
static void sign_off(struct launch *l, bool stay)
{
	Mesos__Scheduler__Call teardown = MESOS__SCHEDULER__CALL__INIT;

	teardown.has_type = true;
	teardown.type = MESOS__SCHEDULER__CALL__TYPE__TEARDOWN;
	if (stay)
		reconcile(l);
	else
		scheduler_driver_call(l->driver, &teardown);
	do {
		l->news = false;
		local_await(l->r->loop, &l->news, CLOSE_MS);
	} while (l->news && l->subscribed && !stay);
}

void launch_close(struct launch *l, bool stay)
{
	if (l == NULL)
		return;
	l->killing = !stay; /* no late offer is taken */
	if (l->subscribed)
		sign_off(l, stay);
	scheduler_driver_free(l->driver);
	requests_free(l->requests);
	for (size_t i = 0; i < PK_COUNT(l->signals); i++)
		net_signal_free(l->signals[i]);
	json_decref(l->spec.framework);
	json_decref(l->spec.tasks);
	json_decref(l->updates);
	json_decref(l->ended);
	pk_buf_release(&l->explained);
	free(l->agent_id);
	free(l);
}
