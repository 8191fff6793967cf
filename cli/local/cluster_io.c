#include "cli/local/cluster_io.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/config/properties.h"
#include "base/file.h"
#include "base/mem.h"
#include "cli/doc.h"
#include "cli/local/cluster_secure_io.h"
#include "cli/local/daemon_kinds_io.h"
#include "cli/local/up_network_io.h"
#include "cli/local/zoo_cfg.h"
#include "seed/machine_flags.h"

#define JSON_BYTES_MAX (1u << 20)
#define FORMAT         1
#define STOP_POLL_MS   20
#define LOG_BYTES_MAX  (64u << 20)

extern char **environ;

/* ---- folders ---- */

int cluster_dir(const char *dir, char **out, struct pk_err *err)
{
	const char *data = getenv("XDG_DATA_HOME");
	const char *home = getenv("HOME");
	char *path;

	if (dir == NULL)
		dir = cli_variable("PADDOCK_DIR");
	if (dir != NULL)
		path = pk_strdup(dir);
	else if (data != NULL && *data == '/')
		path = pk_asprintf("%s/paddock/cluster", data);
	else if (home != NULL && *home == '/')
		path = pk_asprintf("%s/.local/share/paddock/cluster", home);
	else
		return pk_err_set(err, PK_ENOENT, "no directory for the cluster: give --dir");
	if (*path != '/') {
		char *here = getcwd(NULL, 0);
		char *whole;

		if (here == NULL) {
			free(path);
			return pk_err_sys(err, errno, "the current directory");
		}
		whole = pk_asprintf("%s/%s", here, path);
		free(here);
		free(path);
		path = whole;
	}
	for (const char *c = path; *c != '\0'; c++) {
		if ((unsigned char)*c < ' ') {
			free(path);
			return pk_err_set(err, PK_EINVAL,
					  "the directory's name has a control character in it");
		}
	}
	*out = path;
	return 0;
}

/* ---- cluster.json ---- */

static const char *const port_names[] = {
	[CLUSTER_CLIENT_PORT] = "client_port",     [CLUSTER_PEER_PORT] = "peer_port",
	[CLUSTER_ELECTION_PORT] = "election_port", [CLUSTER_ADMIN_PORT] = "admin_port",
	[CLUSTER_METRICS_PORT] = "metrics_port",
};
static_assert(PK_COUNT(port_names) == CLUSTER_PORTS, "every port has its name");

/* NULL: it has no more ports. */
static const char *port_name(const struct cluster_server *s, int index)
{
	if (index == CLUSTER_PORTS)
		return NULL;
	return s->kind != NULL ? s->kind->ports[index].name : port_names[index];
}

const char *cluster_kind_name(const struct cluster_server *s)
{
	return s->kind != NULL ? s->kind->daemon->service : "server";
}

static int read_server(struct cluster_server *s, const struct daemon_kind *kind, const json_t *from,
		       struct pk_err *err)
{
	json_int_t id = value_int(from, "id"), pid = value_int(from, "pid");

	if (id < 1 || id > 255)
		return pk_err_set(err, PK_ECORRUPT, "server id %lld", (long long)id);
	*s = (struct cluster_server){ .kind = kind, .id = (int)id };
	snprintf(s->resources, sizeof(s->resources), "%s", value_str(from, "resources"));
	for (int k = 0; port_name(s, k) != NULL; k++) {
		json_int_t port = value_int(from, port_name(s, k));

		if (port < (kind == NULL ? 1 : 0) ||
		    port > 65535) /* a daemon gets its own at its start */
			return pk_err_set(err, PK_ECORRUPT, "%s %lld", port_name(s, k),
					  (long long)port);
		s->ports[k] = (uint16_t)port;
	}
	if (pid > 1 && pid <= INT32_MAX) {
		s->proc.pid = (int)pid;
		s->proc.start_ticks = (uint64_t)value_int(from, "start_ticks");
		snprintf(s->proc.boot, sizeof(s->proc.boot), "%s", value_str(from, "boot_id"));
	}
	return 0;
}

