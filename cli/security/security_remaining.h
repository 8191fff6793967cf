/*
 * cli/security/security_remaining.h - what a cluster without open ports still shares between its teams and machines,
 * as sentences with their cures. Pure.
 */
#ifndef PK_CLI_SECURITY_REMAINING_H
#define PK_CLI_SECURITY_REMAINING_H

#include <jansson.h>

struct remaining_facts { /* borrowed answers of a gateway; NULL: it gave none */
	const json_t *daemon_list, *info, *packages;
};

void security_list_remaining(const struct remaining_facts *f,
			     json_t *sentences); /* appends to the array */

#endif
