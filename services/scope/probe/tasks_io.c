#include "probe/tasks_io.h"

#include <sched.h>
#include <sys/stat.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "container/plan/plan.h"
#include "container/record.h"
#include "probe/describe.h"

#define DOCKER_NAME_PREFIX "/mesos-"

bool tasks_is_helper(const char *comm)
{
	/* The kernel keeps 15 bytes of a program's name. */
	return strcmp(comm, "paddock-contain") == 0 || strcmp(comm, "paddock-executo") == 0;
}

/* ---- facts of both containerizers ------------------------------------------------------------ */

static const char *variable_of(const Ct__Command *command, const char *name_and_equals)
{
	const char *value = NULL, *found;

	for (size_t i = 0; command != NULL && i < command->n_env; i++)
		if ((found = text_after(command->env[i], name_and_equals)) != NULL)
			value = found;
	return value;
}

/* Adds the ids that the agent gave to the executor, which runs in the outermost container. */
static void add_ids(struct map_node *n, const struct record *r, const char *name)
{
	bool is_nested = strchr(name, '.') != NULL, has_monitor = r->plan->monitor != NULL;
	const Ct__Plan *top = r->plan;

	if (is_nested) {
		const char *dir = arena_printf(r->a, "%s/../%.*s", r->dir, (int)strcspn(name, "."),
					       name);

		top = record_read(r->a, dir, "plan", &ct__plan__descriptor, NULL);
	}
	const Ct__Command *executor = top == NULL            ? NULL
				      : top->monitor != NULL ? top->monitor
							     : top->command;
	const char *executor_id = variable_of(executor, "MESOS_EXECUTOR_ID=");
	/* The executor of a single command has the id of its task. */
	const char *task_id = !is_nested && has_monitor
				      ? executor_id
				      : variable_of(r->plan->command, "MESOS_TASK_ID=");

	map_node_set(n, "mesos_task_id", task_id);
	map_node_set(n, "mesos_executor_id", executor_id);
	map_node_set(n, "mesos_framework_id", variable_of(executor, "MESOS_FRAMEWORK_ID="));
	map_node_set(n, "mesos_agent_id", variable_of(executor, "MESOS_SLAVE_ID="));
}

/* Without a plan that lists the secret variables, every variable counts as secret. */
static void prepare_mask(struct mask *m, const Ct__Plan *plan)
{
	m->hides_all = plan == NULL || !plan->lists_secret_variables;
	for (size_t i = 0; plan != NULL && i < plan->n_secret_variables; i++)
		mask_add_name(m, plan->secret_variables[i]);
}

static void watch_secret_files(struct probe_container *c, const struct record *r)
{
	for (size_t i = 0; i < r->plan->n_mounts; i++) {
		if (r->plan->mounts[i]->kind == CT__MOUNT__KIND__SECRET) {
			secret_files_open(&c->secret_files, r->dir);
			return;
		}
	}
}

static bool has_variable(const json_t *variables, const char *name_and_equals)
{
	json_t *item;
	size_t i;

	json_array_foreach (variables, i, item)
		if (json_is_string(item) && text_after(json_string_value(item), name_and_equals))
			return true;
	return false;
}

void tasks_describe_docker(struct probe_container *c, const json_t *inspected,
			   struct map_node *draft)
{
	const char *label = json_string_value(
		json_object_get(value_at(inspected, "Config.Labels"), DOCKER_LABEL));
	const char *name = text_after(value_str(inspected, "Name"), DOCKER_NAME_PREFIX);
	struct pk_arena a = { 0 };
	struct record r;
	/* An image can set any label, but not the container's name, which the agent takes from the folder. */
	bool is_agents = label != NULL && label[0] == '/' && text_set(name) &&
			 strcmp(basename(label), name) == 0;
	const char *dir = is_agents ? label : NULL;

