/*
 * paddock image try: a secure cluster of appliances under QEMU. Its folder is also its key folder, and has
 *
 *     try.json     {"format": 1, "nodes": N, "uefi", "port_shift", "processes": [{"pid", "start", "boot"}]}
 *     nodeN.raw    the disk; nodeN.conf is the seed, and nodeN.console the output of the serial port
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "cli/gateway_io.h"
#include "cli/local/cluster_io.h"
#include "cli/machines/image_io.h"
#include "cli/machines/node_io.h"
#include "cli/machines/try_qemu_io.h"
#include "cli/security/cluster_keys_impl.h"
#include "cli/volumes/loss_io.h"
#include "seed/seed.h"

#define TRY_FORMAT      1
#define TRY_FILE        "try.json"
#define PAUSES_PER_POLL 6
#define READY_ANSWERS   3
#define DISK_BYTES      ((off_t)8 << 30)

/* An emulated node may stand still for longer than the usual limits allow, and the map would slow it down. */
static const char emulated_settings[] = "run.map=false\n"
					"store.paddock.heartbeatMs=500\n"
					"store.maxSessionTimeout=300000\n"
					"master.zk_session_timeout=1mins\n"
					"master.agent_ping_timeout=1mins\n"
					"master.agent_reregister_timeout=10mins\n"
					"agent.executor_registration_timeout=10mins\n"
					"agent.zk_session_timeout=1mins\n"
					"marathon.zk_session_timeout=60000\n";

/* ---- the folder ---- */

static int choose_folder(struct remote *r, struct try_rack *rack)
{
	const char *data = cli_variable("XDG_DATA_HOME"), *home = cli_variable("HOME");
	pk_text_auto_t *usual = data != NULL && *data == '/' ? pk_asprintf("%s/paddock/try", data)
				: home != NULL ? pk_asprintf("%s/.local/share/paddock/try", home)
					       : NULL;
	const char *dir = r->cli->set.try_dir != NULL ? r->cli->set.try_dir : usual;

	return dir != NULL ? cluster_dir(dir, &rack->dir, &r->err)
			   : pk_err_set(&r->err, PK_EINVAL, "HOME is not set: give --dir");
}

/* A process counts only if it works in this very folder, so a copy leaves its original alone. */
static struct proc_id read_process(const struct try_rack *rack, const json_t *entry)
{
	struct proc_id id = { .pid = (int)value_int(entry, "pid"),
			      .start_ticks = (uint64_t)value_int(entry, "start") };

	snprintf(id.boot, sizeof(id.boot), "%s", value_str(entry, "boot"));
	if (!proc_alive(&id) || !file_id_same(proc_folder(&id), file_id_of(rack->dir)))
		return (struct proc_id){ 0 };
	return id;
}

/* Leaves rack->node_count 0 if the folder has no cluster. */
static int load(struct remote *r, struct try_rack *rack)
{
	struct secrets_path path = secrets_path(rack->dir, TRY_FILE);

	if (access(path.text, F_OK) != 0)
		return 0;
	json_auto_t *doc = json_load_file(path.text, 0, NULL);
	if (value_int(doc, "format") != TRY_FORMAT || value_int(doc, "nodes") < 1 ||
	    value_int(doc, "nodes") > TRY_NODES_MAX)
		return pk_err_set(&r->err, PK_ECORRUPT, "%s is damaged, or of a later format",
				  path.text);
	rack->node_count = (int)value_int(doc, "nodes");
	rack->is_uefi = value_flag(doc, "uefi");
	rack->port_shift = (uint16_t)value_int(doc, "port_shift");
	for (int i = 0; i <= rack->node_count; i++)
		rack->processes[i] = read_process(
			rack, json_array_get(value_at(doc, "processes"), (size_t)i));
	return 0;
}