static int read_daemons(struct cluster *c, const json_t *root, struct pk_err *err)
{
	c->block = (uint16_t)value_int(root, "block");
	c->generation = (uint16_t)value_int(root, "generation");
	c->generations_behind = (uint16_t)value_int(root, "generations_behind");
	DOC_EACH (daemon, value_at(root, "daemons")) {
		const struct daemon_kind *kind = daemon_kind_named(value_str(daemon.at, "kind"));

		if (kind == NULL || c->daemon_count == CLUSTER_DAEMONS_MAX)
			return pk_err_set(err, PK_ECORRUPT,
					  "its daemons are those of another version of paddock");
		int rc = read_server(&c->servers[cluster_total(c)], kind, daemon.at, err);
		if (rc != 0)
			return rc;
		c->daemon_count++;
	}
	return 0;
}

static void read_home(struct cluster *c, const json_t *home)
{
	const char *path = value_text(home, "path");

	free(c->home_path);
	c->home_path = path != NULL ? pk_strdup(path) : NULL;
	c->home = (struct file_id){ .device = (uint64_t)value_int(home, "device"),
				    .inode = (uint64_t)value_int(home, "inode") };
}

int cluster_load(struct cluster *c, char *dir, struct pk_err *err)
{
	char *path = pk_asprintf("%s/cluster.json", dir);
	struct pk_buf text = PK_BUF_INIT;
	json_error_t why;
	json_t *root = NULL;

	free(c->dir);
	c->dir = dir;
	int rc = pk_file_read(path, JSON_BYTES_MAX, &text, err);
	if (rc != 0)
		goto out;
	root = json_loadb((const char *)text.data, text.len, 0, &why);
	const json_t *list = json_object_get(root, "servers");
	if (root == NULL)
		rc = pk_err_set(err, PK_ECORRUPT, "%s: %s", path, why.text);
	else if (value_int(root, "format") != FORMAT)
		rc = pk_err_set(err, PK_ECORRUPT, "%s: written by another version of paddock",
				path);
	else if (json_array_size(list) < 1 || json_array_size(list) > CLUSTER_SERVERS_MAX)
		rc = pk_err_set(err, PK_ECORRUPT, "%s: %zu servers", path, json_array_size(list));
	c->count = c->daemon_count = 0;
	for (size_t i = 0; rc == 0 && i < json_array_size(list); i++) {
		rc = read_server(&c->servers[i], NULL, json_array_get(list, i), err);
		if (rc != 0)
			pk_ignore(pk_err_wrap(err, "%s: server %zu", path, i + 1), "rc has it");
		else
			c->count++;
	}
	if (rc == 0 && read_daemons(c, root, err) != 0)
		rc = pk_err_wrap(err, "%s", path);
	if (rc == 0)
		read_home(c, json_object_get(root, "home"));
out:
	json_decref(root);
	pk_buf_release(&text);
	free(path);
	return rc;
}

bool cluster_has_entry(const char *dir, const char *name)
{
	pk_text_auto_t *path = pk_asprintf("%s/%s", dir, name);

	return access(path, F_OK) == 0;
}

bool cluster_exists(const struct cluster *c)
{
	return cluster_has_entry(c->dir, "cluster.json");
}

static json_t *write_server(const struct cluster_server *s)
{
	json_t *one = json_pack("{s:s*, s:i, s:s*}", "kind",
				s->kind != NULL ? s->kind->daemon->service : NULL, "id", s->id,
				"resources", s->resources[0] != '\0' ? s->resources : NULL);

	for (int k = 0; port_name(s, k) != NULL; k++)
		json_object_set_new(one, port_name(s, k), json_integer(s->ports[k]));
	if (s->proc.pid != 0) {
		json_object_set_new(one, "pid", json_integer(s->proc.pid));
		json_object_set_new(one, "start_ticks",
				    json_integer((json_int_t)s->proc.start_ticks));
		json_object_set_new(one, "boot_id", json_string(s->proc.boot));
	}
	return one;
}

