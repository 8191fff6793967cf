/* Faults through the node API. Only one member is down at a time, and only while all others are healthy. */
#include <unistd.h>

#include "base/mem.h"
#include "cli/consistency/test_impl.h"
#include "cli/machines/image_io.h"
#include "cli/machines/node_io.h"

#define MEMBERS_LEAST 3

enum fault_id { RESTART, REBOOT, PARTITION, KILL, PAUSE, FAULT_COUNT };

/* The run causes each chosen fault on the leader, then each on a follower, and so on. A machine that cannot be
 * rebooted gets a restart instead. */
static const struct fault {
	const char *name, *target;
	int seconds; /* of a hard fault; those of 8 s outlast the shorter sessions */
} faults[FAULT_COUNT] = {
	[RESTART] = { "restart", "/v1/store/restart", 0 },
	[REBOOT] = { "reboot", "/v1/reboot", 0 },
	[PARTITION] = { "partition", "/v1/store/fault", 8 },
	[KILL] = { "kill", "/v1/store/fault", 1 },
	[PAUSE] = { "pause", "/v1/store/fault", 8 },
};

/* A reboot would undo a version or settings on trial, and put waiting ones into effect. */
static bool may_reboot(const json_t *status)
{
	return value_is(status, "slot.state", "good") &&
	       value_count(status, "settings.trial") == 0 &&
	       value_count(status, "settings.next_boot") == 0;
}

/* Returns the statuses of all members, owned; or NULL if one is not healthy or still has `old_boot_id`. */
static json_t *healthy_members(struct test *t, const char *old_boot_id)
{
	json_auto_t *all = json_array();
	struct remote *r = t->remote;

	if (!test_look(t)) {
		pk_err_set(&r->err, PK_ESTATE, "a store server does not serve");
		return NULL;
	}
	for (size_t i = 0; i < t->nodes.count; i++) {
		json_t *status = node_status(r, t->nodes.items[i]);

		if (status == NULL)
			return NULL;
		json_array_append_new(all, status);
		if (value_flag(status, "healthy") && !value_is(status, "store", "down") &&
		    value_count(status, "members") == t->nodes.count &&
		    (old_boot_id == NULL || !value_is(status, "boot_id", old_boot_id)))
			continue;
		pk_err_set(&r->err, PK_ESTATE, "%s is not ready: %s", t->nodes.items[i],
			   value_flag(status, "healthy")
				   ? "it has not rebooted, or its store has changed"
				   : value_str(status, "problem"));
		return NULL;
	}
	return json_incref(all);
}

static json_t *await_members(struct test *t, const char *old_boot_id)
{
	struct remote *r = t->remote;
	int64_t deadline_ms = net_now_ms(r->loop) + r->cli->set.test_wait_ms;
	json_t *all;

	while ((all = healthy_members(t, old_boot_id)) == NULL && !t->interrupted &&
	       node_wait_on(r, deadline_ms))
		;
	cli_progress_end();
	return all;
}

static int confirm(struct remote *r, const json_t *members)
{
	const struct cli_settings *set = &r->cli->set;
	const char *hard = set->test_faults ? "restarts, partitions, kills and pauses"
					    : "partitions, kills and pauses";

	cli_note("This test takes these machines out of service again and again, one at a time:");
	DOC_EACH (m, members) {
		bool reboots = set->test_faults && may_reboot(m.at);

		cli_note("    %s (%s): it %s the store server%s%s", value_str(m.at, "name"),
			 value_str(m.at, "address"), set->test_hard_faults ? hard : "restarts",
			 reboots ? " and reboots the node" : "",
			 reboots && value_flag(m.at, "agent") ? ", which ends its tasks" : "");
	}
	if (r->cli->set.test_yes)
		return 0;
	if (!isatty(STDIN_FILENO))
		return pk_err_set(&r->err, PK_EINVAL, "confirm the faults with --yes");
	cli_note("To go on, type yes:");
	if (!image_user_types(r, "yes"))
		return pk_err_set(&r->err, PK_EINVAL, "not confirmed; nothing was changed");
	return 0;
}