static int save(const struct try_rack *rack, struct pk_err *err)
{
	json_auto_t *doc = json_pack("{s:i, s:i, s:b, s:i, s:[]}", "format", TRY_FORMAT, "nodes",
				     rack->node_count, "uefi", rack->is_uefi, "port_shift",
				     rack->port_shift, "processes");
	pk_buf_auto_t text = PK_BUF_INIT;

	for (const struct proc_id *p = rack->processes; p <= rack->processes + rack->node_count;
	     p++)
		json_array_append_new(value_at(doc, "processes"),
				      json_pack("{s:i, s:I, s:s}", "pid", p->pid, "start",
						(json_int_t)p->start_ticks, "boot", p->boot));
	value_format(doc, &text);

	return file_write(secrets_path(rack->dir, TRY_FILE).text, pk_buf_bytes(&text), err);
}

static int remove_file(const char *path, struct pk_err *err)
{
	return unlink(path) == 0 || errno == ENOENT ? 0 : pk_err_sys(err, errno, "delete %s", path);
}

/* Deletes only the files that this command makes, and try.json last. */
static int wipe(const struct try_rack *rack, struct pk_err *err)
{
	static const char *const endings[] = { "raw", "conf", "console", "socket", "qemu.log" };
	static const char *const names[] = { "ca.pem",         "admin.pem",        "authority.pem",
					     "cluster.key",    SECRETS_CLUSTER_ID, "nodes.json",
					     SECRETS_PASSWORD, SECRETS_ENCRYPTION, TRY_FILE };
	int rc = 0;

	for (int node = 0; node <= rack->node_count; node++) {
		for (size_t i = 0; rc == 0 && i < PK_COUNT(endings); i++) {
			pk_text_auto_t *path = try_path(rack, node, endings[i]);

			rc = remove_file(path, err);
		}
	}
	for (size_t i = 0; rc == 0 && i < PK_COUNT(names); i++)
		rc = remove_file(secrets_path(rack->dir, names[i]).text, err);
	pk_ignore(rmdir(rack->dir), "other files in it stay");
	return rc;
}

/* ---- a new cluster ---- */

/* Returns owned: the image that `make image` has put beside this program, or NULL. */
static char *built_image(void)
{
	static const char *const patterns[] = { "signed/paddock-*-vm-bios.raw",
						"paddock-*-vm-bios.raw" };
	pk_text_auto_t *self = realpath("/proc/self/exe", NULL);
	char *newest = NULL;
	time_t newest_s = 0;
	glob_t found = { 0 };
	struct stat st;

	for (size_t i = 0; self != NULL && i < PK_COUNT(patterns); i++) {
		pk_text_auto_t *pattern = pk_asprintf("%.*simage/%s", (int)(basename(self) - self),
						      self, patterns[i]);

		pk_ignore(glob(pattern, i > 0 ? GLOB_APPEND : 0, NULL, &found),
			  "it finds none then");
	}
	for (size_t i = 0; i < found.gl_pathc; i++) {
		if (stat(found.gl_pathv[i], &st) != 0 ||
		    (newest != NULL && st.st_mtime <= newest_s))
			continue;
		free(newest);
		newest = pk_strdup(found.gl_pathv[i]);
		newest_s = st.st_mtime;
	}
	globfree(&found);
	return newest;
}

/* Returns owned: the keys that all nodes share, or NULL with r->err. */
static json_t *common_keys(struct remote *r, size_t first_key, int node_count)
{
	static const char own[] = "name address role members join gateway.port "
				  "net.eth0.address net.eth0.gateway net.eth0.dns";
	json_auto_t *keys = json_object();
	pk_buf_auto_t members = PK_BUF_INIT;

	if ((!try_has_kvm() &&
	     seed_read(keys, pk_bytes_str(emulated_settings), SEED_NEW, &r->err) != 0) ||
	    image_gather(r, first_key, keys) != 0 || image_refuse_keys(r, keys, own) != 0)
		return NULL;
	/* Three control nodes outlast the loss of one, and further nodes are workers. */
	for (int node = 1; node <= (node_count >= 3 ? 3 : 1); node++)
		pk_buf_printf(&members, "%s" TRY_NETWORK "%d", node > 1 ? "," : "", node);
	json_object_set_new(keys, "members", json_string(pk_buf_str(&members)));
	return json_incref(keys);
}

