/* The inventory and the remarks of `paddock adopt`. */
#include "cli/adopt/adopt.h"

#include "base/config/settings_check.h"
#include "base/mem.h"
#include "mesosproto/extensions/drain.h"

#define OUR_BUILD_USER "paddock "
#define TRIED_VERSION  "1.12."

static const char *after(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static void add_one(json_t *counts, const char *key)
{
	json_object_set_new(counts, key,
			    json_integer(json_integer_value(json_object_get(counts, key)) + 1));
}

/* Until adopt_finish, a list of remarks is an object that maps each sentence to its places, which are their own keys. */
json_t *adopt_new(const char *servers, const char *path, bool has_login)
{
	return json_pack("{s{so so sb} s[] s[] s[] s[] s{} s{} s{}}", "zk", "servers",
			 value_string(servers), "path", value_string(path), "has_login", has_login,
			 "store", "masters", "schedulers", "new_schedulers", ADOPT_REFUSED,
			 ADOPT_DIFFERENT, ADOPT_UNREAD);
}

void adopt_remark(json_t *report, const char *list, const char *where, const char *fmt, ...)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&text, fmt, args);
	va_end(args);
	json_auto_t *sentence = value_string(pk_buf_str(&text)), *place = value_string(where);
	json_t *places = value_ensure(value_at(report, list), json_string_value(sentence),
				      json_object());
	if (place != NULL)
		json_object_set(places, json_string_value(place), place);
}

size_t adopt_count(const json_t *servers, const char *program)
{
	size_t count = 0;

	DOC_EACH (server, servers)
		count += strcmp(value_str(server.at, "program"), program != NULL ? program : "") ==
			 0;
	return count;
}

/* ---- agents ---- */

static void add_resources(json_t *report, json_t *agent, const char *role, const json_t *resources)
{
	DOC_EACH (each, resources) {
		if (value_at(each.at, "provider_id") != NULL)
			adopt_remark(
				report, ADOPT_REFUSED, value_str(agent, "address"),
				"The agent has resources of a resource provider (CSI), which "
				"Paddock does not run. Move their data to MOUNT or PATH disks.");
		if (value_text(each.at, "disk.persistence.id") == NULL)
			continue;
		add_one(agent, "volumes");
		json_array_append_new(value_at(report, "volumes"),
				      json_pack("{ss ss ss ss sf}", "id",
						value_str(each.at, "disk.persistence.id"), "role",
						role, "agent_id", value_str(agent, "id"),
						"hostname", value_str(agent, "hostname"), "size_mb",
						value_real(each.at, "scalar.value")));
	}
}

static const char *agent_state(const json_t *listed)
{
	if (value_at(listed, "drain_info") != NULL)
		return value_is(listed, "drain_info.state", "DRAINED") ? "drained" : "draining";
	if (value_flag(listed, "deactivated"))
		return "deactivated";
	return value_flag(listed, "active") ? "active" : "disconnected";
}

static void add_agent(json_t *report, const json_t *listed)
{
	const char *at = strchr(value_str(listed, "pid"), '@');
	json_t *agent = json_pack("{ss ss ss ss si si}", "id", value_str(listed, "id"), "address",
				  at != NULL ? at + 1 : "", "hostname",
				  value_str(listed, "hostname"), "state", agent_state(listed),
				  "tasks", 0, "volumes", 0);

	DOC_MEMBERS (value_at(listed, "reserved_resources_full"), role, resources)
		add_resources(report, agent, role, resources);
	add_resources(report, agent, "*", value_at(listed, "unreserved_resources_full"));
	json_array_append_new(value_at(report, "agents"), agent);
}

