#include "cli/tasks/launch_fit.h"

#include <stdio.h>

#include "framework/placement/pool.h"
#include "framework/value_message.h"
#include "mesosproto/json.h"

/* Returns the resources that the executor of a group needs for itself. */
static json_t *executor_scalars(void)
{
	return json_pack("{s:f, s:i, s:i}", "cpus", 0.1, "mem", 32, "disk", 32);
}

static json_t *placed_on(const json_t *task, const char *agent_id)
{
	json_t *copy = json_deep_copy(task);

	json_object_set_new(copy, "agent_id", json_pack("{s:o}", "value", value_string(agent_id)));
	return copy;
}

static int check_task(const json_t *task, struct pk_err *err)
{
	json_auto_t *whole = placed_on(task, "");
	pk_buf_auto_t text = PK_BUF_INIT;
	struct pk_arena a = { 0 };

	value_format(whole, &text);
	const Mesos__TaskInfo *info = message_from_json(&mesos__task_info__descriptor,
							pk_buf_bytes(&text), &a, err);
	int rc = info != NULL ? 0 : PK_EINVAL;
	for (size_t i = 0; info != NULL && i < info->n_resources; i++) {
		const Mesos__Resource *r = info->resources[i];

		if (r->scalar == NULL && (r->ranges == NULL || strcmp(r->name, "ports") != 0))
			rc = pk_err_set(err, PK_EINVAL,
					"%s: only scalars and ports can be asked for", r->name);
	}
	pk_arena_release(&a);
	return rc;
}

int launch_check(const struct launch_spec *spec, struct pk_err *err)
{
	if (json_array_size(spec->tasks) == 0)
		return pk_err_set(err, PK_EINVAL, "there is no task to launch");
	DOC_EACH (task, spec->tasks) {
		if (check_task(task.at, err) != 0)
			return PK_EINVAL;
	}
	return 0;
}

json_t *launch_wanted(const struct launch_spec *spec)
{
	json_t *sum = spec->group ? executor_scalars() : json_object();

	DOC_EACH (task, spec->tasks) {
		DOC_EACH (r, value_at(task.at, "resources")) {
			const char *name = value_str(r.at, "name");

			json_object_set_new(sum, name,
					    json_real(value_real(sum, name) +
						      value_real(r.at, "scalar.value")));
		}
	}
	return sum;
}

struct fitting {
	const Mesos__Offer *offer;
	struct pool *pool;
	struct pk_rng *rng;
	struct pk_arena *arena;
	bool revocable;
};

static bool take(struct fitting *f, const Mesos__Resource *r, struct pool_share *share)
{
	if (r->scalar != NULL && f->revocable)
		return pool_take_slack(f->pool, NULL, r->name, r->scalar->value, share);
	if (r->scalar != NULL)
		return pool_take(f->pool, NULL, r->name, r->scalar->value, share);
	for (size_t i = 0; i < r->ranges->n_range; i++) {
		const Mesos__Value__Range *range = r->ranges->range[i];

		for (uint64_t port = range->begin; port <= range->end; port++) {
			if (port > UINT16_MAX ||
			    pool_take_port(f->pool, NULL, (uint16_t)port, f->rng, share) == 0)
				return false;
		}
	}
	return true;
}

/* Replaces the resources asked for by those of the offer, added to `share`. */
static bool take_all(struct fitting *f, struct pool_share share, Mesos__Resource ***all,
		     size_t *count)
{
	for (size_t i = 0; i < *count; i++) {
		if (!take(f, (*all)[i], &share))
			return false;
	}
	*all = share.all;
	*count = share.count;
	return true;
}

static Mesos__TaskInfo *fit_task(struct fitting *f, const json_t *task, int ports)
{
	json_t *placed = placed_on(task, f->offer->agent_id->value);
	struct pool_share share = { 0 };
	bool fits = true;

	for (int i = 0; fits && i < ports; i++) {
		uint16_t port = pool_take_port(f->pool, NULL, 0, f->rng, &share);
		char name[16], value[8];

		snprintf(name, sizeof(name), "PORT%d", i);
		snprintf(value, sizeof(value), "%u", port);
		launch_add_variable(placed, name, value);
		fits = port != 0;
	}
	Mesos__TaskInfo *info = value_to_message(&mesos__task_info__descriptor, placed, f->arena);
	return fits && take_all(f, share, &info->resources, &info->n_resources) ? info : NULL;
}

static Mesos__ExecutorInfo *fit_executor(struct fitting *f)
{
	json_auto_t *scalars = executor_scalars();
	json_t *json = json_pack("{s:s, s:{s:s}, s:o}", "type", "DEFAULT", "executor_id", "value",
				 "default-executor", "resources", launch_resources(scalars));
	Mesos__ExecutorInfo *e = value_to_message(&mesos__executor_info__descriptor, json,
						  f->arena);

	e->framework_id = f->offer->framework_id;
	return take_all(f, (struct pool_share){ 0 }, &e->resources, &e->n_resources) ? e : NULL;
}

Mesos__Offer__Operation *launch_fit(const struct launch_spec *spec, const Mesos__Offer *offer,
				    struct pk_rng *rng, struct pk_arena *a)
{
	struct fitting f = { offer, pool_new(offer, a), rng, a, spec->revocable };
	size_t count = json_array_size(spec->tasks);
	Mesos__TaskInfo **tasks = pk_arena_alloc(a, count * sizeof(*tasks));
	Mesos__Offer__Operation *op = value_to_message(
		&mesos__offer__operation__descriptor,
		json_pack("{s:s}", "type", spec->group ? "LAUNCH_GROUP" : "LAUNCH"), a);

	DOC_EACH (task, spec->tasks) {
		tasks[task.index] = fit_task(&f, task.at, spec->ports);
		if (tasks[task.index] == NULL)
			return NULL;
	}
	if (!spec->group) {
		op->launch = message_new(&mesos__offer__operation__launch__descriptor, a);
		op->launch->task_infos = tasks;
		op->launch->n_task_infos = count;
		return op;
	}
	op->launch_group = message_new(&mesos__offer__operation__launch_group__descriptor, a);
	op->launch_group->task_group = message_new(&mesos__task_group_info__descriptor, a);
	op->launch_group->task_group->tasks = tasks;
	op->launch_group->task_group->n_tasks = count;
	op->launch_group->executor = fit_executor(&f);
	return op->launch_group->executor != NULL ? op : NULL;
}
