#include "base/daemons.h"

#include "base/bytes.h"

const struct pk_daemon pk_daemons[DAEMON_ROWS] = {
#define DAEMON(id, service, ...) { service ".", service, __VA_ARGS__ },
#include "base/daemons.tbl"
};

const struct pk_port pk_ports[] = {
#define PORT(id, name, ...) { DAEMON_##id, __VA_ARGS__ },
#include "base/daemons.tbl"
};
const size_t pk_port_count = PK_COUNT(pk_ports);

const struct pk_daemon *pk_daemon_of_kind(const char *kind)
{
	for (const struct pk_daemon *d = pk_daemons; d < pk_daemons + DAEMON_ROWS; d++)
		if (strcmp(d->kind, kind) == 0)
			return d;
	return NULL;
}

static bool has_alias(const char *list, struct pk_bytes name)
{
	for (size_t len; (len = strcspn(list, " ")) > 0; list += len + (list[len] == ' '))
		if (pk_bytes_eq(pk_bytes(list, len), name))
			return true;
	return false;
}

const struct pk_daemon *pk_daemon_named(const char *name)
{
	const char *dot = strrchr(name, '.');
	struct pk_bytes bare = pk_bytes_str(name);

	if (dot != NULL && strcmp(dot, ".service") == 0)
		bare.len -= strlen(dot);
	for (const struct pk_daemon *d = pk_daemons; d < pk_daemons + DAEMON_ROWS; d++)
		if (pk_bytes_is(bare, d->service) || pk_bytes_is(bare, d->kind) ||
		    pk_bytes_is(bare, d->program) || pk_bytes_is(bare, d->unit) ||
		    has_alias(d->aliases, bare))
			return d;
	return NULL;
}

const struct pk_port *pk_daemon_port(const struct pk_daemon *daemon)
{
	for (const struct pk_port *p = pk_ports; p < pk_ports + pk_port_count; p++)
		if (&pk_daemons[p->daemon] == daemon)
			return p;
	return NULL;
}

bool pk_port_is_usual(long number)
{
	for (const struct pk_port *p = pk_ports; p < pk_ports + pk_port_count; p++)
		if (p->usual != 0 && p->usual == number)
			return true;
	return false;
}
