#include "gateway/migrations_io.h"

#include "base/mem.h"
#include "base/url.h"
#include "gateway/browser_io.h"
#include "gateway/forward_io.h"

#define MIGRATE_PORT 8090
#define TRIES        2

struct migrations {
	struct forwarder *forwarder;
	struct pk_url url;
	struct net_tls *tls; /* NULL: plain */
	char *authorization; /* or NULL */
};

static bool is_token(const char *text)
{
	while (*text > ' ' && *text < 0x7f)
		text++;
	return *text == '\0';
}

int migrations_open(struct gateway *g, struct pk_err *err)
{
	const char *token = g->cfg.migrate_token;

	if (g->cfg.migrate == NULL)
		return token == NULL
			       ? 0
			       : pk_err_set(err, PK_EINVAL, "--migrate_token needs --migrate");
	struct migrations *m = g->migrations = pk_alloc(sizeof(*m));

	if (!pk_url_parse(g->cfg.migrate, &m->url) || m->url.login.len > 0 ||
	    m->url.path[strspn(m->url.path, "/")] != '\0')
		return pk_err_set(err, PK_EINVAL,
				  "--migrate: give HOST:PORT or https://HOST:PORT, without a login "
				  "and a path");
	if (token != NULL && !is_token(token))
		return pk_err_set(err, PK_EINVAL,
				  "--migrate_token: give one token, without its name and without "
				  "spaces");
	m->forwarder = forwarder_new(
		g->loop, &(struct forwarder_config){ .owner = g,
						     .wait_ms = g->cfg.leader_wait_ms,
						     .is_isolated = browser_is_isolated });
	if (m->url.port == 0)
		m->url.port = MIGRATE_PORT;
	if (token != NULL)
		m->authorization = pk_asprintf("Bearer %s", token);
	if (m->url.https && (m->tls = net_tls_new(&(struct net_tls_opts){ 0 }, err)) == NULL)
		return pk_err_wrap(err, "--migrate");
	return 0;
}

void migrations_close(struct gateway *g)
{
	if (g->migrations == NULL)
		return;
	forwarder_free(g->migrations->forwarder);
	net_tls_free(g->migrations->tls);
	free(g->migrations->authorization);
	free(g->migrations);
	g->migrations = NULL;
}

bool migrations_aim(const struct gateway *g, struct daemon_query *q)
{
	if (g->migrations == NULL)
		return false;
	q->host = g->migrations->url.host;
	q->port = g->migrations->url.port;
	q->tls = g->migrations->tls;
	return true;
}

const char *migrations_authorization(const struct gateway *g)
{
	return g->migrations != NULL ? g->migrations->authorization : NULL;
}

static enum located locate(void *owner, const struct attempt *a, struct destination *out)
{
	const struct migrations *m = ((const struct gateway *)owner)->migrations;

	pk_ignore(a, "there is one server for all requests");
	out->host = m->url.host;
	out->port = m->url.port;
	out->tls = m->tls;
	out->authorization = m->authorization != NULL ? m->authorization : "";
	return LOCATED;
}

void migrations_pass(void *owner, const struct request *q)
{
	static const struct forward_plan plan = {
		"zk-migrate", "Start it with zk-migrate serve.", AUDIENCE_WORKER, false, TRIES,
		locate
	};
	const struct migrations *m = ((const struct gateway *)owner)->migrations;

	if (m != NULL)
		forwarder_pass(m->forwarder, q, &plan);
	else
		request_refuse(
			q, 404,
			"The gateway knows no zk-migrate. Name one with its flag --migrate.\n");
}
