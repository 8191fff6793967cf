#include "cli/machines/try_qemu_io.h"

#include <signal.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/system/program_path.h"
#include "cli/local/cluster_make_io.h"
#include "cli/machines/node_io.h"
#include "net/proc.h"
#include "seed/trust_io.h"

#define QEMU           "qemu-system-x86_64"
#define PORT_SHIFT_MAX 500
#define TEXT_BYTES_MAX ((size_t)4 << 20)
#define STOP_MS        10000

static const struct {
	uint16_t guest, host; /* `host` is that of node 1 */
} ports[TRY_PORT_COUNT] = {
	[TRY_PORT_API] = { TRUST_API_PORT, 17443 },
	[TRY_PORT_GATEWAY] = { CONTEXT_GATEWAY_PORT, 19443 },
	[TRY_PORT_HTTP] = { 80, 18080 },
	[TRY_PORT_SSH] = { 22, 12022 },
};

char *try_path(const struct try_rack *rack, int node, const char *ending)
{
	return node == 0 ? pk_asprintf("%s/switch.%s", rack->dir, ending)
			 : pk_asprintf("%s/node%d.%s", rack->dir, node, ending);
}

uint16_t try_host_port(const struct try_rack *rack, int node, enum try_port kind)
{
	return (uint16_t)(ports[kind].host + rack->port_shift + node - 1);
}

/* Some hosts have a /dev/kvm without the processor's support, under which the node's kernel hardly moves. */
bool try_has_kvm(void)
{
	pk_buf_auto_t cpus = PK_BUF_INIT;

	return access("/dev/kvm", R_OK | W_OK) == 0 &&
	       pk_file_read("/proc/cpuinfo", TEXT_BYTES_MAX, &cpus, &PK_ERR_INIT) == 0 &&
	       (strstr(pk_buf_str(&cpus), " vmx ") != NULL ||
		strstr(pk_buf_str(&cpus), " svm ") != NULL);
}

/* These files hold both the code and the variables, so QEMU can take one as its BIOS. */
static const char *find_ovmf(void)
{
	static const char *const paths[] = { "/usr/share/ovmf/OVMF.fd", "/usr/share/qemu/OVMF.fd",
					     "/usr/share/edk2/x64/OVMF.4m.fd" };

	for (size_t i = 0; i < PK_COUNT(paths); i++)
		if (access(paths[i], R_OK) == 0)
			return paths[i];
	return NULL;
}

int try_check_tools(struct remote *r, const struct try_rack *rack)
{
	pk_text_auto_t *qemu = NULL;

	if (pk_program_find(QEMU, &qemu, &r->err) != 0)
		return pk_err_wrap(&r->err,
				   "this needs QEMU 7.2 or later (package qemu-system-x86)");
	if (rack->is_uefi && find_ovmf() == NULL)
		return pk_err_set(
			&r->err, PK_ENOENT,
			"this image needs UEFI firmware: install the package ovmf, or name "
			"the image that ends in -bios.raw");
	return 0;
}

/* The options are split at blanks. Their paths are relative, so the folder's name needs no quoting and may be long. */
static int spawn(struct remote *r, struct try_rack *rack, int index, struct pk_buf *options)
{
	pk_text_auto_t *line = pk_asprintf(QEMU " -nodefaults -no-user-config -display none%s",
					   pk_buf_str(options));
	pk_strs_auto_t words = pk_strs_split(line, " ");
	pk_text_auto_t *log = try_path(rack, index, "qemu.log");

	pk_ignore(unlink(log), "there may be none from an earlier start");
	const struct net_proc_opts opts = { .argv = pk_strs_argv(&words),
					    .cwd = rack->dir,
					    .stdout_file = log,
					    .stderr_file = log,
					    .detached = true };
	struct net_proc *proc = net_proc_spawn(r->loop, &opts, NULL, NULL, &r->err);
	if (proc == NULL)
		return r->err.code;
	pk_ignore(proc_id_of(net_proc_pid(proc), &rack->processes[index], &PK_ERR_INIT),
		  "try_check_running tells why it has ended");
	net_proc_free(proc);
	return 0;
}

static int refuse_ended(struct remote *r, const struct try_rack *rack, int index)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	pk_text_auto_t *log = try_path(rack, index, "qemu.log");

	pk_ignore(pk_file_read(log, TEXT_BYTES_MAX, &text, &PK_ERR_INIT), "the path is told too");
	pk_strs_auto_t lines = pk_strs_split(pk_buf_str(&text), "\n");
	return pk_err_set(&r->err, PK_EIO, "QEMU has ended: %s (%s)",
			  lines.count > 0 ? lines.items[lines.count - 1] : "it says nothing", log);
}

int try_check_running(struct remote *r, const struct try_rack *rack)
{
	for (int i = 0; i <= rack->node_count; i++)
		if (!proc_alive(&rack->processes[i]))
			return refuse_ended(r, rack, i);
	return 0;
}

