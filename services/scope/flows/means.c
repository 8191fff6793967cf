#include "flows/means.h"

/* Appends the names that are not NULL, with `last` before the last of them. Returns their number. */
static size_t write_list(const char *const *names, size_t count, const char *last,
			 struct pk_buf *out)
{
	size_t total = 0, written = 0;

	for (size_t i = 0; i < count; i++)
		total += names[i] != NULL;
	for (size_t i = 0; i < count; i++) {
		if (!names[i])
			continue;
		written++;
		pk_buf_printf(out, "%s%s",
			      written == 1       ? ""
			      : written == total ? last
						 : ", ",
			      names[i]);
	}
	return total;
}

void means_write_names(const struct means *m, struct pk_buf *out)
{
	const char *names[] = { m->bpf == BPF_WORKS ? "BPF" : NULL,
				m->has_diag ? "sock_diag" : NULL,
				m->has_conntrack ? "conntrack" : NULL };

	if (write_list(names, PK_COUNT(names), ", ", out) == 0)
		pk_buf_add_str(out, "none");
}

static void write_bpf(const struct means *m, struct pk_buf *out)
{
	static const char *const cures[] = {
		[BPF_TURNED_OFF] = "Start it without --no-bpf to see them.",
		[BPF_NOT_BUILT] = "It was built without BPF: install clang and run make again, or "
				  "use the Debian package.",
		[BPF_LACKS_CGROUP] = "BPF needs cgroup v2: mount it at /sys/fs/cgroup or "
				     "/sys/fs/cgroup/unified.",
		[BPF_NOT_PERMITTED] = "BPF needs root, or CAP_BPF, CAP_PERFMON and CAP_NET_ADMIN.",
		[BPF_REFUSED] =
			"BPF needs Linux 5.15 or later with BTF, and this kernel has refused it",
	};

	pk_buf_printf(out,
		      "Without BPF the probe cannot see which process made a short connection, the "
		      "bytes and "
		      "unconnected sockets of UDP, or every failed connect's cause. %s",
		      cures[m->bpf]);
	if (m->bpf == BPF_REFUSED)
		pk_buf_printf(out, " (%s).", m->bpf_error.text);
	pk_buf_add_str(out, " ");
}

void means_write_blind_spots(const struct means *m, struct pk_buf *out)
{
	const char *need_root[] = {
		m->may_enter_namespaces ? NULL
					: "the sockets of containers that have their own network",
		m->may_see_all_users ? NULL : "which processes of other users own a socket",
		m->may_use_conntrack ? NULL : "address translations",
	};
	size_t start = out->len;

	if (m->bpf != BPF_WORKS)
		write_bpf(m, out);
	if (need_root[0] || need_root[1] || need_root[2]) {
		pk_buf_add_str(out, "Without root the probe cannot see ");
		write_list(need_root, PK_COUNT(need_root), ", or ", out);
		pk_buf_add_str(out,
			       ". Run it as root, or in a privileged container, to see them. ");
	}
	if (!m->has_diag)
		pk_buf_add_str(out, "Without sock_diag the probe cannot see listening ports or "
				    "open connections. "
				    "Load the kernel modules inet_diag, tcp_diag and udp_diag, and "
				    "restart it. ");
	if (m->may_use_conntrack && !m->has_conntrack)
		pk_buf_add_str(out,
			       "Without conntrack the probe cannot follow masquerading, published "
			       "ports or Services. "
			       "Load the kernel module nf_conntrack_netlink, and restart it. ");
	if (out->len > start)
		out->len--;
}
