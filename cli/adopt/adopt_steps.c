/* The steps of the move, with their state and what is left to type. docs/moving/mesos.md has the same commands. */
#include "base/mem.h"
#include "cli/adopt/adopt.h"
#include "cli/table.h"
#include "framework/tasks/task.h"

#define SCHEDULER_PORT "8082" /* Marathon has 8080, and the packaged store 8081 */
#define PLAIN_SIGNS    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.,:/=@"

/* ---- building a step ---- */

static json_t *format(const char *fmt, va_list args) PK_PRINTF(1, 0);
static json_t *format(const char *fmt, va_list args)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	pk_buf_vprintf(&text, fmt, args);

	return value_string(pk_buf_str(&text));
}

static void set_state(json_t *step, const char *state, const char *fmt, ...) PK_PRINTF(3, 4);
static void set_state(json_t *step, const char *state, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	json_object_set_new(step, "state", json_string(state));
	json_object_set_new(step, "summary", format(fmt, args));
	va_end(args);
}

static void add_action(json_t *step, const char *fmt, ...) PK_PRINTF(2, 3);
static void add_action(json_t *step, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	json_array_append_new(value_at(step, "actions"),
			      json_pack("{so s[]}", "text", format(fmt, args), "commands"));
	va_end(args);
}

/* Adds a command to the last action. Text from the cluster must have passed through shell_word. */
static void add_command(json_t *step, const char *fmt, ...) PK_PRINTF(2, 3);
static void add_command(json_t *step, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	json_array_append_new(value_at(doc_last(value_at(step, "actions")), "commands"),
			      format(fmt, args));
	va_end(args);
}

/* Returns owned: a blank and one word for the shell, which is `prefix` and `rest`, in quotes if it needs them. */
static char *shell_word(const char *prefix, const char *rest)
{
	pk_text_auto_t *word = pk_asprintf("%s%s", prefix, rest);
	pk_buf_auto_t quoted = PK_BUF_INIT;

	if (*word != '\0' && word[strspn(word, PLAIN_SIGNS)] == '\0')
		return pk_asprintf(" %s", word);
	task_add_shell_word(&quoted, word);
	return pk_strdup(pk_buf_str(&quoted));
}

/* Returns the owned URL of a path in the store that the new daemons use. */
static char *new_url(const json_t *report, const char *path)
{
	return pk_asprintf("zk://%s%s%s",
			   value_flag(report, "zk.has_login") ? "USER:PASSWORD@" : "",
			   value_text_or(report, "new_store.hosts", "NEW_STORE"), path);
}

/* Adds the command that sets a variable, such as "NAME=", for one of Paddock's units, and leaves the old program's files alone. */
static void add_setting(json_t *step, const char *unit, const char *variable, const char *value)
{
	pk_text_auto_t *word = shell_word(variable, value);

	add_command(step, "echo%s >> /etc/default/%s", word, unit);
}

static void add_url_setting(json_t *step, const json_t *report, const char *unit,
			    const char *variable, const char *path)
{
	pk_text_auto_t *url = new_url(report, path);

	add_setting(step, unit, variable, url);
}

/* ---- 1 and 5: the store ---- */

static bool is_stage(const json_t *report, const char *stage)
{
	return value_is(report, "new_store.stage", stage);
}

/* Returns whether the URL names Paddock's store. */
static bool is_on_paddock(const json_t *report)
{
	return adopt_count(value_at(report, "store"), ADOPT_PADDOCK) > 0;
}

