#include "kubernetes/server_io.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "api/answer_io.h"
#include "base/base64.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "kubernetes/kinds.h"
#include "kubernetes/kubeconfig.h"
#include "yamldoc/yaml_doc.h"

#define ACCOUNT_FOLDER  "/var/run/secrets/kubernetes.io/serviceaccount"
#define TOKEN_BYTES_MAX 65536
#define BODY_BYTES_MAX  (64u << 20)
#define SILENCE_MS      60000 /* of a terminal's socket, whose pings the server answers */

/* ---- opening --------------------------------------------------------------------------------- */

/* As for kubectl, a relative path begins at the folder of the kubeconfig file. */
static char *path_beside(const char *config, const char *path)
{
	const char *slash = config != NULL && path[0] != '/' ? strrchr(config, '/') : NULL;

	return pk_asprintf("%.*s%s", slash != NULL ? (int)(slash + 1 - config) : 0,
			   slash != NULL ? config : "", path);
}

struct pem_file {
	char *path; /* NULL: none was given */
	int fd;     /* of a file in memory, or -1 */
};

/* TLS contexts read files, so embedded data becomes a file that exists only in memory. */
static struct pem_file pem_open(const struct kube_pem *pem, const char *config, struct pk_err *err)
{
	struct pem_file f = { pem->file != NULL ? path_beside(config, pem->file) : NULL, -1 };
	struct pk_buf data = PK_BUF_INIT;

	if (pem->base64 != NULL && err->code == 0 &&
	    pk_base64_decode_any(pk_bytes_str(pem->base64), &data, err) == 0) {
		f.fd = memfd_create("pem", MFD_CLOEXEC);
		if (f.fd < 0 || write(f.fd, data.data, data.len) != (ssize_t)data.len)
			pk_err_sys(err, errno, "keep a certificate in memory");
		f.path = pk_asprintf("/proc/self/fd/%d", f.fd);
	}
	pk_buf_release(&data);
	return f;
}

static int open_tls(struct kube_server *s, const struct kube_access *a, const char *config,
		    struct pk_err *err)
{
	const struct kube_pem *pems[] = { &a->authority, &a->certificate, &a->key };
	struct pem_file files[PK_COUNT(pems)];

	for (size_t i = 0; i < PK_COUNT(pems); i++)
		files[i] = pem_open(pems[i], config, err);
	if (err->code == 0)
		s->tls = net_tls_new(
			&(struct net_tls_opts){ .trust_file = files[0].path,
						.trust_type = NET_STORE_PEM,
						.cert_file = files[1].path,
						.key_file = files[2].path,
						.cert_type = NET_STORE_PEM,
						.no_verify = a->skips_verification,
						.no_hostname_check = a->skips_verification },
			err);
	for (size_t i = 0; i < PK_COUNT(files); i++) {
		if (files[i].fd >= 0)
			close(files[i].fd);
		free(files[i].path);
	}
	return err->code;
}

static int read_token(const char *file, struct pk_buf *out, struct pk_err *err)
{
	return pk_file_read(file, TOKEN_BYTES_MAX, out, err);
}

static int open_access(struct kube_server *s, const struct kube_access *a, const char *config,
		       struct pk_err *err)
{
	struct pk_buf token = PK_BUF_INIT;

	s->tls_name = a->tls_name != NULL ? pk_strdup(a->tls_name) : NULL;
	s->token = a->token != NULL ? pk_strdup(a->token) : NULL;
	s->token_file = a->token_file != NULL ? path_beside(config, a->token_file) : NULL;
	int rc = s->token_file != NULL ? read_token(s->token_file, &token, err) : 0;
	pk_buf_release(&token);
	if (rc != 0 || (strncmp(a->server, "http://", strlen("http://")) != 0 &&
			open_tls(s, a, config, err) != 0))
		return err->code;
	return api_client_open(
		&s->client, s->loop, a->server,
		&(struct api_client_opts){ .tls_context = s->tls,
					   .tls_name = s->tls_name,
					   .body_bytes_max = BODY_BYTES_MAX,
					   .conns_max = 2 * KUBE_KINDS + KUBE_STREAMS_MAX },
		err);
}

static int open_in_cluster(struct kube_server *s, struct pk_err *err)
{
	const char *host = getenv("KUBERNETES_SERVICE_HOST"),
		   *port = getenv("KUBERNETES_SERVICE_PORT");

	if (host == NULL || port == NULL)
		return pk_err_set(err, PK_EINVAL,
				  "this is no pod, for KUBERNETES_SERVICE_HOST is not set: name a "
				  "kubeconfig file instead");
	char *server = pk_asprintf(strchr(host, ':') != NULL ? "https://[%s]:%s" : "https://%s:%s",
				   host, port);
	int rc = open_access(s,
			     &(struct kube_access){ .server = server,
						    .authority.file = ACCOUNT_FOLDER "/ca.crt",
						    .token_file = ACCOUNT_FOLDER "/token" },
			     NULL, err);
	free(server);
	return rc;
}

