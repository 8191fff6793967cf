#include "discovery/lb/acme.h"

#include <ctype.h>
#include <sys/param.h>

#include "base/mem.h"
#include "base/opt.h"

#define HOST_BYTES_MAX    253
#define DOUBLINGS_MAX     20
#define FAILURE_BYTES_MAX 400

bool acme_host_is_valid(const char *host)
{
	const char *last = strrchr(host, '.');

	for (const char *at = host;; at++) {
		size_t len = strspn(at, "abcdefghijklmnopqrstuvwxyz0123456789-");

		if (len == 0 || len > 63 || at[0] == '-' || at[len - 1] == '-')
			return false;
		at += len;
		if (*at != '.')
			return *at == '\0' && at - host <= HOST_BYTES_MAX && last != NULL &&
			       !isdigit((unsigned char)last[1]);
	}
}

static int64_t attempts_so_far(struct validity certificate, const json_t *order)
{
	return value_int(order, "replaces") == certificate.not_after_s
		       ? MIN(MAX(value_int(order, "attempts"), 0), DOUBLINGS_MAX)
		       : 0;
}

/* The pause also holds after a success, so that a server with very short lives is not flooded. A record from
 * the far future comes from a wrong clock. */
bool acme_is_due(struct validity certificate, const json_t *order, int64_t now_ms)
{
	int64_t life_s = certificate.not_after_s - certificate.not_before_s;
	int64_t next_ms = value_int(order, "next_ms");

	return now_ms / 1000 >= certificate.not_after_s - life_s / 3 &&
	       (now_ms >= next_ms || next_ms > now_ms + 2 * ACME_PAUSE_MAX_MS);
}

json_t *acme_next_order(struct validity certificate, const json_t *order, int64_t now_ms,
			int64_t retry_ms)
{
	int64_t attempts = attempts_so_far(certificate, order);

	return json_pack("{si sI sI sI}", "format", 1, "replaces",
			 (json_int_t)certificate.not_after_s, "attempts", (json_int_t)attempts + 1,
			 "next_ms",
			 (json_int_t)(now_ms + MIN(retry_ms << attempts, ACME_PAUSE_MAX_MS)));
}

/* A server's own reason is the member "detail" of its answer (RFC 8555, 6.7), which dehydrated prints. */
char *acme_failure(const char *output)
{
	struct pk_strs lines = pk_strs_split(output, "\n");
	const char *chosen = lines.count > 0 ? lines.items[lines.count - 1] : "it printed nothing";

	for (size_t i = lines.count; i-- > 0;)
		if (strstr(lines.items[i], "ERROR") != NULL)
			chosen = lines.items[i];
	for (size_t i = lines.count; i-- > 0;)
		if (strstr(lines.items[i], "\"detail\"") != NULL)
			chosen = strstr(lines.items[i], "\"detail\"") + strlen("\"detail\"");
	chosen += strspn(chosen, "]:\" \t");
	char *line = pk_strndup(chosen, strnlen(chosen, FAILURE_BYTES_MAX));
	size_t len = strlen(line);
	while (len > 0 && strchr("\",", line[len - 1]) != NULL)
		line[--len] = '\0';
	for (char *at = line; *at != '\0'; at++)
		if (!isprint((unsigned char)*at) || *at == '"' || *at == '\\')
			*at = ' ';
	pk_strs_release(&lines);
	return line;
}
