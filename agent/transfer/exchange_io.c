#include "transfer/exchange_io.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "container/sys.h"

/* Returns owned. No volume's id has a tab, so the name is free. */
static char *spare_name(const char *other)
{
	return pk_asprintf("%s\tnew", other);
}

int exchange_finish(const char *other, const char *volume, struct pk_err *err)
{
	char *spare = spare_name(other);
	bool has_begun = sys_exists(spare);
	int rc = 0;

	if (has_begun && !sys_exists(other) && rename(volume, other) != 0) {
		rc = pk_err_sys(err, errno, "move %s to %s", volume, other);
		pk_ignore(rename(spare, other), "otherwise the next call tries again");
	} else if (has_begun && rename(spare, volume) != 0) {
		rc = pk_err_sys(err, errno, "move %s to %s", spare, volume);
	}
	free(spare);
	return rc;
}

int exchange_directories(const char *other, const char *volume, struct pk_err *err)
{
	if (renameat2(AT_FDCWD, other, AT_FDCWD, volume, RENAME_EXCHANGE) == 0)
		return 0;
	bool is_unsupported = errno == EINVAL || errno == ENOSYS || errno == EOPNOTSUPP;

	if (!is_unsupported)
		return pk_err_sys(err, errno, "exchange %s and %s", other, volume);
	char *spare = spare_name(other);
	int rc = rename(other, spare) == 0 ? exchange_finish(other, volume, err)
					   : pk_err_sys(err, errno, "move %s to %s", other, spare);

	free(spare);
	return rc;
}