static int open_kubeconfig(struct kube_server *s, const char *path, const char *context,
			   struct pk_err *err)
{
	static const char *const boolean_keys[] = { "insecure-skip-tls-verify", NULL };
	struct pk_buf text = PK_BUF_INIT;
	struct kube_access access;
	json_auto_t *document = pk_file_read(path, KUBECONFIG_BYTES_MAX, &text, err) == 0
					? yaml_doc_parse_texts(pk_buf_bytes(&text), boolean_keys,
							       err)
					: NULL;

	pk_buf_release(&text);
	if (document == NULL || kubeconfig_read(document, context, &access, err) != 0)
		return err->code;
	return open_access(s, &access, path, err);
}

int kube_server_open(struct kube_server *s, struct net_loop *l, const char *where,
		     const char *context, struct pk_err *err)
{
	bool is_url = strstr(where, "://") != NULL, is_inside = strcmp(where, KUBE_IN_CLUSTER) == 0;

	s->loop = l;
	if (context != NULL && (is_url || is_inside))
		return pk_err_set(err, PK_EINVAL, "--kubernetes_context needs a kubeconfig file");
	if (is_url)
		return open_access(s, &(struct kube_access){ .server = where }, NULL, err);
	return is_inside ? open_in_cluster(s, err) : open_kubeconfig(s, where, context, err);
}

void kube_server_close(struct kube_server *s)
{
	api_client_close(&s->client);
	net_tls_free(s->tls);
	free(s->tls_name);
	free(s->token);
	free(s->token_file);
	*s = (struct kube_server){ 0 };
}

/* ---- calls ----------------------------------------------------------------------------------- */

/* Returns the owned value of Authorization, or NULL. While the file cannot be read, its last token counts. */
static char *authorization_of(struct kube_server *s)
{
	struct pk_buf file = PK_BUF_INIT;

	if (s->token_file != NULL && read_token(s->token_file, &file, &PK_ERR_INIT) == 0 &&
	    file.len > 0) {
		struct pk_bytes token = pk_text_trim(pk_buf_bytes(&file));

		free(s->token);
		s->token = pk_strndup((const char *)token.data, token.len);
	}
	pk_buf_release(&file);
	return s->token != NULL ? pk_asprintf("Bearer %s", s->token) : NULL;
}

struct net_http_call *kube_server_call(struct kube_server *s, struct net_http_ask ask,
				       const json_t *body, const struct net_http_call_ops *ops,
				       void *owner)
{
	char *authorization = authorization_of(s);
	const struct net_http_field login = { "Authorization", authorization };
	struct pk_buf text = PK_BUF_INIT;

	if (body != NULL)
		value_format(body, &text);
	ask.body = pk_buf_bytes(&text);
	ask.fields = &login;
	ask.field_count = authorization != NULL;
	struct net_http_call *call = api_client_call(&s->client, ask,
						     body != NULL ? MEDIA_JSON : NULL, ops, owner);
	pk_buf_release(&text);
	free(authorization);
	return call;
}

struct net_websocket *kube_server_dial(struct kube_server *s, const char *target,
				       const char *protocols, const struct net_websocket_ops *ops,
				       void *owner)
{
	char *authorization = authorization_of(s),
	     *whole = pk_asprintf("%s%s", s->client.prefix != NULL ? s->client.prefix : "", target);
	const struct net_http_field fields[] = { { "Sec-WebSocket-Protocol", protocols },
						 { "Authorization", authorization } };
	struct net_websocket *socket = net_websocket_dial(
		s->loop,
		&(struct net_websocket_opts){ .to = { .host = s->client.host,
						      .port = s->client.port,
						      .tls = s->tls,
						      .tls_name = s->tls_name },
					      .target = whole,
					      .fields = fields,
					      .field_count = 1 + (authorization != NULL),
					      .silence_ms = SILENCE_MS },
		ops, owner);

	free(authorization);
	free(whole);
	return socket;
}

char *kube_refusal(unsigned status, struct pk_bytes body)
{
	json_auto_t *answer = value_parse(body, &PK_ERR_INIT);
	const char *cure = status == 403   ? ". Give the app's login this right."
			   : status == 401 ? ". Check the app's token or certificate."
					   : "";

	return pk_asprintf("Kubernetes answers %u: %.400s%s", status,
			   value_text_or(answer, "message", "it gives no reason"), cure);
}
