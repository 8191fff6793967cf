#include "gateway/registries_io.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "api/answer_io.h"
#include "api/value.h"
#include "base/mem.h"
#include "gateway/modules_io.h"
#include "gateway/registry_access.h"
#include "gateway/service_names.h"
#include "secrets/generated_io.h"

#define PREFIX        "/v2"
#define SERVER_PREFIX "/gateway/v2" /* It differs from ours, so a Location is never ambiguous. */
#define TRIES         3

struct registries {
	struct gateway *gateway;
	struct lookups *lookups;
	struct forwarder *forwarder;
	struct router router;
	/* These are of the last registry that was used. Open connections keep their own context. */
	struct pk_buf identity;
	struct net_tls *tls;
	struct pk_err trouble;
};

/* The TLS layer reads files, so the secret is put into a file in memory. */
static struct net_tls *tls_of_pem(struct pk_bytes pem, struct pk_err *err)
{
	int fd = memfd_create("identity.pem", MFD_CLOEXEC);
	char *path = pk_asprintf("/proc/self/fd/%d", fd);
	const struct net_tls_opts opts = { .cert_file = path,
					   .trust_file = path,
					   .no_hostname_check = true };
	struct net_tls *tls = NULL;

	if (fd < 0 || write(fd, pem.data, pem.len) != (ssize_t)pem.len)
		pk_err_sys(err, errno, "keep its certificate in memory");
	else
		tls = net_tls_new(&opts, err);
	if (fd >= 0)
		close(fd);
	free(path);
	return tls;
}

/* Returns a borrowed context, or NULL with r->trouble. */
static struct net_tls *tls_for(struct registries *r, const char *id)
{
	char *name = pk_asprintf("%s-tls", id + 1);
	struct pk_buf pem = PK_BUF_INIT;
	bool exists = secrets_read_generated(modules_secrets(r->gateway), name, id, &pem);

	if (!exists) {
		pk_err_set(&r->trouble, PK_ENOENT, "its generated secret %s is missing", name);
	} else if (r->tls == NULL || !pk_bytes_eq(pk_buf_bytes(&pem), pk_buf_bytes(&r->identity))) {
		net_tls_free(r->tls);
		r->tls = tls_of_pem(pk_buf_bytes(&pem), &r->trouble);
		pk_buf_clear(&r->identity);
		pk_buf_add_bytes(&r->identity, pk_buf_bytes(&pem));
	}
	pk_buf_release(&pem);
	free(name);
	return exists ? r->tls : NULL;
}

static enum located choose_server(struct registries *r, const struct request *q,
				  const json_t *registry, size_t name_bytes,
				  struct destination *out)
{
	const json_t *server = json_array_get(value_at(registry, "servers"), 0);
	const char *id = value_str(registry, "path");

	if (!registry_allows(q->caller, id, q->rest + name_bytes, strcmp(q->method, "GET") != 0)) {
		request_forbid(q, q->method, q->path,
			       "Name the image after a group that you operate, as in "
			       "GATEWAY/registry/shop/web. A registry inside a group serves only "
			       "that group.");
		return LOCATE_ANSWERED;
	}
	*out = (struct destination){ .host = value_str(server, "host"),
				     .port = (uint16_t)value_int(server, "port"),
				     .tls = tls_for(r, id),
				     .prefix_bytes = (size_t)(q->rest - q->path) + name_bytes,
				     .base = SERVER_PREFIX,
				     .trouble = server == NULL ? "it has no healthy task"
							       : r->trouble.text,
				     .refuses_redirects = true };
	return server != NULL && out->tls != NULL ? LOCATED : LOCATE_LATER;
}

static enum located locate(void *gateway, const struct attempt *a, struct destination *out)
{
	static const struct question question = { LEADER_SERVICES,
						  "/v2/apps?label=" REGISTRY_PORT_LABEL
						  "&embed=apps.tasks&embed=apps.readiness",
						  NULL, service_names_of_registries };
	struct registries *r = a->q->router->owner;
	const json_t *names = lookups_get(r->lookups, &question, a->since_ms, a->failures == 0,
					  &out->trouble);
	size_t name_bytes;

	pk_ignore(gateway, "the router knows its owner");
	if (names != NULL && service_names_find(names, a->q->rest, &name_bytes) == NULL)
		names = lookups_get(r->lookups, &question, a->since_ms, false, &out->trouble);
	if (names == NULL)
		return LOCATE_LATER;
	const json_t *registry = service_names_find(names, a->q->rest, &name_bytes);

	if (registry != NULL)
		return choose_server(r, a->q, registry, name_bytes, out);
	request_refuse(
		a->q, 404,
		"An image's name must begin with the id of an installed registry of version "
		"1.1 or later, as in GATEWAY/registry/shop/web. The scheduler is at /marathon/v2.");
	return LOCATE_ANSWERED;
}

static void pass_on(void *owner, const struct request *q)
{
	static const struct forward_plan plan = {
		"registry", "paddock package list shows its state.", AUDIENCE_TASK, false, TRIES,
		locate
	};

	if (*q->rest == '\0') /* Clients try their login here. */
		net_http_reply(q->http, 200, MEDIA_JSON, pk_bytes_str("{}"));
	else
		forwarder_pass(((struct registries *)owner)->forwarder, q, &plan);
}

/* The form is that of the OCI distribution specification, which clients show to their users. */
static void refuse(const struct request *q, unsigned status, const char *text)
{
	const char *code = status == 401   ? "UNAUTHORIZED"
			   : status == 403 ? "DENIED"
			   : status == 404 ? "NAME_UNKNOWN"
					   : "UNKNOWN";
	json_auto_t *errors = json_pack("{s[{ss so}]}", "errors", "code", code, "message",
					value_string(text));
	struct pk_buf body = PK_BUF_INIT;

	value_format(errors, &body);
	answer_body(q->http, status, MEDIA_JSON, &body);
}

static const struct route routes[] = {
	{ PREFIX, "GET, POST, PUT, PATCH, DELETE", REALM_OPEN, ROUTE_SUBTREE | ROUTE_STREAMED,
	  pass_on,
	  .help = "Paths below /v2/SERVICE go to that registry, for the images of the caller's "
		  "groups.",
	  .need = NEED_USER },
};

struct registries *registries_new(struct gateway *g, struct lookups *lookups,
				  struct forwarder *forwarder)
{
	struct registries *r = pk_alloc(sizeof(*r));

	*r = (struct registries){ .gateway = g, .lookups = lookups, .forwarder = forwarder };
	r->router = (struct router){ .loop = g->loop,
				     .owner = r,
				     .title = "Paddock registries",
				     .routes.tables[0] = { routes, PK_COUNT(routes) },
				     .refuse = refuse };
	router_init(&r->router);
	gateway_mount(g, PREFIX, &r->router);
	r->router.access.challenge =
		NULL; /* Docker sends its login only if it is asked for Basic. */
	return r;
}

void registries_free(struct registries *r)
{
	if (r == NULL)
		return;
	router_release(&r->router);
	net_tls_free(r->tls);
	pk_buf_release(&r->identity);
	free(r);
}