	/* A task that was renamed or committed to an image still has its secrets. */
	c->mask.hides_all = label != NULL;
	/* Apache Mesos's agent sets no label. */
	c->is_task = dir != NULL || (name != NULL && has_variable(value_at(inspected, "Config.Env"),
								  "MESOS_CONTAINER_NAME="));
	if (!c->is_task)
		return;
	bool has_record = dir != NULL &&
			  (record_load(&r, &a, dir, &PK_ERR_INIT) == 0 ||
			   record_load(&r, &a, arena_printf(&a, "/proc/1/root%s", dir),
				       &PK_ERR_INIT) == 0);

	prepare_mask(&c->mask, has_record ? r.plan : NULL);
	map_node_set(draft, "mesos_container_id", name);
	if (has_record) {
		add_ids(draft, &r, name);
		watch_secret_files(c, &r);
	}
	pk_arena_release(&a);
}

/* ---- the mesos containerizer ----------------------------------------------------------------- */

static void add_network(struct map_node *n, const struct record *r, const Mesos__NetworkInfo *info)
{
	if (text_set(info->name))
		map_node_add(n, "docker_container_networks", info->name);
	for (size_t i = 0; i < info->n_ip_addresses; i++)
		if (text_set(info->ip_addresses[i]->ip_address))
			map_node_add(n, "docker_container_ips", info->ip_addresses[i]->ip_address);
	for (size_t i = 0; i < info->n_port_mappings; i++) {
		const Mesos__NetworkInfo__PortMapping *m = info->port_mappings[i];

		map_node_add(n, "docker_container_ports",
			     arena_printf(r->a, "0.0.0.0:%u->%u/%s", m->host_port,
					  m->container_port,
					  text_set(m->protocol) ? m->protocol : "tcp"));
	}
}

static void add_process(struct map_node *n, const struct record *r, struct mask *m)
{
	const Ct__Image *image = record_read(r->a, r->dir, "image", &ct__image__descriptor, NULL);
	const Ct__Command *c = plan_resolve(r->a, r->plan, r->plan->command,
					    image != NULL ? image->config : NULL, NULL);
	struct pk_buf arguments = PK_BUF_INIT;

	c = c != NULL ? c : r->plan->command; /* the image is still being pulled */
	prepare_mask(m, r->plan);
	describe_environment(n, c->env, c->n_env, m);
	for (size_t i = 0; i < c->n_argv; i++)
		pk_buf_printf(&arguments, "%s%c", c->argv[i], 0);
	describe_command(n, "docker_container_command", pk_buf_bytes(&arguments), m);
	pk_buf_release(&arguments);
}

static void add_state(struct map_node *n, const struct record *r, struct probe_container *c)
{
	const Ct__End *end = r->run->end != NULL  ? r->run->end
			     : r->state->finished ? r->state->end
						  : NULL;

	c->is_running = r->state->launched && end == NULL;
	c->oom_events = end != NULL && end->cause == CT__END__CAUSE__MEMORY;
	map_node_set(n, "docker_container_state",
		     c->is_running ? "running"
		     : end != NULL ? "exited"
				   : "created");
	if (c->is_running)
		map_node_set_started(n, r->state->began_ms);
	else
		map_node_set(n, "docker_container_state_human",
			     end != NULL ? "Exited" : "Starting");
	if (r->state->began_ms > 0)
		map_node_set(n, "docker_container_created", stamp_time(r->state->began_ms).text);
}

static void describe(struct probe *p, struct probe_container *c, const struct record *r)
{
	const Ct__Place *place = record_place(r);
	struct map_node draft;

	inventory_draft(c, &draft);
	mask_release(&c->mask);
	watch_secret_files(c, r);
	add_ids(&draft, r, c->id);
	add_process(&draft, r, &c->mask);
	add_state(&draft, r, c);
	for (size_t i = 0; i < place->n_networks; i++)
		add_network(&draft, r, place->networks[i]);
	const char *task_id = map_node_get(&draft, "mesos_task_id");
	const char *name = task_id != NULL ? task_id : map_node_get(&draft, "mesos_executor_id");

	map_node_set(&draft, "docker_container_name", name != NULL ? name : c->id);
	map_node_set(&draft, "mesos_container_id", c->id);
	map_node_set(&draft, "docker_container_hostname",
		     text_set(r->plan->net->hostname) ? r->plan->net->hostname : p->hostname);
	if (!((r->plan->own_namespaces | r->plan->parent_namespaces) & CLONE_NEWNET))
		map_node_set(&draft, "docker_container_network_mode", "host");
	if (r->plan->pull != NULL)
		describe_image(&draft, r->plan->pull->name);
	c->memory_limit_bytes = (uint64_t)r->limits->mem_limit_bytes;
	inventory_describe(p->inventory, c, &draft);
}