int test_prepare_faults(struct test *t)
{
	struct remote *r = t->remote;

	if (t->is_zookeeper || r->tls == NULL)
		return pk_err_set(&r->err, PK_EINVAL,
				  "a test with faults needs a cluster of Paddock's machines, and "
				  "its key directory: give "
				  "--secrets, or run this as root on a control machine");
	json_auto_t *status = node_status(r, t->health->servers[0].host);
	if (status == NULL)
		return r->err.code;
	DOC_MEMBERS (value_at(status, "members"), number, host)
		if (json_is_string(host))
			pk_strs_add(&t->nodes, pk_bytes_str(json_string_value(host)));
	if (t->nodes.count < MEMBERS_LEAST)
		return pk_err_set(
			&r->err, PK_EINVAL,
			"a test with faults needs at least %d store servers: with %zu, any fault "
			"stops the store",
			MEMBERS_LEAST, t->nodes.count);
	/* A node's own verdict may be some seconds old, so each server is also asked directly. */
	if (t->health->count < t->nodes.count)
		return pk_err_set(
			&r->err, PK_EINVAL,
			"a test with faults needs all %zu store servers: name them with --server",
			t->nodes.count);
	json_auto_t *members = healthy_members(t, NULL);
	return members != NULL ? confirm(r, members)
			       : pk_err_wrap(&r->err, "a test with faults needs a healthy cluster");
}

static const json_t *choose_victim(const json_t *members, const char *role, size_t turn)
{
	size_t count = json_array_size(members), i = 0;

	while (i < count && !value_is(json_array_get(members, (turn + i) % count), "store", role))
		i++;
	return json_array_get(members, (turn + i) % count);
}

/* Causes the fault, and watches the servers for as long as it lasts. */
static int cause(struct test *t, const struct fault *f, const char *node)
{
	struct remote *r = t->remote;
	pk_text_auto_t *body = pk_asprintf("{\"kind\":\"%s\",\"seconds\":%d}", f->name, f->seconds);
	const struct node_request q = { .method = "POST",
					.target = f->target,
					.body = f->seconds > 0 ? pk_bytes_str(body) : PK_BYTES_NONE,
					.timeout_ms = NODE_TOOLS_MS };
	int rc = node_ask(r, node, q, NULL);
	int64_t end_ms = net_now_ms(r->loop) + f->seconds * INT64_C(1000);

	while (rc == 0 && net_now_ms(r->loop) < end_ms) {
		pk_ignore(test_look(t), "it notes the states for the timeline");
		node_pause(r);
	}
	return rc;
}

int test_cause_fault(struct test *t)
{
	size_t turn = value_count(t->verdict, "faults");
	size_t first = t->remote->cli->set.test_faults ? RESTART : PARTITION;
	size_t count = (t->remote->cli->set.test_hard_faults ? FAULT_COUNT : PARTITION) - first;

	PK_ASSERT(count > 0);
	const struct fault *f = &faults[first + turn % count];
	json_auto_t *before = await_members(t, NULL);
	struct remote *r = t->remote;

	if (before == NULL)
		return r->err.code;
	const json_t *victim = choose_victim(before, turn / count % 2 == 0 ? "leader" : "follower",
					     turn);
	if (f == &faults[REBOOT] && !may_reboot(victim))
		f = &faults[RESTART];
	bool reboots = f == &faults[REBOOT];
	json_t *record = json_pack(
		"{s:s, s:o, s:I}", "name", f->name, "what",
		json_sprintf("%s of %s%s, %s", f->name, reboots ? "" : "the store server on ",
			     value_str(victim, "name"), value_str(victim, "store")),
		"begin_ns", (json_int_t)test_now_ns());

	json_array_append_new(value_at(t->verdict, "faults"), record);
	cli_note("Fault %zu: %s", turn + 1, value_str(record, "what"));
	json_auto_t *after = cause(t, f, value_str(victim, "address")) == 0
				     ? await_members(t,
						     reboots ? value_str(victim, "boot_id") : NULL)
				     : NULL;
	json_object_set_new(record, "end_ns", json_integer(test_now_ns()));
	return after != NULL ? 0 : pk_err_wrap(&r->err, "%s", value_str(record, "what"));
}
