/*
 * base/proxy.h - the address of an HTTP proxy: http://[USER:PASSWORD@]HOST:PORT.
 */
#ifndef PK_BASE_PROXY_H
#define PK_BASE_PROXY_H

#include "base/url.h"

#define PK_PROXY_FORM "http://HOST:PORT or http://USER:PASSWORD@HOST:PORT"

bool pk_proxy_is_valid(const char *proxy);
/* Returns the part after the login, which may be shown. It borrows from `proxy`; NULL gives NULL. */
const char *pk_proxy_without_login(const char *proxy);
/* Appends the request for a tunnel to `server`, which is HOST:PORT. */
void pk_proxy_request(const struct pk_url *proxy, const char *server, struct pk_buf *out);

#endif
