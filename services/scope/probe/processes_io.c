#include "probe/processes_io.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uthash.h>

#include "base/mem.h"
#include "probe/containerd_io.h"
#include "probe/describe.h"
#include "probe/readings_io.h"
#include "probe/tasks_io.h"

#define READINGS_PER_TURN 400
#define SCAN_SOON_MS      100
#define YOUNG_MS          4000 /* so long, a process may still execute a program or change its cgroup */
#define WITHHOLD_MS       60000 /* so long, arguments wait for the secrets of an unknown container */
#define REVIEW_ROUNDS     16    /* an old process is looked at anew in one of so many rounds */
#define ANCESTORS_MAX     32    /* that are read for the sake of a new process */

enum role {
	ROLE_PLAIN,
	ROLE_SUPERVISOR, /* paddock-container, for one container */
	ROLE_HELPER,     /* Paddock's programs between a supervisor and the task */
	ROLE_SHIM,       /* containerd's supervisor, for one pod or container */
};

struct process {
	int pid;
	struct process_stat stat;
	uid_t uid;
	enum role role;
	char *container_id; /* NULL: it is in none */
	char *heir_id;      /* of a supervisor or helper: the container of the task below it */
	struct supervision supervision;
	bool is_unplaced;    /* it is in a container that is not known yet */
	bool is_of_docker;   /* by the path of its cgroup */
	uint64_t generation; /* of the inventory, when it was last placed */
	uint64_t scan;       /* the last one that saw it */
	int64_t noticed_ms, identified_ms;
	uint64_t files_max;
	struct rate cpu_ms;
	struct map_node *node;
	UT_hash_handle hh;
};

struct processes {
	struct probe *probe;
	struct process *all;
	char outer_id[CONTAINER_ID_BYTES +
		      1]; /* of the container that the whole host runs in, or "" */
	struct pk_buf text, arguments, passwd;
	struct net_timer *go_on, *soon;

	enum { SCAN_IDLE, SCAN_PROCESSES, SCAN_CONTAINERS } state;
	DIR *dir;
	bool with_figures;
	uint64_t scan, round;
	int64_t now_ms; /* since the boot */
};

static struct process *get_process(struct processes *ps, int pid, unsigned depth);
static void identify(struct processes *ps, struct process *x, unsigned depth);

static struct process *find_process(const struct processes *ps, int pid)
{
	struct process *x;

	HASH_FIND_INT(ps->all, &pid, x);
	return x;
}

static struct probe_container *container_of(const struct processes *ps, const struct process *x)
{
	if (x == NULL || x->container_id == NULL)
		return NULL;
	return inventory_find(ps->probe->inventory, pk_bytes_str(x->container_id));
}

static int64_t age_ms(const struct processes *ps, const struct process *x)
{
	return ps->now_ms - reading_ticks_to_ms(x->stat.start_ticks);
}

static void replace_text(char **field, const char *text)
{
	char *copy = text != NULL ? pk_strdup(text) : NULL;

	free(*field);
	*field = copy;
}

/* ---- the container of a process -------------------------------------------------------------- */

/* Returns the path that best names the process's container. It borrows from ps->text. */
static struct pk_bytes read_cgroup_path(struct processes *ps, int pid)
{
	static const char *const controllers[] = { "memory", "pids", "freezer", "" };
	const char *text = reading_of(&ps->text, "/proc/%d/cgroup", pid);
	struct pk_bytes path = PK_BYTES_NONE;

	for (size_t i = 0; text != NULL && path.len <= 1 && i < PK_COUNT(controllers); i++)
		path = cgroup_path_of(text, controllers[i]);
	return path;
}

static struct probe_container *container_by_cgroup(struct processes *ps, struct process *x,
						   struct pk_bytes path)
{
	struct pk_bytes id;

	while ((id = cgroup_last_container_id(&path)).len > 0 && !pk_bytes_is(id, ps->outer_id)) {
		struct probe_container *c = inventory_find(ps->probe->inventory, id);

		x->is_unplaced = c == NULL;
		if (c != NULL)
			return c;
	}
	return NULL;
}

/* Anybody can start a program under any name, so only root's and our own may tell of containers. */
static bool may_supervise(const struct process *x)
{
	return (x->uid == 0 || x->uid == geteuid()) && x->container_id == NULL && !x->is_unplaced;
}