int cluster_save(const struct cluster *c, struct pk_err *err)
{
	json_t *root = json_pack("{s:i}", "format", FORMAT);
	char *path = pk_asprintf("%s/cluster.json", c->dir);

	for (size_t i = 0; i < cluster_total(c); i++)
		json_array_append_new(
			value_ensure(root, i < c->count ? "servers" : "daemons", json_array()),
			write_server(&c->servers[i]));
	if (c->daemon_count > 0) {
		json_object_set_new(root, "block", json_integer(c->block));
		json_object_set_new(root, "generation", json_integer(c->generation));
		json_object_set_new(root, "generations_behind",
				    json_integer(c->generations_behind));
	}
	if (c->home_path != NULL)
		json_object_set_new(root, "home",
				    json_pack("{s:s, s:I, s:I}", "path", c->home_path, "device",
					      (json_int_t)c->home.device, "inode",
					      (json_int_t)c->home.inode));
	char *text = json_dumps(root, JSON_INDENT(2));
	PK_ASSERT(text != NULL);
	int rc = file_write(path, pk_bytes_str(text), err);
	free(text);
	free(path);
	json_decref(root);
	return rc;
}

int cluster_lock(struct cluster *c, struct pk_err *err)
{
	char *path = pk_asprintf("%s/lock", c->dir);
	int rc = pk_dir_make(c->dir, FILE_DIR_MODE, err);

	if (rc == 0) {
		c->lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0640);
		if (c->lock < 0)
			rc = pk_err_sys(err, errno, "open %s", path);
		else if (flock(c->lock, LOCK_EX | LOCK_NB) != 0)
			rc = pk_err_set(err, PK_EAGAIN, "another paddock command is running in %s",
					c->dir);
	}
	free(path);
	return rc;
}

void cluster_forget(struct cluster *c)
{
	for (size_t i = 0; i < cluster_total(c); i++) {
		net_proc_free(c->servers[i].child);
		c->servers[i] = (struct cluster_server){ 0 };
	}
	c->count = c->daemon_count = 0;
}

void cluster_release(struct cluster *c)
{
	cluster_forget(c);
	if (c->lock >= 0)
		pk_ignore(close(c->lock), "only a lock");
	c->lock = -1;
	free(c->dir);
	free(c->home_path);
	c->dir = c->home_path = NULL;
}

void cluster_set_home(struct cluster *c, const char *path)
{
	char *copy = pk_strdup(path);

	free(c->home_path);
	c->home_path = copy;
	c->home = file_id_of(c->dir);
}

char *cluster_server_path(const struct cluster *c, size_t i, const char *name)
{
	return pk_asprintf("%s/%s.%d/%s", c->dir, cluster_kind_name(&c->servers[i]),
			   c->servers[i].id, name);
}

/* ---- processes ---- */

static void on_exit_child(void *owner, int64_t exit_status, int term_signal)
{
	struct cluster_server *s = owner;

	s->ended = true;
	s->exit_status = exit_status;
	s->term_signal = term_signal;
}

static bool is_our_variable(const char *entry)
{
	static const char *const ours[] = { "PADDOCK_DIR=", "PADDOCK_MASTER=", "PADDOCK_MARATHON=",
					    "PADDOCK_LOGIN=", "MESOS_MASTER=" };

	for (size_t i = 0; i < PK_COUNT(ours); i++) {
		if (strncmp(entry, ours[i], strlen(ours[i])) == 0)
			return true;
	}
	return false;
}

/* Our environment without this program's variables, which a server would take for its settings.
 * Borrows from environ. Returns owned. */
static const char **server_env(void)
{
	size_t count = 0, kept = 0;

	while (environ[count] != NULL)
		count++;
	const char **env = pk_alloc((count + 1) * sizeof(*env));
	for (size_t i = 0; i < count; i++) {
		if (!is_our_variable(environ[i]))
			env[kept++] = environ[i];
	}
	return env;
}

