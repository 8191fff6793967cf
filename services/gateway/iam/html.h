/*
 * iam/html.h - the pages of a login in a browser. They have no script, and load nothing. A core.
 *
 * Each function appends a whole page, and escapes what it is given.
 */
#ifndef PK_IAM_HTML_H
#define PK_IAM_HTML_H

#include <jansson.h>

#include "base/bytes.h"

#define LOGIN_PAGE_PATH "/acs/api/v1/auth/login.html"
#define HTML_POLICY                                                                                \
	"default-src 'none'; img-src 'self'; style-src 'unsafe-inline'; frame-ancestors 'none'"

/* Returns `next` (may be NULL) if it is a path on this server, and else "/". */
const char *html_safe_target(const char *next);
/* `providers` is the directory's; `user` and `problem` may be NULL. */
void html_login(const json_t *providers, const char *next, const char *user, const char *problem,
		struct pk_buf *out);
void html_token(const char *user, const char *token, struct pk_buf *out);
void html_failure(const char *problem, struct pk_buf *out);

#endif