static bool are_ports_free(const struct try_rack *rack)
{
	for (int node = 1; node <= rack->node_count; node++)
		for (enum try_port kind = 0; kind < TRY_PORT_COUNT; kind++)
			if (!cluster_port_free(try_host_port(rack, node, kind)))
				return false;
	return true;
}

/* The user network must stay off the hub: it would answer the nodes' packets to each other with resets. */
static void add_user_network(const struct remote *r, const struct try_rack *rack, int node,
			     struct pk_buf *options)
{
	pk_buf_printf(options, " -netdev user,id=host,ipv6=off,restrict=%s",
		      r->cli->set.offline ? "on" : "off");
	for (enum try_port kind = 0; kind < TRY_PORT_COUNT; kind++)
		pk_buf_printf(options, ",hostfwd=tcp:127.0.0.1:%u-" TRY_UPLINK ":%u",
			      try_host_port(rack, node, kind), ports[kind].guest);
	pk_buf_add_str(options, " -device virtio-net-pci,netdev=host,romfile=");
}

static bool has_sockets(const struct try_rack *rack)
{
	bool found = true;

	for (int node = 1; found && node <= rack->node_count; node++) {
		pk_text_auto_t *path = try_path(rack, node, "socket");

		found = access(path, F_OK) == 0;
	}
	return found;
}

int try_start_switch(struct remote *r, struct try_rack *rack)
{
	pk_buf_auto_t options = PK_BUF_INIT;

	for (rack->port_shift = 0; !are_ports_free(rack); rack->port_shift += TRY_NODES_MAX + 1)
		if (rack->port_shift >= PORT_SHIFT_MAX)
			return pk_err_set(&r->err, PK_EEXIST, "the ports from %u on are all in use",
					  ports[TRY_PORT_GATEWAY].host);
	pk_buf_add_str(&options, " -machine none");
	for (int node = 1; node <= rack->node_count; node++) {
		pk_text_auto_t *path = try_path(rack, node, "socket");

		pk_ignore(unlink(path), "there may be none from an earlier start");
		pk_buf_printf(&options,
			      " -netdev "
			      "stream,id=cable%d,server=on,addr.type=unix,addr.path=node%d.socket",
			      node, node);
		pk_buf_printf(&options, " -netdev hubport,id=port%d,hubid=0,netdev=cable%d", node,
			      node);
	}
	if (spawn(r, rack, 0, &options) != 0)
		return r->err.code;
	int64_t deadline_ms = net_now_ms(r->loop) + r->cli->set.node_wait_ms;
	pk_err_set(&r->err, PK_ETIMEDOUT, "QEMU has yet to open the nodes' network");
	while (!has_sockets(rack)) {
		if (!proc_alive(&rack->processes[0]))
			return refuse_ended(r, rack, 0);
		if (!node_wait_on(r, deadline_ms))
			return r->err.code;
	}
	return 0;
}

int try_start_node(struct remote *r, struct try_rack *rack, int node)
{
	pk_buf_auto_t options = PK_BUF_INIT;
	bool has_kvm = try_has_kvm();

	pk_buf_printf(&options, " -name node%d", node);
	pk_buf_printf(&options, " -machine q35,sata=off,accel=%s", has_kvm ? "kvm" : "tcg");
	pk_buf_printf(&options, " -cpu %s", has_kvm ? "host" : "qemu64,+rdrand");
	pk_buf_printf(&options, " -smp %d",
		      sysconf(_SC_NPROCESSORS_ONLN) > 2L * rack->node_count ? 2 : 1);
	pk_buf_printf(&options, " -m %lldM", (long long)(r->cli->set.try_memory >> 20));
	if (rack->is_uefi)
		pk_buf_printf(&options, " -bios %s", find_ovmf());
	pk_buf_printf(&options, " -serial file:node%d.console", node);
	pk_buf_printf(&options, " -fw_cfg name=opt/paddock/seed,file=node%d.conf", node);
	pk_buf_printf(&options, " -drive if=none,id=disk,format=raw,file=node%d.raw", node);
	pk_buf_add_str(&options, " -device virtio-blk-pci,drive=disk,bootindex=1");
	pk_buf_add_str(&options, " -device virtio-rng-pci");
	pk_buf_printf(&options, " -netdev stream,id=cable,addr.type=unix,addr.path=node%d.socket",
		      node);
	pk_buf_printf(&options,
		      " -device virtio-net-pci,netdev=cable,romfile=,mac=52:54:00:77:00:%02x",
		      node);
	add_user_network(r, rack, node, &options);
	return spawn(r, rack, node, &options);
}

void try_stop_all(struct remote *r, struct try_rack *rack)
{
	int64_t deadline_ms = net_now_ms(r->loop) + STOP_MS;

	for (int i = rack->node_count; i >= 0; i--)
		proc_signal(&rack->processes[i], SIGTERM);
	for (int i = 0; i <= rack->node_count; i++) {
		while (proc_alive(&rack->processes[i])) {
			if (net_now_ms(r->loop) >= deadline_ms)
				proc_signal(&rack->processes[i], SIGKILL);
			node_pause(r);
		}
		rack->processes[i] = (struct proc_id){ 0 };
	}
}