int cluster_spawn(struct cluster *c, size_t i, struct pk_strs *words, struct net_loop *l,
		  struct pk_err *err)
{
	struct cluster_server *s = &c->servers[i];
	char *log = cluster_server_path(c, i, "log");
	const char **env = server_env();
	struct net_proc_opts opts = { .argv = pk_strs_argv(words),
				      .env = env,
				      .cwd = c->dir,
				      .stdout_file = log,
				      .stderr_file = log,
				      .detached = true };
	struct pk_err gone = PK_ERR_INIT;
	int rc = 0;

	net_proc_free(s->child);
	s->ended = false;
	s->child = net_proc_spawn(l, &opts, on_exit_child, s, err);
	if (s->child == NULL)
		rc = err->code;
	else if (proc_id_of(net_proc_pid(s->child), &s->proc, &gone) != 0)
		s->proc = (struct proc_id){ 0 }; /* ended already: on_exit says how */
	free(env);
	free(log);
	return rc;
}

/* Adds a --set for each flag of seed/machine_flags.h that the file lacks. */
static void add_machine_flags(const char *cfg, struct pk_strs *words)
{
	json_auto_t *flags = machine_flags(&pk_daemons[DAEMON_STORE]);
	struct pk_buf text = PK_BUF_INIT;

	pk_ignore(pk_file_read(cfg, PK_PROPERTIES_BYTES_MAX, &text, &PK_ERR_INIT),
		  "the server reports a file that cannot be read");
	DOC_MEMBERS (flags, name, value) {
		char *own = zoo_cfg_get(pk_buf_bytes(&text), name);

		if (own == NULL)
			pk_strs_printf(words, "--set=%s=%s", name, json_string_value(value));
		free(own);
	}
	pk_buf_release(&text);
}

int cluster_start(struct cluster *c, size_t i, const char *store, struct net_loop *l,
		  struct pk_err *err)
{
	char *cfg = cluster_server_path(c, i, "zoo.cfg");
	struct pk_strs words = PK_STRS_INIT;

	pk_strs_add(&words, pk_bytes_str(store));
	pk_strs_add(&words, pk_bytes_str(cfg));
	add_machine_flags(cfg, &words);
	int rc = cluster_spawn(c, i, &words, l, err);

	pk_strs_release(&words);
	free(cfg);
	return rc;
}

size_t cluster_running(const struct cluster *c)
{
	size_t n = 0;

	for (size_t i = 0; i < c->count; i++)
		n += proc_alive(&c->servers[i].proc);
	return n;
}

size_t cluster_stop(struct cluster *c, size_t first, size_t count, int64_t kill_after_ms)
{
	int64_t kill_us = net_now_fresh_us() + kill_after_ms * 1000;
	bool signalled[CLUSTER_TOTAL_MAX] = { false };
	size_t killed = 0, left = count;

	PK_ASSERT(first + count <= cluster_total(c));
	for (size_t i = first; i < first + count; i++)
		pk_ignore(proc_signal(&c->servers[i].proc, SIGTERM), "it may be gone already");
	while (left > 0) {
		bool late = net_now_fresh_us() >= kill_us;

		left = 0;
		for (size_t i = first; i < first + count; i++) {
			struct proc_id *p = &c->servers[i].proc;

			if (!proc_alive(p)) {
				*p = (struct proc_id){ 0 };
				continue;
			}
			left++;
			if (late && !signalled[i])
				killed += signalled[i] = proc_signal(p, SIGKILL);
		}
		if (left > 0)
			pk_ignore(usleep(STOP_POLL_MS * 1000),
				  "not our children: there is no event to wait for");
	}
	return killed;
}

void cluster_connect_string(const struct cluster *c, struct pk_buf *out)
{
	const char *comma = "";

	for (size_t i = 0; i < c->count; i++) {
		if (c->servers[i].stranger)
			continue;
		pk_buf_printf(out, "%s127.0.0.1:%u", comma,
			      c->servers[i].ports[CLUSTER_CLIENT_PORT]);
		comma = ",";
	}
}