static void take_role(struct processes *ps, struct process *x)
{
	if (x->role == ROLE_SUPERVISOR || !may_supervise(x))
		return;
	if (containerd_is_shim(x->stat.comm, pk_buf_bytes(&ps->arguments))) {
		x->role = ROLE_SHIM;
	} else if (tasks_is_helper(x->stat.comm) &&
		   tasks_supervise(ps->probe, &x->supervision, x->pid,
				   pk_buf_bytes(&ps->arguments))) {
		x->role = ROLE_SUPERVISOR;
		replace_text(&x->heir_id, x->supervision.container_id);
	}
}

static void place(struct processes *ps, struct process *x, const struct process *parent)
{
	bool is_below_supervisor = parent != NULL &&
				   (parent->role == ROLE_SUPERVISOR || parent->role == ROLE_HELPER);
	struct pk_bytes path = read_cgroup_path(ps, x->pid);

	x->is_unplaced = false;
	x->is_of_docker = path.len > 0 && memmem(path.data, path.len, "docker", 6) != NULL;
	const struct probe_container *c = container_by_cgroup(ps, x, path);
	const char *id = NULL;

	if (c == NULL && parent != NULL && parent->role == ROLE_SHIM)
		c = containerd_notice(ps->probe, parent->pid, x->pid, &x->stat, path, ps->outer_id);
	if (x->role != ROLE_SUPERVISOR)
		x->role = ROLE_PLAIN;
	if (c != NULL) {
		id = c->id;
	} else if (is_below_supervisor && tasks_is_helper(x->stat.comm)) {
		/* The executor of a pod starts commands in other containers than its own. */
		const char *entered = parent->role == ROLE_HELPER && parent->heir_id != NULL
					      ? tasks_container_of_runner(
							pk_buf_bytes(&ps->arguments))
					      : NULL;

		x->role = ROLE_HELPER;
		replace_text(&x->heir_id, entered != NULL ? entered : parent->heir_id);
	} else if (parent != NULL) {
		id = is_below_supervisor ? parent->heir_id : parent->container_id;
	}
	replace_text(&x->container_id, id);
	if (id != NULL)
		x->is_unplaced = container_of(ps, x) == NULL;
	x->generation = inventory_generation(ps->probe->inventory);
	if (x->role != ROLE_HELPER)
		take_role(ps, x);
}

/* ---- facts ----------------------------------------------------------------------------------- */

/* The host's names mean nothing inside a container, so its users are shown by number. */
static void show_user(struct processes *ps, const struct process *x)
{
	const char *line = x->container_id == NULL || x->uid == 0 ? pk_buf_str(&ps->passwd) : NULL;

	for (; line != NULL; line = text_next_line(line)) {
		size_t name_bytes = strcspn(line, ":\n");
		const char *uid = line[name_bytes] == ':' ? strchr(line + name_bytes + 1, ':')
							  : NULL;

		if (uid != NULL && uid[1] >= '0' && uid[1] <= '9' &&
		    strtoul(uid + 1, NULL, 10) == x->uid) {
			map_node_printf(x->node, "user", "%.*s", (int)name_bytes, line);
			return;
		}
	}
	map_node_printf(x->node, "user", "%u", x->uid);
}

static void show_command(struct processes *ps, const struct process *x,
			 const struct probe_container *c)
{
	const struct mask *mask = c != NULL ? &c->mask : NULL;
	struct pk_bytes all = pk_buf_bytes(&ps->arguments);
	struct pk_bytes first = pk_bytes_str(all.len > 0 ? (const char *)all.data : x->stat.comm);
	/* Only the Engine knows the secrets of its containers, however long it takes to tell them. */
	bool withholds = x->is_unplaced &&
			 (x->is_of_docker || ps->now_ms - x->noticed_ms < WITHHOLD_MS);

	if (withholds) /* a program may have rewritten its first argument, so it ends at a blank too */
		first.len = strcspn((const char *)first.data, " ");
	if (first.len > ARGUMENTS_BYTES_MAX)
		first.len = ARGUMENTS_BYTES_MAX;
	pk_buf_clear(&ps->text);
	mask_arguments(mask, first, &ps->text);
	map_node_printf(x->node, "name", "%.200s", pk_buf_str(&ps->text));
	describe_command(x->node, "cmdline", withholds || all.len == 0 ? first : all, mask);
}

