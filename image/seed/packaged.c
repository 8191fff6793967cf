#include "seed/packaged.h"

#include <fnmatch.h>

int packaged_check(const json_t *seed, struct pk_err *err)
{
	static const char *const patterns[] = { "net.*",     "ntp",       "update.key.*", "shell",
						"ssh.key.*", "journal.*", "ca.*",         "ports.*",
						"disk.*",    "sysctl.*" };
	const char *key;
	json_t *value;

	json_object_foreach ((json_t *)seed, key, value)
		for (size_t i = 0; i < PK_COUNT(patterns); i++)
			if (fnmatch(patterns[i], key, 0) == 0)
				return pk_err_set(
					err, PK_EINVAL,
					"%s is only for appliances; Paddock leaves this "
					"machine's kernel, network, disks, clock, journal, logins, "
					"certificate authorities and updates alone",
					key);
	return 0;
}