static void plan_store(json_t *step, const json_t *report)
{
	const char *hosts = value_text(report, "new_store.hosts");

	if (is_stage(report, "following")) {
		set_state(step, "done", "Paddock's store follows ZooKeeper.");
		return;
	}
	if (is_on_paddock(report) || is_stage(report, "owner")) {
		set_state(step, "done", "Paddock's store has the tree.");
		return;
	}
	if (value_flag(report, "new_store.denied")) {
		set_state(
			step, "unknown",
			"Paddock's store does not tell this machine whether it follows ZooKeeper.");
		add_action(step,
			   "Run this command on the machine of zk-migrate, whose address must be "
			   "in paddock.migrateFrom in the file of each store server.");
		return;
	}
	if (hosts != NULL && !is_stage(report, "alone")) {
		set_state(step, value_at(report, "new_store.stage") != NULL ? "begun" : "unknown",
			  "Paddock's store is in the stage '%s'.",
			  value_text_or(report, "new_store.stage", "unknown"));
		add_action(step, "See how far the copy is, and what it needs:");
		add_command(step, "zk-migrate status");
		return;
	}
	set_state(step, "open", "%s",
		  hosts != NULL ? "Paddock's store does not follow ZooKeeper yet."
				: "No store of Paddock is known.");
	if (hosts == NULL)
		add_action(step, "Start Paddock's store on other machines or ports, without data. "
				 "In the file of each server, set paddock.migrateFrom to the "
				 "address of the machine that will run zk-migrate. "
				 "NEW_STORE below stands for its addresses; give them to this "
				 "command with --target-zk.");
	pk_text_auto_t *source = shell_word("--source-zk=", value_str(report, "zk.servers"));
	pk_text_auto_t *target = shell_word("--target-zk=", hosts != NULL ? hosts : "NEW_STORE");
	add_action(step, "Let it copy ZooKeeper's tree and follow every change:");
	add_command(step, "zk-migrate plan%s%s", source, target);
	add_command(step, "zk-migrate start%s%s", source, target);
}

static void plan_hand_over(json_t *step, const json_t *report)
{
	if (is_on_paddock(report) && is_stage(report, "alone")) {
		set_state(step, "done", "Paddock's store stands alone.");
		return;
	}
	if (is_stage(report, "owner")) {
		set_state(step, "begun", "Paddock's store owns the tree.");
	} else {
		if (is_on_paddock(report) && value_at(report, "new_store.stage") == NULL)
			set_state(step, "unknown", "The store may still follow ZooKeeper.");
		else
			set_state(step, "open", "ZooKeeper owns the tree.");
		add_action(step,
			   "Point all other clients of ZooKeeper to Paddock's store, and hand "
			   "the tree over:");
		add_command(step, "zk-migrate advance --phase=6 --confirm");
	}
	add_action(step, "On each ZooKeeper server:");
	add_command(step, "systemctl disable --now zookeeper");
	add_action(step, "End the migration, and check the result:");
	add_command(step, "zk-migrate sync stop");
	pk_text_auto_t *url = new_url(report, value_str(report, "zk.path"));
	pk_text_auto_t *option = shell_word("--zk=", url);
	add_command(step, "paddock adopt%s", option);
}

/* ---- 2: the masters ---- */

static void add_master_start(json_t *step, const json_t *report, bool stops_mesos)
{
	add_url_setting(step, report, "paddock-master", "MESOS_ZK=", value_str(report, "zk.path"));
	if (stops_mesos)
		add_command(step, "systemctl disable --now mesos-master");
	add_command(step, "systemctl enable --now paddock-master");
}

/* Returns the Mesos standby that can give way to the first Paddock master without breaking the quorum, or NULL. */
static const json_t *spare_master(const json_t *masters)
{
	const json_t *last = doc_last(masters);
	size_t count = adopt_count(masters, "mesos");
	int64_t quorum = value_int(json_array_get(masters, 0), "quorum");

	if (quorum == 0)
		quorum = (int64_t)count / 2 + 1;
	return (int64_t)count > quorum && value_is(last, "program", "mesos") ? last : NULL;
}

static bool are_copies_complete(const json_t *masters)
{
	DOC_EACH (master, masters)
		if (value_is(master.at, "program", ADOPT_PADDOCK) &&
		    !value_is(master.at, "takeover", "complete"))
			return false;
	return true;
}