static int write_seed(struct remote *r, const struct try_rack *rack, const json_t *common, int node)
{
	json_auto_t *seed = json_pack(
		"{s:o, s:o, s:s, s:s, s:s}", "name", json_sprintf("node%d", node),
		"net.eth0.address", json_sprintf(TRY_NETWORK "%d/24", node), "net.eth1.address",
		TRY_UPLINK "/24", "net.eth1.gateway", TRY_GATEWAY, "net.eth1.dns", TRY_DNS);
	pk_strs_auto_t members = seed_list(common, "members");
	pk_buf_auto_t text = PK_BUF_INIT;
	pk_text_auto_t *path = try_path(rack, node, "conf");

	json_object_update_missing(seed, (json_t *)common);
	if ((size_t)node > members.count) {
		json_object_set_new(seed, "role", json_string("worker"));
		json_object_set(seed, "join", value_at(common, "members"));
		json_object_del(seed, "members");
	}
	if (secrets_enrol(r, seed) != 0)
		return r->err.code;
	seed_format(seed, false, &text);
	return pk_file_replace(path, pk_buf_bytes(&text), 0600, false, &r->err);
}

static int write_disk(struct remote *r, struct try_rack *rack, const char *image, int node)
{
	pk_text_auto_t *path = try_path(rack, node, "raw");
	int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	int rc = fd >= 0 ? image_unpack(r, image, fd)
			 : pk_err_sys(&r->err, errno, "create %s", path);

	if (rc == 0 && image_sector_bytes(fd) != 512)
		rc = pk_err_set(&r->err, PK_EINVAL,
				"the emulated disks have sectors of 512 bytes: take the image "
				"whose name lacks -4k");
	if (rc == 0 && ftruncate(fd, DISK_BYTES) != 0)
		rc = pk_err_sys(&r->err, errno, "enlarge %s", path);
	if (rc == 0)
		rack->is_uefi = !image_boots_by_bios(fd);
	if (fd >= 0)
		close(fd);
	return rc;
}

static int fill_folder(struct remote *r, struct try_rack *rack, const char *image,
		       const json_t *common)
{
	pk_buf_auto_t password = PK_BUF_INIT;

	if (secure_folder_create(r, &password) != 0)
		return r->err.code;
	for (int node = 1; node <= rack->node_count; node++)
		if (write_seed(r, rack, common, node) != 0 || write_disk(r, rack, image, node) != 0)
			return r->err.code;
	return try_check_tools(r, rack) == 0 ? save(rack, &r->err) : r->err.code;
}

/* The folder must be new or empty, because --wipe deletes keys, which may be those of a real cluster. */
static int make_folder(struct remote *r, const struct try_rack *rack)
{
	if (rmdir(rack->dir) != 0 && errno != ENOENT)
		return pk_err_set(&r->err, PK_EEXIST,
				  "%s exists and holds no cluster of paddock image try; name a new "
				  "directory with --dir",
				  rack->dir);
	return pk_dir_make(rack->dir, 0700, &r->err);
}

static int create(struct remote *r, struct try_rack *rack)
{
	const struct pk_strs *args = &r->cli->args;
	bool names_image = args->count > 0 && (strchr(args->items[0], '=') == NULL ||
					       access(args->items[0], F_OK) == 0);
	pk_text_auto_t *image = names_image ? pk_strdup(args->items[0]) : built_image();

	if (image == NULL)
		return pk_err_set(&r->err, PK_EINVAL,
				  "name the image, a .raw or .raw.zst file; make image builds one");
	rack->node_count = r->cli->set.try_nodes > 0 ? r->cli->set.try_nodes : 1;
	json_auto_t *common = common_keys(r, names_image, rack->node_count);
	if (common == NULL || try_check_tools(r, rack) != 0 || make_folder(r, rack) != 0)
		return r->err.code;
	cli_note("Making %d node%s from %s in %s", rack->node_count,
		 rack->node_count > 1 ? "s" : "", image, rack->dir);
	int rc = fill_folder(r, rack, image, common);
	if (rc != 0)
		pk_ignore(wipe(rack, &PK_ERR_INIT), "the first failure is told");
	return rc;
}