void tasks_refresh(struct probe *p, struct supervision *s)
{
	struct pk_arena a = { 0 };
	struct stat folder;
	struct record r;

	if (s->dir == NULL || stat(s->dir, &folder) != 0 ||
	    (folder.st_mtim.tv_sec == s->read_version.tv_sec &&
	     folder.st_mtim.tv_nsec == s->read_version.tv_nsec))
		return;
	struct probe_container *c = record_load(&r, &a, s->dir, &PK_ERR_INIT) == 0
					    ? inventory_add(p->inventory, RUNTIME_MESOS,
							    s->container_id)
					    : NULL;

	if (c != NULL) {
		const char *own = strrchr(c->id, '.');

		/* Times of files are coarse, so a change in the same moment would go unnoticed. */
		if (net_wall_ms() / 1000 > folder.st_mtim.tv_sec + 1)
			s->read_version = folder.st_mtim;
		if (own != NULL && c->cgroup_name == NULL)
			c->cgroup_name = pk_strdup(own + 1);
		c->is_task = true;
		describe(p, c, &r);
	}
	pk_arena_release(&a);
}

/* Returns the FOLDER of "paddock-container VERB FOLDER", or NULL. */
static const char *folder_of(struct pk_bytes arguments, const char *verb)
{
	const char *words[3], *at = (const char *)arguments.data;

	if (arguments.len == 0 || arguments.data[arguments.len - 1] != '\0')
		return NULL;
	for (size_t i = 0; i < PK_COUNT(words); i++) {
		if (at == (const char *)arguments.data + arguments.len)
			return NULL;
		words[i] = at;
		at += strlen(at) + 1;
	}
	return strcmp(words[1], verb) == 0 ? words[2] : NULL;
}

const char *tasks_container_of_runner(struct pk_bytes arguments)
{
	const char *folder = folder_of(arguments, "run");

	return folder != NULL ? basename(folder) : NULL;
}

bool tasks_supervise(struct probe *p, struct supervision *s, int pid, struct pk_bytes arguments)
{
	const char *folder = folder_of(arguments, "supervise");
	struct pk_arena a = { 0 };
	struct record r;

	if (folder == NULL)
		return false;
	/* The supervisor works in the folder, so this path also leads there from another mount namespace. */
	const char *dir = arena_printf(&a, "/proc/%d/cwd", pid), *name = basename(folder);
	bool supervises = record_load(&r, &a, dir, &PK_ERR_INIT) == 0 &&
			  r.state->supervisor != NULL && r.state->supervisor->pid == pid;

	if (supervises && r.plan->debug && strchr(name, '.') != NULL) {
		/* A check or a terminal runs in the container of its task. */
		s->container_id = pk_strndup(name, (size_t)(strrchr(name, '.') - name));
	} else if (supervises && !text_set(r.plan->docker_socket)) {
		s->container_id = pk_strdup(name);
		/* The outer container of a pod has no command; those in it are shown. */
		if (r.plan->command->n_argv > 0 || r.plan->pull != NULL)
			s->dir = pk_strdup(dir);
	}
	pk_arena_release(&a);
	tasks_refresh(p, s);
	return supervises;
}

void tasks_end(struct probe *p, const struct supervision *s)
{
	struct probe_container *c = s->dir != NULL ? inventory_find(p->inventory,
								    pk_bytes_str(s->container_id))
						   : NULL;

	if (c != NULL)
		inventory_remove(p->inventory, c);
}

void tasks_release(struct supervision *s)
{
	free(s->container_id);
	free(s->dir);
}
