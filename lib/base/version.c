#include "base/version.h"

#include <stdio.h>
#include <unistd.h>

const char pk_version[] = PADDOCK_VERSION;
const char pk_product[] = "paddock " PADDOCK_VERSION;
const char pk_commit[] = PADDOCK_COMMIT;

const char *pk_versioned(char out[PK_VERSIONED_BYTES], const char *before, const char *after)
{
	snprintf(out, PK_VERSIONED_BYTES, "%s%s%s", before, pk_version, after);
	return out;
}

const char *pk_version_shown(void)
{
	return isatty(STDOUT_FILENO) ? PADDOCK_VERSION " (commit " PADDOCK_COMMIT ")" : pk_version;
}