void adopt_add_agents(json_t *report, const json_t *answer)
{
	json_auto_t *by_id = doc_index(value_at(answer, "slaves"), "id");

	json_object_set_new(report, "agents", json_array());
	json_object_set_new(report, "volumes", json_array());
	DOC_EACH (listed, value_at(answer, "slaves"))
		add_agent(report, listed.at);
	DOC_EACH (absent, value_at(answer, "recovered_slaves")) {
		const char *id = value_text_or(absent.at, "id", value_str(absent.at, "id.value"));

		if (json_object_get(by_id, id) != NULL)
			continue;
		json_array_append_new(value_at(report, "agents"),
				      json_pack("{ss ss ss ss si si}", "id", id, "address", "",
						"hostname", value_str(absent.at, "hostname"),
						"state", "recovered", "tasks", 0, "volumes", 0));
		adopt_remark(report, ADOPT_UNREAD, value_str(absent.at, "hostname"),
			     "The agent has not registered with the present leader yet, so its "
			     "tasks and volumes are unknown.");
	}
}

/* ---- frameworks and tasks ---- */

static void judge_container(json_t *report, const char *framework, const json_t *container)
{
	if (value_is(container, "mesos.image.type", "APPC"))
		adopt_remark(report, ADOPT_REFUSED, framework,
			     "Tasks use appc images. Paddock runs only Docker and OCI images.");
	DOC_EACH (volume, value_at(container, "volumes")) {
		if (value_is(volume.at, "source.type", "CSI_VOLUME"))
			adopt_remark(report, ADOPT_REFUSED, framework,
				     "Tasks use CSI volumes. Use a volume plugin of Docker or a "
				     "host path instead.");
		if (value_at(volume.at, "image") != NULL)
			adopt_remark(report, ADOPT_REFUSED, framework,
				     "Tasks mount an image as a volume. In Paddock an image can "
				     "only be a container's root.");
	}
}

/* Notes the running tasks that keep Paddock's agent from taking over. judge_daemons reports them. */
static void judge_takeover(json_t *agent, const json_t *task)
{
	if (value_real(task, "resources.gpus") > 0)
		add_one(agent, "tasks_with_gpus");
	DOC_EACH (volume, value_at(task, "container.volumes"))
		if (value_is(volume.at, "source.type", "DOCKER_VOLUME") &&
		    value_is(task, "container.type", "MESOS"))
			add_one(agent, "docker_volumes");
}

static void add_framework(json_t *report, const json_t *listed, const json_t *agents)
{
	const char *name = value_str(listed, "name");
	bool is_connected = value_flag(listed, "connected") || value_flag(listed, "active");
	json_t *roles = json_incref(value_at(listed, "roles"));
	json_t *framework = json_pack(
		"{ss ss ss so ss ss sb sI}", "id", value_str(listed, "id"), "name", name, "state",
		is_connected ? "connected" : "disconnected", "roles",
		roles != NULL ? roles : json_pack("[s]", value_text_or(listed, "role", "*")),
		"principal", value_str(listed, "principal"), "user", value_str(listed, "user"),
		"checkpoint", value_flag(listed, "checkpoint"), "tasks",
		(json_int_t)value_count(listed, "tasks"));

	/* The leader writes a framework's labels as an array. Only Paddock's scheduler has this one. */
	if (doc_find(value_at(listed, "labels"), "key", DRAIN_MOVES_LABEL) != NULL)
		json_object_set_new(framework, "program", json_string(ADOPT_PADDOCK));
	DOC_EACH (task, value_at(listed, "tasks")) {
		json_t *agent = json_object_get(agents, value_str(task.at, "slave_id"));

		add_one(value_at(report, "tasks"), value_str(task.at, "state"));
		judge_container(report, name, value_at(task.at, "container"));
		if (agent == NULL)
			continue;
		add_one(agent, "tasks");
		judge_takeover(agent, task.at);
		if (!value_flag(listed, "checkpoint"))
			add_one(agent, "tasks_without_checkpoint");
	}
	DOC_EACH (task, value_at(listed, "unreachable_tasks"))
		add_one(value_at(report, "tasks"), "TASK_UNREACHABLE");
	json_array_append_new(value_at(report, "frameworks"), framework);
}

