/*
 * fetcher/s3.h - the HTTP request for an s3:// URI. Pure.
 *
 * Keys come only from the task's own variables, which have the names that AWS's tools use. No file and no
 * metadata service is asked, so a task never gets the rights of its machine. libcurl signs the request.
 */
#ifndef PK_FETCHER_S3_H
#define PK_FETCHER_S3_H

#include "base/err.h"
#include "mesosproto/mesos.pb-c.h"

struct s3_request { /* owns */
	char *url, *region;
	char *key_id, *secret; /* both NULL: the request is not signed */
	char *token;           /* may be NULL */
};

/* Works out the request for s3://BUCKET/KEY. `task` may be NULL. `agent` is a list of NAME=value that ends
 * with NULL, and gives the endpoint and the region if the task does not. Returns PK_EINVAL for an invalid
 * URI or variable. Release the request even after a failure. */
PK_CHECKED int s3_request_init(struct s3_request *r, const char *uri,
			       const Mesos__Environment *task, char *const *agent,
			       struct pk_err *err);
void s3_request_release(struct s3_request *r);
/* Returns the likely cause and cure of a refusal with this HTTP status, or NULL. */
const char *s3_advice(const struct s3_request *r, long status);

#endif