static int check_same_wishes(struct remote *r, const struct try_rack *rack)
{
	const struct cli *c = r->cli;

	if (c->args.count == 0 && c->set.update_keys.count == 0 && c->set.ssh_keys.count == 0 &&
	    (c->set.try_nodes == 0 || c->set.try_nodes == rack->node_count))
		return try_check_tools(r, rack);
	return pk_err_set(&r->err, PK_EINVAL,
			  "%s has a cluster of %d already. Without an image, keys and --nodes this "
			  "command starts it again; --wipe deletes it",
			  rack->dir, rack->node_count);
}

/* ---- running it ---- */

/* Each process is recorded at once, so that --stop finds it even if this command is interrupted. */
static int start(struct remote *r, struct try_rack *rack)
{
	int rc = 0;

	if (!proc_alive(&rack->processes[0])) {
		try_stop_all(r, rack);
		rc = try_start_switch(r, rack);
	}
	for (int node = 1; rc == 0 && node <= rack->node_count; node++)
		if ((rc = save(rack, &r->err)) == 0 && !proc_alive(&rack->processes[node]))
			rc = try_start_node(r, rack, node);
	if (rc != 0)
		try_stop_all(r, rack);
	return rc == 0 ? save(rack, &r->err) : rc;
}

static int log_in(struct remote *r, const struct try_rack *rack)
{
	json_auto_t *forwards = json_object();
	pk_strs_auto_t gateways = PK_STRS_INIT;
	char text[32];

	for (int node = 1; node <= rack->node_count; node++) {
		snprintf(text, sizeof(text), TRY_NETWORK "%d", node);
		json_object_set_new(
			forwards, text,
			json_sprintf("127.0.0.1:%u", try_host_port(rack, node, TRY_PORT_API)));
		if (node == 1 || (node <= 3 && rack->node_count >= 3))
			pk_strs_printf(&gateways, "127.0.0.1:%u",
				       try_host_port(rack, node, TRY_PORT_GATEWAY));
	}
	int rc = secrets_set_forwards(r, forwards);
	return rc == 0 ? secure_folder_use_gateways(r, &gateways) : rc;
}

/* Each request costs a booting node a TLS handshake, so the pause is longer than that of other commands. */
static bool wait_on(struct remote *r, int64_t deadline_ms)
{
	bool has_time = true;

	for (int i = 0; has_time && i < PAUSES_PER_POLL; i++)
		has_time = node_wait_on(r, deadline_ms);
	return has_time;
}

static bool runs_scheduler(const struct try_rack *rack)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	pk_text_auto_t *path = try_path(rack, 1, "conf");
	json_auto_t *seed = pk_file_read(path, SEED_BYTES_MAX, &text, &PK_ERR_INIT) == 0
				    ? seed_parse(pk_buf_bytes(&text), SEED_SAVED, &PK_ERR_INIT)
				    : NULL;

	return seed != NULL && seed_runs(seed, "marathon");
}

static int await_node(struct remote *r, const struct try_rack *rack, int node, int64_t deadline_ms)
{
	char name[16];

	snprintf(name, sizeof(name), "node%d", node);
	do {
		json_auto_t *status = node_status(r, name);

		if (value_flag(status, "healthy"))
			return 0;
		pk_err_set(&r->err, PK_ETIMEDOUT, "%s: %s", name,
			   value_text_or(status, "problem", "it does not answer yet"));
		if (try_check_running(r, rack) != 0)
			return r->err.code;
	} while (wait_on(r, deadline_ms));
	return pk_err_wrap(&r->err, "the time is up; the console is in %s/%s.console", rack->dir,
			   name);
}

/* A node is healthy before its daemons have elected leaders, and an emulated one stays busy for a while. So
 * several requests in a row must be answered in the time that the user's next command will allow. */