void adopt_add_frameworks(json_t *report, const json_t *answer)
{
	json_auto_t *agents = doc_index(value_at(report, "agents"), "id");

	json_object_set_new(report, "frameworks", json_array());
	json_object_set_new(report, "tasks", json_object());
	DOC_EACH (listed, value_at(answer, "frameworks"))
		add_framework(report, listed.at, agents);
}

bool adopt_add_version(json_t *daemon, const json_t *answer)
{
	const char *ours = after(value_str(answer, "build_user"), OUR_BUILD_USER);

	if (value_text(answer, "version") == NULL)
		return false;
	json_object_set_new(daemon, "program", json_string(ours != NULL ? ADOPT_PADDOCK : "mesos"));
	json_object_set_new(daemon, "version",
			    json_string(ours != NULL ? ours : value_str(answer, "version")));
	return true;
}

/* ---- flags ---- */

/* /flags shows these defaults although nobody has set them. Some exist only in certain builds of Mesos. */
static bool is_unset(const char *line)
{
	static const char *const defaults[] = {
		"help=false",
		"version=false",
		"egress_flow_classifier_parent=root",
		"egress_unique_flow_per_container=false",
		"ephemeral_ports_per_container=1024",
		"ingress_isolate_existing_containers=true",
		"network_enable_rate_statistics=false",
		"network_enable_snmp_statistics=false",
		"network_enable_socket_statistics_details=false",
		"network_enable_socket_statistics_summary=false",
		"xfs_quota_headroom=10MB",
		/* These have no effect in Paddock, and would hide the flags that somebody has set. */
		"allocator_agent_recovery_factor=0.8",
		"allocator_recovery_timeout=10mins",
		"appc_simple_discovery_uri_prefix=http://",
		"appc_store_dir=/tmp/mesos/store/appc",
		"authentication_backoff_factor=1secs",
		"authentication_timeout_max=1mins",
		"cgroups_cpu_enable_pids_and_tids_count=false",
		"cgroups_destroy_timeout=1mins",
		"docker=docker",
		"docker_remove_delay=6hrs",
		"docker_volume_checkpoint_dir=/var/run/mesos/isolators/docker/volume",
		"http_command_executor=false",
		"initialize_driver_logging=true",
		"log_auto_initialize=true",
		"logbufsecs=0",
		"network_cni_metrics=true",
		"network_cni_root_dir_persist=false",
		"offer_constraints_re2_max_program_size=100",
		"perf_duration=10secs",
		"perf_interval=1mins",
		"qos_correction_interval_min=0ns",
		"systemd_enable_support=true",
		"systemd_runtime_directory=/run/systemd/system",
	};

	for (size_t i = 0; i < PK_COUNT(defaults); i++)
		if (strcmp(line, defaults[i]) == 0)
			return true;
	return false;
}

static void add_flag(json_t *table, const char *address, const char *name, const char *value)
{
	pk_text_auto_t *line = pk_asprintf("%s=%s", name, value);

	/* Mesos shows messages, such as its ACLs, on several lines. */
	for (char *c = line; (c = strpbrk(c, "\r\n")) != NULL;)
		*c = ' ';
	if (*name != '\0' && *name != PK_CHECK_LABEL && *value != '\0' && !is_unset(line))
		json_array_append_new(value_ensure(table, line, json_array()),
				      json_string(address));
}

void adopt_add_flags(json_t *report, json_t *table, const json_t *daemon, const json_t *flags)
{
	const char *address = value_str(daemon, "address");

	DOC_MEMBERS (flags, name, value) {
		const char *text = json_is_string(value) ? json_string_value(value) : "";

		if (strcmp(name, "isolation") != 0) {
			add_flag(table, address, name, text);
			continue;
		}
		pk_strs_auto_t isolators = pk_strs_split(text, ",");
		for (size_t i = 0; i < isolators.count; i++)
			add_flag(table, address, name, isolators.items[i]);
	}
	if (value_at(flags, "ip") == NULL && value_at(flags, "ip_discovery_command") == NULL)
		adopt_remark(
			report, ADOPT_DIFFERENT, address,
			"The daemon has no --ip. Paddock does not take the address of the host "
			"name, so set --ip unless LIBPROCESS_IP is set.");
}

