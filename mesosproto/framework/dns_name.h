/*
 * framework/dns_name.h - the names that Paddock gives to tasks and services. Pure.
 */
#ifndef PK_FRAMEWORK_DNS_NAME_H
#define PK_FRAMEWORK_DNS_NAME_H

#include <stdbool.h>

#define DNS_NAME_BYTES_MAX 254

/* Returns whether the name is in lower case, ends with a dot, and keeps to the limits of DNS. */
bool dns_name_is_valid(const char *name);

#endif
