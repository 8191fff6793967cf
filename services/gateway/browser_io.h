/*
 * gateway/browser_io.h - what the gateway does for browsers: redirects, and the origin of tasks' pages.
 *
 * A page that shares the API's origin could call the API with its viewer's login. Tasks' pages are
 * therefore served on a second port, which is another origin and has no API. On the main port they get a
 * sandbox. A group of --group_pages has a port of its own (origins.h). Cookies ignore ports, so all ports refuse
 * what pages of other origins ask.
 */
#ifndef PK_GATEWAY_BROWSER_IO_H
#define PK_GATEWAY_BROWSER_IO_H

#include "gateway/gateway_io.h"

#define LOGIN_PAGE "/acs/api/v1/auth/login.html"

/* Returns false, and answers 403, if a page of another origin made the request. */
bool browser_admits(struct net_http_req *r);
/* Returns whether the request came to a port for tasks' pages. `gateway` is a struct gateway. */
bool browser_is_isolated(void *gateway, const struct request *q);

/* Each of these returns whether it has answered, with a redirect. */
/* Adds the last slash to a GET of a prefix, so that the relative links of its page work. */
bool browser_add_slash(const struct request *q);
/* Sends a browser that opens a page of the app to the port for its pages. Any other request for the app gets 403 on a port
 * that serves the pages of other apps. */
bool browser_isolate(struct gateway *g, const struct request *q, const char *app_id);
/* Sends a browser that opens a page to the login page, which leads back afterwards. */
bool browser_send_to_login(struct gateway *g, const struct request *q);
/* Sends a browser to the site. */
bool browser_send_to_pages(const struct request *q);

#endif
