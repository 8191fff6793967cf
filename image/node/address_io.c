#include "node/address_io.h"

#include <arpa/inet.h>
#include <errno.h>
#include <unistd.h>

#include "base/log.h"

static void on_tasks_ended(void *owner, bool ok, const char *output)
{
	struct node *n = owner;

	n->systemctl_calls--;
	/* The other daemons must start anyway. The agent then refuses to, and the machine's health says why. */
	if (!ok)
		LOG_ERROR("node.tasks_not_ended", "reason=\"%s\"", output);
	n->restart_roles = true;
	pk_ignore(config_learn(n, json_pack("{s:b}", "moving", false)),
		  "the next tick tries again");
}

/* After a boot no agent has run yet, and the agent takes a new id by itself. */
static void on_agent_stopped(void *owner, bool ok, const char *output)
{
	struct node *n = owner;

	if (!ok || !roles_end_tasks(&n->machine, on_tasks_ended, n))
		on_tasks_ended(n, ok, output);
}

static void note_move(struct node *n, const char *address)
{
	json_t *members = json_copy(value_at(n->state, "members"));
	const char *number = value_str(n->seed, "number");

	LOG_INFO("node.address", "from=%s to=%s", value_str(n->state, "address"), address);
	if (seed_runs(n->seed, "store") && json_object_get(members, number) != NULL)
		json_object_set_new(members, number, json_string(address));
	pk_ignore(config_learn(n, json_pack("{s:s, s:o, s:b}", "address", address, "members",
					    members, "moving", true)),
		  "the next tick tries again");
}

bool address_tick(struct node *n)
{
	const char *address = seed_text(n->seed, "address");

	if (address != NULL && !value_is(n->state, "address", address)) {
		note_move(n, address);
		return false;
	}
	if (value_flag(n->state, "moving") && n->systemctl_calls == 0) {
		n->systemctl_calls++;
		machine_run(&n->machine, ARGV("systemctl", "stop", pk_daemons[DAEMON_AGENT].unit),
			    NULL, on_agent_stopped, n);
	}
	return !value_flag(n->state, "moving");
}

/* An appliance may be reached through NAT, so its address need not be one of its own. */
bool address_is_missing(const struct node *n, struct pk_err *why)
{
	const char *address = value_str(n->seed, "address");
	struct sockaddr_in at = { .sin_family = AF_INET };

	if (!n->machine.packaged || inet_pton(AF_INET, address, &at.sin_addr) != 1)
		return false;
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return false;
	bool is_missing = bind(fd, (struct sockaddr *)&at, sizeof(at)) != 0 &&
			  errno == EADDRNOTAVAIL;
	close(fd);
	if (is_missing)
		pk_err_set(why, PK_ESTATE,
			   "this machine no longer has %s; give it that address again, or run "
			   "paddock cluster readdress on it",
			   address);
	return is_missing;
}