static void plan_masters(json_t *step, const json_t *report)
{
	const json_t *masters = value_at(report, "masters"), *spare = NULL;
	size_t count = json_array_size(masters), ours = adopt_count(masters, ADOPT_PADDOCK);
	bool mesos_leads = value_is(json_array_get(masters, 0), "program", "mesos");
	pk_buf_auto_t order = PK_BUF_INIT;

	set_state(step,
		  count == 0 || adopt_count(masters, NULL) > 0 ? "unknown"
		  : ours == count                              ? "done"
		  : ours > 0                                   ? "begun"
							       : "open",
		  "Paddock runs %zu of %zu master%s.", ours, count, plural(count));
	if (adopt_count(masters, "mesos") == 0)
		return;
	if (ours == 0 && (spare = spare_master(masters)) != NULL) {
		add_action(step, "Replace one standby. On %s:", value_str(spare, "address"));
		add_master_start(step, report, true);
	} else if (ours == 0) {
		add_action(step, "Mesos needs all its masters for its quorum, so start the first "
				 "Paddock master on another machine:");
		add_master_start(step, report, false);
	}
	if (mesos_leads && (ours == 0 || !are_copies_complete(masters)))
		add_action(step, "Run this command again until the copy of each Paddock master is "
				 "complete. Stop no other Mesos master before that.");
	for (size_t i = count; i-- > 0;) {
		const json_t *master = json_array_get(masters, i);

		if (master != spare && value_is(master, "program", "mesos"))
			pk_buf_printf(&order, "%s%s", order.len > 0 ? ", then on " : "",
				      value_str(master, "address"));
	}
	add_action(step, "Replace the remaining Mesos masters. On %s:", pk_buf_str(&order));
	add_master_start(step, report, true);
}

/* ---- 3: the schedulers ---- */

/* `old` is the state of the Marathon that the scheduler will import, or NULL if it is only for jobs. */
static void add_scheduler_start(json_t *step, const json_t *report, const json_t *old)
{
	static const char unit[] = "paddock-marathon";
	const json_t *framework = doc_find(value_at(report, "frameworks"), "id",
					   value_str(old, "framework_id"));
	const char *path = value_text_or(old != NULL ? old : report, "new_path", "/UNUSED_PATH");
	const json_t *roles = value_at(framework, "roles");

	add_action(step,
		   "Start Paddock's scheduler on %s. ADDRESS stands for the address at which it "
		   "will listen:",
		   old != NULL ? "a machine of that Marathon, whose settings it reads"
			       : "any machine");
	add_url_setting(step, report, unit, "MARATHON_MASTER=", value_str(report, "zk.path"));
	add_url_setting(step, report, unit, "MARATHON_ZK=", path);
	add_setting(step, unit, "MARATHON_HTTP_PORT=", SCHEDULER_PORT);
	add_setting(step, unit, "MARATHON_HTTP_ADDRESS=", "ADDRESS");
	if (old != NULL)
		add_setting(step, unit, "MARATHON_AWAIT_IMPORT=", "true");
	if (*value_str(framework, "user") != '\0')
		add_setting(step, unit, "MARATHON_MESOS_USER=", value_str(framework, "user"));
	if (framework != NULL && !value_is(framework, "name", "marathon"))
		add_setting(step, unit, "MARATHON_FRAMEWORK_NAME=", value_str(framework, "name"));
	if (json_array_size(roles) == 1 && !value_lists(roles, "*") &&
	    json_is_string(json_array_get(roles, 0)))
		add_setting(step, unit,
			    "MARATHON_MESOS_ROLE=", json_string_value(json_array_get(roles, 0)));
	add_command(step, "systemctl enable --now %s", unit);
}

static void add_import(json_t *step, const json_t *old)
{
	const char *kind = value_str(old, "kind");
	pk_text_auto_t *url = shell_word("", value_str(old, "url"));

	if (value_int(old, "candidates") > 0) {
		add_action(step,
			   "Check the import of %s, and correct all problems except that the old "
			   "scheduler runs:",
			   value_str(old, "path"));
		add_command(step, "paddock import %s%s --marathon=ADDRESS:%s --dry-run", kind, url,
			    SCHEDULER_PORT);
		add_action(step, "On every machine that runs this scheduler:");
		add_command(step, "systemctl disable --now %s", kind);
	}
	add_action(step, "Import %s, and point its clients to the new scheduler:",
		   value_str(old, "path"));
	add_command(step, "paddock import %s%s --marathon=ADDRESS:%s", kind, url, SCHEDULER_PORT);
}