static void show_container(struct processes *ps, const struct process *x, struct probe_container *c)
{
	const char *shown = map_node_parent(x->node, TOPOLOGY_CONTAINER);

	map_node_set(x->node, "docker_container_id", c != NULL ? c->id : NULL);
	if (shown != NULL && (c == NULL || strcmp(shown, c->node->id) != 0))
		map_node_clear(x->node, FACTS_PARENTS, topology_infos[TOPOLOGY_CONTAINER].name);
	if (c == NULL)
		return;
	map_node_add_parent(x->node, TOPOLOGY_CONTAINER, c->node->id);
	inventory_note_process(ps->probe->inventory, c, x->pid, x->stat.start_ticks);
}

static bool read_stat(struct processes *ps, int pid, struct process_stat *out)
{
	const char *text = reading_of(&ps->text, "/proc/%d/stat", pid);

	return text != NULL && process_stat_parse(text, out) && !out->has_ended;
}

/* A young process may have become a supervisor since it was read, or have entered a container. */
static void review_if_young(struct processes *ps, struct process *x, unsigned depth)
{
	struct process_stat stat;

	if (x == NULL || x->node == NULL || x->role == ROLE_SUPERVISOR || x->role == ROLE_SHIM ||
	    container_of(ps, x) != NULL || x->identified_ms == ps->now_ms ||
	    depth > ANCESTORS_MAX || (age_ms(ps, x) >= YOUNG_MS && !x->is_unplaced) ||
	    !read_stat(ps, x->pid, &stat) || stat.start_ticks != x->stat.start_ticks)
		return;
	x->stat = stat;
	identify(ps, x, depth);
}

/* Reads everything about a process that changes seldom. */
static void identify(struct processes *ps, struct process *x, unsigned depth)
{
	struct process *parent = get_process(ps, x->stat.parent, depth + 1);

	x->identified_ms = ps->now_ms;
	review_if_young(ps, parent, depth + 1);
	const char *text = reading_of(&ps->text, "/proc/%d/status", x->pid);

	if (text == NULL)
		return;
	x->uid = (uid_t)text_number(text, "Uid:", 1);
	text = reading_of(&ps->text, "/proc/%d/limits", x->pid);
	x->files_max = text != NULL ? text_number(text, "Max open files", 0) : 0;
	reading_of(&ps->arguments, "/proc/%d/cmdline", x->pid);
	place(ps, x, parent);
	struct probe_container *c = container_of(ps, x);

	if (c != NULL)
		secret_files_learn(&c->secret_files, &c->mask);
	show_user(ps, x);
	show_command(ps, x, c);
	show_container(ps, x, c);
}

/* ---- figures --------------------------------------------------------------------------------- */

static void show_open_files(const struct process *x)
{
	char path[32];
	struct stat st;

	snprintf(path, sizeof(path), "/proc/%d/fd", x->pid);
	/* Since Linux 6.2 the size of this directory is the number of its entries. */
	off_t count = stat(path, &st) == 0 ? st.st_size : 0;

	if (count == 0) {
		DIR *dir = opendir(path);

		if (dir == NULL)
			return;
		for (const struct dirent *e; (e = readdir(dir)) != NULL;)
			count += e->d_name[0] != '.';
		closedir(dir);
	}
	map_node_set_metric(x->node, "open_files_count", (double)count, (double)x->files_max);
}

/* Returns the ticks that the process has used since the last call. */
static uint64_t show_figures(struct processes *ps, struct process *x)
{
	uint64_t cpu_ms = (uint64_t)reading_ticks_to_ms(x->stat.cpu_ticks),
		 before_ms = x->cpu_ms.total;
	double percent = rate_update(&x->cpu_ms, cpu_ms, ps->now_ms) / 10;
	double most = 100.0 * ps->probe->cpus;

	map_node_printf(x->node, "ppid", "%d", x->stat.parent);
	map_node_printf(x->node, "threads", "%" PRIu64, x->stat.threads);
	map_node_set_metric(x->node, "process_cpu_usage_percent", percent < most ? percent : most,
			    most);
	map_node_set_metric(x->node, "process_memory_usage_bytes",
			    (double)x->stat.rss_pages * getpagesize(),
			    (double)ps->probe->memory_bytes);
	return cpu_ms > before_ms ? (cpu_ms - before_ms) * (uint64_t)sysconf(_SC_CLK_TCK) / 1000
				  : 0;
}

