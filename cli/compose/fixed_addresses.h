/*
 * cli/compose/fixed_addresses.h - judges `ipv4_address` and `ipv6_address`, which the cluster cannot honour.
 */
#ifndef PK_CLI_FIXED_ADDRESSES_H
#define PK_CLI_FIXED_ADDRESSES_H

#include "cli/compose/release.h"

/* Refuses an address that a definition or its files name, or that other projects may rely on. Any other gets a note. */
void fixed_addresses_judge(const struct release *r, struct project *p);

#endif
