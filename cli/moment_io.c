#include "cli/moment_io.h"

#include <sys/param.h>

#include "api/stamp.h"
#include "base/duration.h"
#include "base/mem.h"
#include "net/loop.h"

int moment_parse(const char *option, const char *text, int64_t *ms, struct pk_err *err)
{
	int64_t age_ms;
	pk_text_auto_t *whole = pk_asprintf(
		"%s%s", text, strlen(text) == strlen("2026-01-31") ? "T00:00:00Z" : "");

	*ms = pk_duration_parse_ms(text, &age_ms) ? MAX(1, net_wall_ms() - age_ms)
						  : stamp_parse(whole);
	if (*ms > 0)
		return 0;
	return pk_err_set(err, PK_EINVAL,
			  "--%s %s: write 90m, 7d, 2026-01-31 or 2026-01-31T08:00:00Z", option,
			  text);
}
