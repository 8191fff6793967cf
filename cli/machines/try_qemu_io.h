/*
 * cli/machines/try_qemu_io.h - the QEMU processes of `paddock image try`. None needs root.
 *
 * Each node is a QEMU of its own, so any node may be killed. Its eth0 leads to the switch, a QEMU without a
 * machine, and so to the other nodes. Its eth1 is in QEMU's user network, which is its way out and forwards
 * ports of 127.0.0.1 to it. All run in the cluster's folder, and outlive the command.
 */
#ifndef PK_CLI_TRY_QEMU_IO_H
#define PK_CLI_TRY_QEMU_IO_H

#include "cli/local/proc_io.h"
#include "cli/remote_io.h"

#define TRY_NODES_MAX 9
#define TRY_NETWORK   "10.77.0."  /* node N has the address TRY_NETWORK N */
#define TRY_UPLINK    "10.0.2.15" /* of every eth1; these three are QEMU's defaults */
#define TRY_GATEWAY   "10.0.2.2"
#define TRY_DNS       "10.0.2.3"

enum try_port { TRY_PORT_API, TRY_PORT_GATEWAY, TRY_PORT_HTTP, TRY_PORT_SSH, TRY_PORT_COUNT };

struct try_rack {
	char *dir;      /* absolute; owned */
	int node_count; /* the nodes are numbered from 1 */
	bool is_uefi;
	int port_shift;                              /* is added to every port of this machine */
	struct proc_id processes[TRY_NODES_MAX + 1]; /* the switch has the index 0 */
};

char *try_path(const struct try_rack *rack, int node,
	       const char *ending); /* owned: DIR/nodeN.ENDING */
uint16_t try_host_port(const struct try_rack *rack, int node, enum try_port kind);
/* Returns whether the processor can run guests itself, and this user may have it do so. */
bool try_has_kvm(void);
/* Checks that QEMU, and for a UEFI image the firmware, are installed. */
PK_CHECKED int try_check_tools(struct remote *r, const struct try_rack *rack);
/* Chooses free ports, and starts the switch. It returns when nodes can connect. */
PK_CHECKED int try_start_switch(struct remote *r, struct try_rack *rack);
PK_CHECKED int try_start_node(struct remote *r, struct try_rack *rack, int node);
/* Returns 0 if all processes run. Otherwise r->err has the last words of the first that has ended. */
PK_CHECKED int try_check_running(struct remote *r, const struct try_rack *rack);
void try_stop_all(struct remote *r, struct try_rack *rack); /* returns when all have ended */

#endif
