#include "fetcher/uri.h"

#include <strings.h>

#include "base/mem.h"
#include "base/text.h"

/* Returns the text after the prefix, or NULL if the text does not begin with it. */
static const char *after(const char *text, const char *prefix)
{
	return strncasecmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static bool ends_with(const char *text, const char *end)
{
	size_t len = strlen(text), end_len = strlen(end);

	return len > end_len && strcasecmp(text + len - end_len, end) == 0;
}

static enum packing packing_of(const char *name)
{
	static const char *const archives[] = { ".tar", ".tgz",    ".tar.gz",  ".tbz2", ".tar.bz2",
						".txz", ".tar.xz", ".tar.zst", ".zip" };

	for (size_t i = 0; i < PK_COUNT(archives); i++)
		if (ends_with(name, archives[i]))
			return PACKING_ARCHIVE;
	return ends_with(name, ".gz") ? PACKING_GZIP : PACKING_NONE;
}

static enum transport transport_of(const char *uri)
{
	/* Mesos gives s3a and s3n to Hadoop, which would take keys from the machine's metadata service. */
	static const struct {
		const char *scheme;
		enum transport transport;
	} schemes[] = {
		{ "http://", TRANSPORT_URL }, { "https://", TRANSPORT_URL },
		{ "ftp://", TRANSPORT_URL },  { "ftps://", TRANSPORT_URL },
		{ "s3://", TRANSPORT_S3 },    { "s3a://", TRANSPORT_S3 },
		{ "s3n://", TRANSPORT_S3 },   { "hdfs://", TRANSPORT_HADOOP },
	};

	for (size_t i = 0; i < PK_COUNT(schemes); i++)
		if (after(uri, schemes[i].scheme) != NULL)
			return schemes[i].transport;
	return TRANSPORT_FILE;
}

static int find_source(struct uri_plan *p, const char *uri, const char *home, struct pk_err *err)
{
	const char *file = after(uri, "file://localhost/") != NULL ? after(uri, "file://localhost")
								   : after(uri, "file://");

	p->transport = transport_of(uri);
	if (p->transport == TRANSPORT_HADOOP && strpbrk(uri, "*?[{\\") != NULL)
		return pk_err_set(err, PK_EINVAL,
				  "name one file: hadoop reads * ? [ { and \\ as a pattern");
	if (p->transport != TRANSPORT_FILE || *uri == '/')
		p->source = pk_strdup(uri);
	else if (file != NULL && *file == '/')
		p->source = pk_strdup(file);
	else if (file != NULL)
		return pk_err_set(err, PK_EINVAL,
				  "a file URI needs an absolute path, as in file:///srv/app.tgz");
	else if (strstr(uri, "://") != NULL)
		return pk_err_set(err, PK_EINVAL,
				  "the scheme is not supported: use http, https, ftp, ftps, s3, "
				  "hdfs or file");
	else if (home != NULL)
		p->source = pk_asprintf("%s/%s", home, uri);
	else
		return pk_err_set(err, PK_EINVAL,
				  "a relative path needs the agent's --frameworks_home");
	return 0;
}

static char *last_name(const struct uri_plan *p)
{
	const char *path = p->transport != TRANSPORT_FILE ? strstr(p->source, "://") + 3
							  : p->source;
	size_t len = strcspn(path, p->transport == TRANSPORT_URL ? "?#" : "");

	while (len > 0 && path[len - 1] == '/')
		len--;
	const char *slash = memrchr(path, '/', len);
	return slash != NULL ? pk_strndup(slash + 1, len - (size_t)(slash + 1 - path))
			     : pk_strdup("");
}

static bool stays_inside(const char *path)
{
	return *path != '/' && strcmp(path, "..") != 0 && after(path, "../") == NULL &&
	       strstr(path, "/../") == NULL && !ends_with(path, "/..");
}

int uri_plan_init(struct uri_plan *p, const Mesos__CommandInfo__URI *uri, const char *home,
		  struct pk_err *err)
{
	struct pk_bytes trimmed = pk_text_trim(pk_bytes_str(uri->value));

	*p = (struct uri_plan){ 0 };
	if (trimmed.len == 0)
		return pk_err_set(err, PK_EINVAL, "the URI is empty");
	char *value = pk_strndup((const char *)trimmed.data, trimmed.len);
	int rc = find_source(p, value, home, err);
	free(value);
	if (rc != 0)
		return rc;
	p->target = uri->output_file != NULL && *uri->output_file != 0 ? pk_strdup(uri->output_file)
								       : last_name(p);
	if (*p->target == 0)
		return pk_err_set(err, PK_EINVAL, "the URI names no file: set output_file");
	if (!stays_inside(p->target))
		return pk_err_set(err, PK_EINVAL,
				  "output_file must be a relative path inside the sandbox");
	p->packing = uri->extract && !uri->executable ? packing_of(basename(p->target))
						      : PACKING_NONE;
	return 0;
}

void uri_plan_release(struct uri_plan *p)
{
	free(p->source);
	free(p->target);
	s3_request_release(&p->s3);
}

char *uri_shown(const char *uri)
{
	const char *scheme_end = strstr(uri, "://");

	if (scheme_end == NULL)
		return pk_strdup(uri);
	const char *authority = scheme_end + 3;
	/* A secret key, which people put before a bucket for Hadoop, may hold slashes. */
	bool has_key = transport_of(uri) == TRANSPORT_S3 &&
		       authority[strcspn(authority, ":/")] == ':';
	const char *at = memrchr(authority, '@', strcspn(authority, has_key ? "" : "/"));
	const char *host = at != NULL ? at + 1 : authority;
	return pk_asprintf("%.*s%.*s", (int)(authority - uri), uri, (int)strcspn(host, "?"), host);
}