static void plan_schedulers(json_t *step, const json_t *report)
{
	const json_t *frameworks = value_at(report, "frameworks");
	size_t imported = 0, waiting = 0, unknown = frameworks == NULL;
	size_t idle = 0; /* Paddock's schedulers that have imported no Marathon */

	DOC_EACH (framework, frameworks) {
		unknown += value_flag(framework.at, "state_missing");
		idle += value_flag(framework.at, "awaits_import");
	}
	bool has_scheduler = adopt_count(frameworks, ADOPT_PADDOCK) > 0;
	for (int jobs = 0; jobs <= 1; jobs++) {
		DOC_EACH (old, value_at(report, "schedulers")) {
			if (value_is(old.at, "kind", "marathon") == jobs)
				continue;
			imported += value_is(old.at, "state", "imported");
			unknown += value_is(old.at, "state", "unknown");
			if (!value_is(old.at, "state", "running") &&
			    !value_is(old.at, "state", "stopped"))
				continue;
			waiting++;
			if (!jobs && idle > 0)
				idle--;
			else if (!jobs || !has_scheduler)
				add_scheduler_start(step, report, jobs ? NULL : old.at);
			has_scheduler = true;
			add_import(step, old.at);
		}
	}
	if (imported + waiting + unknown == 0)
		set_state(step, "done", "There is no Marathon, Metronome or Chronos to import.");
	else
		set_state(step,
			  unknown > 0    ? "unknown"
			  : waiting == 0 ? "done"
			  : imported > 0 ? "begun"
					 : "open",
			  "Paddock has imported %zu of %zu known scheduler%s.", imported,
			  imported + waiting, plural(imported + waiting));
}

/* ---- 4: the agents ---- */

static void plan_agents(json_t *step, const json_t *report)
{
	const json_t *agents = value_at(report, "agents");
	size_t count = json_array_size(agents), ours = adopt_count(agents, ADOPT_PADDOCK);
	size_t silent = adopt_count(agents, NULL);
	const json_t *next = doc_find(agents, "program", "mesos");

	if (agents == NULL) {
		set_state(step, "unknown", "No master has listed the agents.");
		return;
	}
	pk_text_auto_t *rest = silent > 0 ? pk_asprintf(", and %zu did not answer", silent)
					  : pk_strdup("");
	set_state(step,
		  ours == count  ? "done"
		  : next == NULL ? "unknown"
		  : ours > 0     ? "begun"
				 : "open",
		  "Paddock runs %zu of %zu agent%s%s.", ours, count, plural(count), rest);
	if (next == NULL)
		return;
	add_action(step, "Replace one Mesos agent after the other, beginning with %s. On each:",
		   value_str(next, "address"));
	add_command(step, "paddock-agent --paddock.checkWorkDir");
	add_action(step, "If that check names no problem:");
	add_url_setting(step, report, "paddock-agent",
			"MESOS_MASTER=", value_str(report, "zk.path"));
	add_command(step, "systemctl disable --now mesos-slave");
	add_command(step, "systemctl enable --now paddock-agent");
}

json_t *adopt_steps(const json_t *report)
{
	static const struct {
		const char *name;
		void (*plan)(json_t *step, const json_t *report);
	} all[] = { { "store", plan_store },
		    { "masters", plan_masters },
		    { "schedulers", plan_schedulers },
		    { "agents", plan_agents },
		    { "hand-over", plan_hand_over } };
	json_t *steps = json_array();

	for (size_t i = 0; i < PK_COUNT(all); i++) {
		json_t *step = json_pack("{ss ss ss s[]}", "name", all[i].name, "state", "",
					 "summary", "", "actions");

		all[i].plan(step, report);
		json_array_append_new(steps, step);
	}
	return steps;
}