static int await_scheduler(struct remote *r, int64_t deadline_ms)
{
	struct context c;
	int in_a_row = 0;

	if (context_load(&c, NULL, &r->err) != 0 || gateway_use_context(r, &c) != 0)
		return r->err.code;
	do {
		api_client_close(&r->client); /* each command begins with a handshake */
		int rc = remote_scheduler(r, &(struct request){ .target = "/v2/apps" }, NULL);

		in_a_row = rc == 0 ? in_a_row + 1 : 0;
		if (rc == 0)
			pk_err_set(&r->err, PK_ETIMEDOUT, "the scheduler has begun to answer");
	} while (in_a_row < READY_ANSWERS && wait_on(r, deadline_ms));
	return in_a_row == READY_ANSWERS ? 0 : r->err.code;
}

static void tell_ready(struct remote *r, const struct try_rack *rack)
{
	pk_buf_auto_t password = PK_BUF_INIT;
	pk_text_auto_t *context = context_current();

	pk_ignore(secrets_load(r, SECRETS_PASSWORD, &password), "the directory is told too");
	cli_say("The cluster is healthy, and you are logged in with the context %s.", context);
	cli_say("  web pages      https://127.0.0.1:%u (user admin, first password %s)",
		try_host_port(rack, 1, TRY_PORT_GATEWAY), pk_buf_str(&password));
	for (int node = 1; node <= rack->node_count; node++)
		cli_say("  node%d          port 80 is http://127.0.0.1:%u, and port 22 is at %u",
			node, try_host_port(rack, node, TRY_PORT_HTTP),
			try_host_port(rack, node, TRY_PORT_SSH));
	cli_say("  keys, disks    %s", rack->dir);
	cli_say("Try paddock status, and paddock node status. paddock image try --stop powers the "
		"nodes off.");
	gateway_warn_of_local_cluster(context);
}

static int run_cluster(struct remote *r, struct try_rack *rack)
{
	int rc = rack->node_count == 0 ? create(r, rack) : check_same_wishes(r, rack);

	if (rc != 0 || start(r, rack) != 0 || log_in(r, rack) != 0)
		return r->err.code;
	cli_note(try_has_kvm()
			 ? "The nodes boot."
			 : "The nodes boot. Without KVM they are emulated, which takes minutes.");
	int64_t deadline_ms = net_now_ms(r->loop) + r->cli->set.node_wait_ms;
	for (int node = 1; rc == 0 && node <= rack->node_count; node++)
		rc = await_node(r, rack, node, deadline_ms);
	if (rc == 0 && runs_scheduler(rack))
		rc = await_scheduler(r, deadline_ms);
	cli_progress_end();
	if (rc == 0)
		tell_ready(r, rack);
	return rc;
}

static int stop_cluster(struct remote *r, struct try_rack *rack)
{
	if (rack->node_count == 0)
		return pk_err_set(&r->err, PK_EFOREIGN, "paddock image try has no cluster in %s",
				  rack->dir);
	if (r->cli->set.try_wipe &&
	    loss_ask(r, r->cli->set.yes, "This deletes the nodes' disks and keys for good.") != 0)
		return r->err.code;
	try_stop_all(r, rack);
	if (!r->cli->set.try_wipe) {
		cli_say("The nodes are off. Their disks stay in %s, and paddock image try boots "
			"them again.",
			rack->dir);
		return 0;
	}
	if (secure_folder_remove_context(r) != 0 || wipe(rack, &r->err) != 0)
		return r->err.code;
	cli_say("The nodes are off, and their disks and keys in %s are deleted.", rack->dir);
	return 0;
}

int cmd_image_try(struct remote *r)
{
	const struct cli *given = r->cli;
	struct cli with_folder = *given;
	struct try_rack rack = { 0 };
	int rc = choose_folder(r, &rack);

	with_folder.set.secrets = rack.dir;
	r->cli = &with_folder;
	if (rc == 0)
		rc = load(r, &rack);
	if (rc == 0)
		rc = given->set.try_stop || given->set.try_wipe ? stop_cluster(r, &rack)
								: run_cluster(r, &rack);
	r->cli = given;
	free(rack.dir);
	return rc;
}