void cluster_health_targets(const struct cluster *c, struct health *h)
{
	h->count = c->count;
	for (size_t i = 0; i < c->count; i++) {
		snprintf(h->servers[i].host, sizeof(h->servers[i].host), "127.0.0.1");
		h->servers[i].port = c->servers[i].ports[CLUSTER_CLIENT_PORT];
		h->servers[i].stranger = c->servers[i].stranger;
	}
}

void cluster_log_tail(const struct cluster *c, size_t i, size_t bytes, struct pk_buf *out)
{
	char *path = cluster_server_path(c, i, "log");
	struct pk_buf text = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;

	if (pk_file_read(path, LOG_BYTES_MAX, &text, &err) == 0) {
		size_t from = text.len > bytes ? text.len - bytes : 0;

		while (from > 0 && from < text.len && text.data[from - 1] != '\n')
			from++;
		pk_buf_add(out, text.data + from, text.len - from);
	}
	pk_buf_release(&text);
	free(path);
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	pk_ignore(st, "all go");
	pk_ignore(type, "all go");
	pk_ignore(ftw, "all go");
	return remove(path);
}

/* Tasks leave read-only folders behind. */
static int make_writable(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	pk_ignore(ftw, "at any depth");
	if ((type == FTW_D || type == FTW_DNR) && geteuid() != 0)
		pk_ignore(chmod(path, st->st_mode | S_IRWXU),
			  "then deleting it fails, and says why");
	return 0;
}

static int remove_folder(const struct cluster *c, const struct cluster_server *s,
			 struct pk_err *err)
{
	char *path = pk_asprintf("%s/%s.%d", c->dir, cluster_kind_name(s), s->id);
	int rc = s->kind != NULL ? file_check_unmounted(path, err) : 0;

	if (rc == 0 &&
	    (nftw(path, make_writable, 16, FTW_PHYS) != 0 ||
	     nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS) != 0) &&
	    errno != ENOENT)
		rc = pk_err_sys(err, errno, "delete %s", path);
	free(path);
	return rc;
}

int cluster_remove_servers(struct cluster *c, struct pk_err *err)
{
	/* A forwarder that was turned off has left its folder. */
	const struct cluster_server forwarder = { .kind = &daemon_kinds[DAEMON_LOGS], .id = 1 };
	int rc = remove_folder(c, &forwarder, err);

	for (size_t i = cluster_total(c); rc == 0 && i > 0; i--) /* the store's data go last */
		rc = remove_folder(c, &c->servers[i - 1], err);
	return rc;
}

static int remove_security(const struct cluster *c, struct pk_err *err)
{
	char *path = pk_asprintf("%s/security", c->dir);
	int rc = cluster_is_secure(c) && nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS) != 0
			 ? pk_err_sys(err, errno, "delete %s", path)
			 : 0;

	free(path);
	return rc;
}

int cluster_wipe(struct cluster *c, struct pk_err *err)
{
	/* Only what up made: a wrong --dir must not cost anybody a home directory. */
	int failed = cluster_remove_servers(c, err);
	if (failed == 0)
		failed = remove_security(c, err);
	if (failed != 0)
		return failed;
	static const char *const names[] = { UP_NETWORK_RESOLVER, "cluster.json", "lock" };
	bool has_resolver = daemons_count(c, DAEMON_NETWORK) > 0;
	for (size_t i = has_resolver ? 0 : 1; i < PK_COUNT(names); i++) {
		char *path = pk_asprintf("%s/%s", c->dir, names[i]);

		if (unlink(path) != 0 && errno != ENOENT) {
			int rc = pk_err_sys(err, errno, "delete %s", path);

			free(path);
			return rc;
		}
		free(path);
	}
	pk_ignore(rmdir(c->dir), "somebody else's files in it stay");
	return 0;
}
