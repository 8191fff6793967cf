/* flows/means.h - which means of seeing traffic the probe has, and what it tells people about the others. */
#ifndef PK_FLOWS_MEANS_H
#define PK_FLOWS_MEANS_H

#include "base/bytes.h"
#include "base/err.h"

enum bpf_obstacle {
	BPF_WORKS,
	BPF_TURNED_OFF,
	BPF_NOT_BUILT,
	BPF_LACKS_CGROUP,
	BPF_NOT_PERMITTED,
	BPF_REFUSED,
};

struct means {
	enum bpf_obstacle bpf;
	struct pk_err bpf_error; /* for BPF_REFUSED */
	bool has_diag;
	bool has_conntrack;
	bool may_use_conntrack;    /* CAP_NET_ADMIN */
	bool may_enter_namespaces; /* CAP_SYS_ADMIN */
	bool may_see_all_users;    /* CAP_SYS_PTRACE and CAP_DAC_READ_SEARCH */
};

/* Appends a list such as "BPF, sock_diag, conntrack", or "none". */
void means_write_names(const struct means *m, struct pk_buf *out);
/* Appends sentences that say what the probe cannot see and how to get it; nothing if it sees all. */
void means_write_blind_spots(const struct means *m, struct pk_buf *out);

#endif