/* Adds the flag to the report's set of flags without effect, which adopt_finish turns into one sentence. */
static void add_idle_flag(json_t *report, const char *program, const char *name)
{
	json_t *idle = value_ensure(report, "idle_flags", json_object());

	value_set_add(value_ensure(idle, program, json_object()), name);
}

void adopt_add_verdict(json_t *report, const char *program, const char *line, const json_t *where,
		       const char *verdict)
{
	pk_text_auto_t *name = pk_strndup(line, strcspn(line, "=")),
		       *source = pk_asprintf("%s: ", name);
	const char *error = after(verdict, PK_CHECK_ERROR);
	const char *text = error != NULL ? error : after(verdict, PK_CHECK_WARNING);

	if (text == NULL && after(verdict, PK_CHECK_NOTE) != NULL)
		add_idle_flag(report, program, name);
	if (text != NULL && after(text, source) != NULL)
		text += strlen(source);
	for (size_t i = 0; text != NULL && i < json_array_size(where); i++)
		adopt_remark(report, error != NULL ? ADOPT_REFUSED : ADOPT_DIFFERENT,
			     json_string_value(json_array_get(where, i)), "%s: %s", program, text);
}

/* ---- the whole snapshot ---- */

static void judge_idle_flags(json_t *report)
{
	DOC_MEMBERS (value_at(report, "idle_flags"), program, names) {
		pk_buf_auto_t list = PK_BUF_INIT;

		DOC_KEYS (names, name)
			pk_buf_printf(&list, "%s%s", list.len > 0 ? ", " : "", name);
		adopt_remark(report, ADOPT_DIFFERENT, NULL,
			     "%s accepts these flags, but they have no effect: %s.", program,
			     pk_buf_str(&list));
	}
	json_object_del(report, "idle_flags");
}

static void judge_daemons(json_t *report, const json_t *daemons)
{
	DOC_EACH (daemon, daemons) {
		const char *address = value_str(daemon.at, "address");

		if (!value_is(daemon.at, "program", "mesos"))
			continue;
		if (after(value_str(daemon.at, "version"), TRIED_VERSION) == NULL)
			adopt_remark(report, ADOPT_DIFFERENT, address,
				     "The daemon is Mesos %.40s. The move has been tried only with "
				     "Mesos 1.12, so rehearse it first.",
				     value_str(daemon.at, "version"));
		if (value_int(daemon.at, "tasks_with_gpus") +
			    value_int(daemon.at, "docker_volumes") >
		    0)
			adopt_remark(report, ADOPT_REFUSED, address,
				     "The agent runs tasks with GPUs or with the isolator "
				     "docker/volume, "
				     "which cannot be taken over. End them before you replace the "
				     "agent.");
		if (value_int(daemon.at, "tasks_without_checkpoint") > 0)
			adopt_remark(
				report, ADOPT_DIFFERENT, address,
				"The agent runs tasks of a framework without checkpointing. They "
				"end when the agent stops, as at any restart.");
	}
}

static void judge_store(json_t *report)
{
	DOC_EACH (server, value_at(report, "store"))
		if (value_is(server.at, "program", "zookeeper") &&
		    value_is(server.at, "mode", "standalone"))
			adopt_remark(
				report, ADOPT_DIFFERENT, value_str(server.at, "address"),
				"Paddock's store cannot follow a standalone ZooKeeper. Leave out "
				"steps 1 and 5, and give ZooKeeper's address for NEW_STORE. "
				"Afterwards zk-migrate import can move its files.");
}

static bool is_imported(const json_t *report, const json_t *old)
{
	DOC_EACH (scheduler, value_at(report, "new_schedulers")) {
		const json_t *done = json_object_get(value_at(scheduler.at, "imports"),
						     value_str(old, "kind"));

		if (value_is(done, "frameworkId", value_str(old, "framework_id")))
			return true;
	}
	return false;
}

