/*
 * seed/form.h - the forms that values of a seed have.
 */
#ifndef PK_SEED_FORM_H
#define PK_SEED_FORM_H

#include "base/check.h"

#define FORM_SEPARATORS ", "
#define FORM_ALNUM      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum form {
	FORM_TEXT,
	FORM_FORMAT,
	FORM_NAME,
	FORM_ROLE,
	FORM_SERVICES,
	FORM_HOST,
	FORM_HOSTS,
	FORM_IP,
	FORM_IPS,
	FORM_PREFIXES,
	FORM_NUMBER,
	FORM_PORT,
	FORM_DURATION,
	FORM_LIFETIME,
	FORM_FLAG,
	FORM_SHARED,
	FORM_CONTENT,
	FORM_MANAGED,
	FORM_COLLECTOR,
	FORM_SHARE,
	FORM_HEADERS,
	FORM_ROUTES,
	FORM_MTU,
	FORM_MAC,
	FORM_CARDS,
	FORM_BOND_MODE,
	FORM_PROXY,
	FORM_DOMAINS,
	FORM_CERTIFICATES,
	FORM_NETWORKS,
	FORM_DISK,
	FORM_DISKS,
};

/* Returns NULL if the value has the form. Otherwise returns a description of the form, for an error
 * message. */
const char *form_check(enum form form, const char *value);
/* Returns the value of a number, port, MTU, duration or lifetime (in ms) or flag, or -1 if `value` does
 * not have the form. */
int64_t form_number(enum form form, const char *value);
/* Returns owned: the value as it is saved. Nodes compare hosts as text, so an IPv6 address in a host or a
 * list of hosts gets its canonical spelling, without brackets. */
char *form_canonical(enum form form, const char *value);
/* Returns whether `text` has 1 to bytes_max characters, all of them from `letters`. */
bool form_spelled(const char *text, const char *letters, size_t bytes_max);

#endif
