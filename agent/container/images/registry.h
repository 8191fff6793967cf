/*
 * container/images/registry.h - one repository of one registry, by libcurl. Blocks.
 *
 * It speaks HTTPS, unless the URL says http or the registry is on loopback and speaks nothing else.
 * It logs in with a password or with tokens. An attempt that breaks off, stalls, or gets 408, 429 or
 * 5xx is repeated from the byte where it stopped, as download/retry.h describes.
 * Source: OCI Distribution Specification 1.0; Docker's token and OAuth 2 authentication.
 */
#ifndef PK_CONTAINER_REGISTRY_H
#define PK_CONTAINER_REGISTRY_H

#include "container/record.h"

struct registry;

/*
 * Opens a repository. `url` is HOST[:PORT], with or without a scheme. A mirror's URL may have a
 * path, and a mirror is given up sooner, since the registry itself comes next. Returns NULL with
 * err.
 */
struct registry *registry_open(const struct record *r, const char *url, bool is_mirror,
			       const char *repository, struct pk_err *err);
void registry_close(struct registry *g); /* NULL is allowed */

/*
 * Downloads `what`, which is "manifests/TAG" or "blobs/DIGEST", to `file`. If the file exists, the
 * download resumes at its end. Only the size is checked. Returns PK_EAGAIN when it has given up
 * retrying.
 */
PK_CHECKED int registry_fetch(struct registry *g, const char *what, int64_t bytes_max,
			      const char *file, struct pk_err *err);
/* Asks once by HEAD, and returns the digest of a manifest, or NULL if the registry does not tell it. */
const char *registry_manifest_digest(struct registry *g, const char *name);

#endif