static const char *scheduler_state(const json_t *report, const json_t *old)
{
	const json_t *frameworks = value_at(report, "frameworks");
	const json_t *framework = doc_find(frameworks, "id", value_str(old, "framework_id"));
	bool runs = value_int(old, "candidates") > 0;

	if (value_is(framework, "program", ADOPT_PADDOCK))
		return "imported";
	/* After a return to the old scheduler, Paddock's record of the import no longer counts. */
	if (is_imported(report, old) && !(runs && value_is(framework, "state", "connected")))
		return "imported";
	if (runs || value_is(framework, "state", "connected"))
		return "running";
	if (frameworks == NULL)
		return "unknown";
	return framework != NULL ? "stopped" : "obsolete";
}

static void judge_old_state(json_t *report, json_t *old)
{
	const char *path = value_str(old, "path");

	json_object_set_new(old, "state", json_string(scheduler_state(report, old)));
	if (value_is(old, "state", "imported") && value_int(old, "candidates") > 0)
		adopt_remark(report, ADOPT_REFUSED, path,
			     "The old scheduler runs although Paddock has imported its state. Stop "
			     "one of the two at once, because each kills the other's tasks.");
	if (value_is(old, "state", "obsolete"))
		adopt_remark(report, ADOPT_DIFFERENT, path,
			     "The master does not know the framework of this state, so no step "
			     "imports it. Start its scheduler if you still need it.");
	if (value_is(old, "state", "imported") || value_is(old, "state", "obsolete"))
		return;
	DOC_EACH (problem, value_at(old, "problems"))
		adopt_remark(report, ADOPT_REFUSED, path, "paddock import: %s",
			     json_string_value(problem.at));
	if (value_int(old, "counts.deployments") > 0)
		adopt_remark(report, ADOPT_DIFFERENT, path,
			     "Deployments are under way. Let them end before the import.");
}

static bool has_old_name(const json_t *framework)
{
	const char *name = value_str(framework, "name");

	return after(name, "marathon") != NULL || after(name, "metronome") != NULL ||
	       after(name, "chronos") != NULL;
}

static void judge_framework(json_t *report, json_t *framework)
{
	const char *id = value_str(framework, "id");
	const json_t *ours = doc_find(value_at(report, "new_schedulers"), "framework_id", id);
	bool has_state = doc_find(value_at(report, "schedulers"), "framework_id", id) != NULL;

	if (ours != NULL)
		json_object_set_new(framework, "program", json_string(ADOPT_PADDOCK));
	if (has_state)
		return;
	if (value_is(framework, "program", ADOPT_PADDOCK)) {
		if (!value_is(ours, "kind", "jobs") && value_int(framework, "tasks") == 0 &&
		    value_is(framework, "state", "connected"))
			json_object_set_new(framework, "awaits_import", json_true());
	} else if (has_old_name(framework)) {
		json_object_set_new(framework, "state_missing", json_true());
		adopt_remark(
			report, ADOPT_UNREAD, value_str(framework, "name"),
			"The stored state of this framework was not found. Name its place with "
			"--scheduler=zk://HOST:PORT/PATH.");
	}
}

static void finish_remarks(json_t *report, const char *name)
{
	json_t *list = json_array();

	DOC_MEMBERS (value_at(report, name), text, places)
		json_array_append_new(
			list, json_pack("{ss so}", "text", text, "where", doc_values(places)));
	json_object_set_new(report, name, list);
}

void adopt_finish(json_t *report)
{
	judge_store(report);
	judge_daemons(report, value_at(report, "masters"));
	judge_daemons(report, value_at(report, "agents"));
	DOC_EACH (framework, value_at(report, "frameworks"))
		judge_framework(report, framework.at);
	DOC_EACH (old, value_at(report, "schedulers"))
		judge_old_state(report, old.at);
	judge_idle_flags(report);
	finish_remarks(report, ADOPT_REFUSED);
	finish_remarks(report, ADOPT_DIFFERENT);
	finish_remarks(report, ADOPT_UNREAD);
	json_object_set_new(report, "steps", adopt_steps(report));
}
