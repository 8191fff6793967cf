#include "packages/location.h"

#include <ctype.h>
#include <strings.h>

#include "base/mem.h"
#include "base/url.h"

static bool parse_http(const char *uri, struct pk_url *url)
{
	for (const char *at = uri; *at != '\0'; at++)
		if (!isgraph((uint8_t)*at))
			return false;
	return strlen(uri) <= LOCATION_BYTES_MAX && pk_url_parse(uri, url) &&
	       (url->http || url->https);
}

char *location_path(const char *uri)
{
	static const char *const starts[] = { "file:///", "file://localhost/" };
	const char *at = NULL;

	for (size_t i = 0; i < PK_COUNT(starts); i++)
		if (strncasecmp(uri, starts[i], strlen(starts[i])) == 0)
			at = uri + strlen(starts[i]) - 1;
	if (at == NULL)
		return NULL;
	char *path = pk_alloc(strlen(at) + 1);
	for (char *out = path; *at != '\0'; out++) {
		bool is_code = at[0] == '%' && isxdigit((uint8_t)at[1]) && isxdigit((uint8_t)at[2]);

		*out = is_code ? (char)strtol((const char[]){ at[1], at[2], '\0' }, NULL, 16) : *at;
		at += is_code ? 3 : 1;
	}
	return path;
}

int location_check(const char *uri, struct pk_err *err)
{
	char *path = location_path(uri);
	bool is_file = path != NULL && strlen(uri) <= LOCATION_BYTES_MAX;
	struct pk_url url;

	free(path);
	if (is_file || strcmp(uri, LOCATION_BUILT_IN) == 0 || parse_http(uri, &url))
		return 0;
	return pk_err_set(err, PK_EINVAL,
			  "a repository's URL is https://HOST/PATH, http://HOST/PATH, file:///PATH "
			  "or " LOCATION_BUILT_IN ", and has at most %d bytes",
			  LOCATION_BYTES_MAX);
}

char *location_public(const char *uri)
{
	struct pk_url url;

	if (!parse_http(uri, &url))
		return pk_strdup(uri);
	const char *scheme_end = strstr(uri, "://") + 3;
	const char *host = url.login.len > 0 ? (const char *)url.login.data + url.login.len + 1
					     : scheme_end;
	return pk_asprintf("%.*s%.*s", (int)(scheme_end - uri), uri, (int)strcspn(host, "?"), host);
}

char *location_follow(const char *uri, const char *redirect, struct pk_err *err)
{
	struct pk_url from, to;
	char *next;

	if (!parse_http(uri, &from))
		return NULL;
	size_t origin = strlen(uri) - strlen(from.path), folder = strcspn(from.path, "?");
	while (folder > 0 && from.path[folder] != '/')
		folder--;
	if (strncmp(redirect, "//", 2) == 0)
		next = pk_asprintf("%s:%s", from.https ? "https" : "http", redirect);
	else if (redirect[strcspn(redirect, ":/?")] == ':')
		next = pk_strdup(redirect);
	else if (redirect[0] == '/')
		next = pk_asprintf("%.*s%s", (int)origin, uri, redirect);
	else
		next = pk_asprintf("%.*s/%s", (int)(origin + folder), uri, redirect);
	if (parse_http(next, &to) && (to.https || !from.https))
		return next;
	free(next);
	pk_err_set(err, PK_EINVAL, "it redirects to a URL that is not %s",
		   from.https ? "HTTPS" : "HTTP");
	return NULL;
}
