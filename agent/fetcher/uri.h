/*
 * fetcher/uri.h - what a CommandInfo.URI asks for. Pure.
 *
 * Source: Mesos 1.12, docs/fetcher.md.
 */
#ifndef PK_FETCHER_URI_H
#define PK_FETCHER_URI_H

#include "base/err.h"
#include "fetcher/s3.h"
#include "mesosproto/mesos.pb-c.h"

enum packing { PACKING_NONE, PACKING_ARCHIVE, PACKING_GZIP };
enum transport { TRANSPORT_FILE, TRANSPORT_URL, TRANSPORT_S3, TRANSPORT_HADOOP };

struct uri_plan {     /* owns */
	char *source; /* a URL, or an absolute path */
	enum transport transport;
	char *target;         /* relative, and inside the sandbox */
	enum packing packing; /* NONE also when it is not to be extracted */
	/* The caller sets these two, which depend on more than the URI. */
	struct s3_request s3;    /* for TRANSPORT_S3 */
	const char *hadoop_home; /* borrowed; may be NULL */
};

/* Works out the source, target and packing of a URI. `home` is the directory for relative paths, or
 * NULL. Returns PK_EINVAL for an invalid URI. Release the plan even after a failure. */
PK_CHECKED int uri_plan_init(struct uri_plan *p, const Mesos__CommandInfo__URI *uri,
			     const char *home, struct pk_err *err);
void uri_plan_release(struct uri_plan *p);
/* Returns owned: the URI without user, password and query, for messages. */
char *uri_shown(const char *uri);

#endif
