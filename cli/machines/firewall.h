/*
 * cli/machines/firewall.h - the shell script that opens a machine's own firewall for the cluster. Pure.
 *
 * Everybody reaches the site and the balancer's virtual hosts. The given networks reach all other ports of the daemons
 * and of tasks. The machine's containers reach the machine, and are forwarded. The script can be run again.
 */
#ifndef PK_CLI_FIREWALL_H
#define PK_CLI_FIREWALL_H

#include "seed/seed.h"

#define FIREWALLD_POLICY "/etc/firewalld/policies/paddock-ports.xml"
#define UFW_PROFILES     "/etc/ufw/applications.d/paddock"

/* Both append the script. Each of `networks` has passed prefix_parse. */
void firewall_script_firewalld(const json_t *seed, const struct pk_strs *networks,
			       struct pk_buf *out);
void firewall_script_ufw(const json_t *seed, const struct pk_strs *networks, struct pk_buf *out);

/* Adds "9092/tcp" to the set `ports` for each fixed port of an app, of a group's apps, or of a list of these. */
void firewall_add_fixed_ports(const json_t *definition, json_t *ports);

#endif