/* ---- the table ------------------------------------------------------------------------------- */

static void process_free(struct process *x)
{
	tasks_release(&x->supervision);
	free(x->container_id);
	free(x->heir_id);
	free(x);
}

static void remove_process(struct processes *ps, struct process *x)
{
	if (x->role == ROLE_SUPERVISOR)
		tasks_end(ps->probe, &x->supervision);
	if (x->node != NULL) {
		char *node_id = pk_strdup(x->node->id);

		report_remove(ps->probe->report, node_id);
		free(node_id);
	}
	HASH_DEL(ps->all, x);
	process_free(x);
}

/* Returns the process, which is read now if it is new; NULL if it has ended. */
static struct process *get_process(struct processes *ps, int pid, unsigned depth)
{
	struct process *x = find_process(ps, pid);
	struct process_stat stat;

	if (x != NULL || pid <= 0 || depth > ANCESTORS_MAX)
		return x;
	if (HASH_COUNT(ps->all) == PROCESSES_MAX) {
		probe_set_blind_spot(
			ps->probe, BLIND_PROCESSES,
			"This host has more than %d processes, and the newest are not shown.",
			PROCESSES_MAX);
		return NULL;
	}
	if (!read_stat(ps, pid, &stat))
		return NULL;
	x = pk_alloc(sizeof(*x));
	*x = (struct process){ .pid = pid,
			       .stat = stat,
			       .scan = ps->scan,
			       .noticed_ms = ps->now_ms,
			       .cpu_ms.at_ms = reading_ticks_to_ms(stat.start_ticks) };
	HASH_ADD_INT(ps->all, pid, x);
	if (stat.is_kernel_thread) /* it stays in the table, so that it is not read again */
		return x;
	char *node_id = pk_asprintf("%s;%d", ps->probe->hostname, pid);

	x->node = report_node(ps->probe->report, TOPOLOGY_PROCESS, node_id);
	free(node_id);
	map_node_printf(x->node, "pid", "%d", pid);
	map_node_set(x->node, "name", stat.comm);
	map_node_add_parent(x->node, TOPOLOGY_HOST, ps->probe->host_node->id);
	identify(ps, x, depth);
	show_figures(ps, x);
	show_open_files(x);
	return x;
}

struct probe_container *processes_container_of(struct processes *ps, int pid)
{
	ps->now_ms = reading_uptime_ms();
	struct process *x = find_process(ps, pid);

	if (x == NULL && (x = get_process(ps, pid, 0)) != NULL)
		probe_changed(ps->probe);
	else
		review_if_young(ps, x, 0);
	return container_of(ps, x);
}

char *processes_container_id(struct processes *ps, int pid, int parent, const char *cgroup)
{
	const struct probe_container *c = processes_container_of(ps, pid);
	struct pk_bytes rest = pk_bytes_str(cgroup), id = cgroup_last_container_id(&rest);

	if (c != NULL)
		return pk_strdup(c->id);
	/* The Engine's event about a new container may still be on its way. */
	if (id.len > 0 && !pk_bytes_is(id, ps->outer_id))
		return pk_strndup((const char *)id.data, id.len);
	if (find_process(ps, pid) != NULL)
		return NULL;
	c = inventory_find(ps->probe->inventory, pk_bytes_str(cgroup));
	if (c != NULL || (c = processes_container_of(ps, parent)) != NULL)
		return pk_strdup(c->id);
	const struct process *above = find_process(ps, parent);

	return above != NULL && above->heir_id != NULL ? pk_strdup(above->heir_id) : NULL;
}

/* ---- scans ----------------------------------------------------------------------------------- */

static void count_into_container(struct processes *ps, const struct process *x, uint64_t ticks)
{
	struct probe_container *c = container_of(ps, x);

	if (c != NULL && ps->with_figures)
		inventory_count_process(ps->probe->inventory, c, x->pid, &x->stat, ticks);
}

