#include "base/proxy.h"

#include "base/encode.h"
#include "base/mem.h"

bool pk_proxy_is_valid(const char *proxy)
{
	struct pk_url url;

	return pk_url_parse(proxy, &url) && url.http && url.port != 0 &&
	       url.path[strspn(url.path, "/")] == '\0';
}

const char *pk_proxy_without_login(const char *proxy)
{
	const char *login_end = proxy != NULL ? strrchr(proxy, '@') : NULL;

	return login_end != NULL ? login_end + 1 : proxy;
}

void pk_proxy_request(const struct pk_url *proxy, const char *server, struct pk_buf *out)
{
	pk_buf_printf(out, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n", server, server);
	if (proxy->login.len > 0) {
		char *authorization = pk_basic_authorization(proxy->login);

		pk_buf_printf(out, "Proxy-Authorization: %s\r\n", authorization);
		free(authorization);
	}
	pk_buf_add_str(out, "\r\n");
}
