#include "framework/dns_name.h"

#include <string.h>

#define LABEL_BYTES_MAX 63 /* RFC 1035, 2.3.4 */

bool dns_name_is_valid(const char *name)
{
	const char *at = name;

	do {
		size_t len = strspn(at, "abcdefghijklmnopqrstuvwxyz0123456789-_");

		if (len == 0 || len > LABEL_BYTES_MAX || at[len] != '.')
			return false;
		at += len + 1;
	} while (*at != '\0');
	return at - name <= DNS_NAME_BYTES_MAX;
}