/* Returns whether anything was read. */
static bool visit(struct processes *ps, int pid)
{
	struct process *x = find_process(ps, pid);
	struct process_stat stat;

	if (x == NULL || x->scan == ps->scan) { /* it is new, or was read as a new one's parent */
		if ((x = get_process(ps, pid, 0)) != NULL)
			count_into_container(ps, x, 0);
		return true;
	}
	x->scan = ps->scan;
	bool is_review = ps->with_figures && (ps->round + (uint64_t)pid) % REVIEW_ROUNDS == 0;
	bool is_unsettled = age_ms(ps, x) < YOUNG_MS ||
			    (x->is_unplaced &&
			     x->generation != inventory_generation(ps->probe->inventory));

	if (x->node == NULL ? !is_review : !ps->with_figures && !is_unsettled)
		return false;
	if (!read_stat(ps, pid, &stat) || stat.start_ticks != x->stat.start_ticks) {
		remove_process(ps, x); /* the next scan finds a new process with this pid */
		return true;
	}
	bool is_other = strcmp(stat.comm, x->stat.comm) != 0;

	x->stat = stat;
	if (x->node == NULL)
		return true;
	if (is_other || is_unsettled || is_review)
		identify(ps, x, 0);
	if (x->role == ROLE_SUPERVISOR)
		tasks_refresh(ps->probe, &x->supervision);
	if (ps->with_figures) {
		count_into_container(ps, x, show_figures(ps, x));
		show_open_files(x);
	}
	return true;
}

/* Returns true when the directory is at its end. */
static bool visit_some(struct processes *ps)
{
	const struct dirent *e;

	for (size_t readings = 0; readings < READINGS_PER_TURN;) {
		if ((e = readdir(ps->dir)) == NULL)
			return true;
		if (e->d_name[0] >= '1' && e->d_name[0] <= '9')
			readings += visit(ps, atoi(e->d_name));
	}
	return false;
}

static void remove_unseen(struct processes *ps)
{
	struct process *x, *next;

	HASH_ITER (hh, ps->all, x, next)
		if (x->scan != ps->scan)
			remove_process(ps, x);
	if (HASH_COUNT(ps->all) < PROCESSES_MAX / 2)
		probe_clear_blind_spot(ps->probe, BLIND_PROCESSES);
}

static void scan_step(void *owner)
{
	struct processes *ps = owner;

	ps->now_ms = reading_uptime_ms();
	if (ps->state == SCAN_PROCESSES && visit_some(ps)) {
		remove_unseen(ps);
		ps->state = ps->with_figures ? SCAN_CONTAINERS : SCAN_IDLE;
	}
	if (ps->state == SCAN_CONTAINERS && inventory_finish_round(ps->probe->inventory))
		ps->state = SCAN_IDLE;
	if (ps->state != SCAN_IDLE)
		net_timer_start(ps->go_on, 1, 0);
	else
		probe_changed(ps->probe);
}

void processes_scan(struct processes *ps, bool with_figures)
{
	if (ps->state != SCAN_IDLE || ps->dir == NULL)
		return;
	if (with_figures && ps->round++ % REVIEW_ROUNDS == 0 &&
	    reading_of(&ps->passwd, "/proc/1/root/etc/passwd") == NULL)
		reading_of(&ps->passwd, "/etc/passwd");
	rewinddir(ps->dir);
	ps->state = SCAN_PROCESSES;
	ps->with_figures = with_figures;
	ps->scan++;
	scan_step(ps);
}

static void on_soon(void *owner)
{
	processes_scan(owner, false);
}

void processes_scan_soon(struct processes *ps)
{
	if (!net_timer_active(ps->soon))
		net_timer_start(ps->soon, SCAN_SOON_MS, 0);
}

struct processes *processes_new(struct probe *p)
{
	struct processes *ps = pk_alloc(sizeof(*ps));

	*ps = (struct processes){ .probe = p,
				  .go_on = net_timer_new(p->loop, scan_step, ps),
				  .soon = net_timer_new(p->loop, on_soon, ps),
				  .dir = opendir("/proc") };
	struct pk_bytes path = read_cgroup_path(ps, 1), id = cgroup_last_container_id(&path);

	if (id.len > 0)
		memcpy(ps->outer_id, id.data, id.len);
	return ps;
}

void processes_free(struct processes *ps)
{
	if (ps == NULL)
		return;
	struct process *x = ps->all, *next;

	HASH_CLEAR(hh, ps->all);
	for (; x != NULL; x = next) {
		next = x->hh.next;
		process_free(x);
	}
	if (ps->dir != NULL)
		closedir(ps->dir);
	net_timer_free(ps->go_on);
	net_timer_free(ps->soon);
	pk_buf_release(&ps->text);
	pk_buf_release(&ps->arguments);
	pk_buf_release(&ps->passwd);
	free(ps);
}
