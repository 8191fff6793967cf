#include "marathon/server/agent_posts_io.h"

#include "api/client_io.h"
#include "api/login_io.h"
#include "base/mem.h"

#define TIMEOUT_MS       8000
#define ANSWER_BYTES_MAX 65536

struct agent_post {
	LIST_ENTRY(agent_post) next;
	struct server *server;
	char *key;
	struct api_client client;
	struct net_timer *refusal; /* reports an unusable address in a later turn */
	struct pk_err err;
};

static void post_free(struct agent_post *p)
{
	LIST_REMOVE(p, next);
	api_client_close(&p->client);
	net_timer_free(p->refusal);
	free(p->key);
	free(p);
}

static void deliver(struct agent_post *p, unsigned status, const json_t *answer)
{
	if (leadership_is_held(p->server->leadership))
		marathon_agent_answer(leader_core(p->server), p->key, status, answer, p->err.text);
	post_free(p);
}

static void on_refusal(void *post)
{
	deliver(post, 0, NULL);
}

static void on_done(void *post, const struct net_http_answer *a, const struct pk_err *err)
{
	struct agent_post *p = post;
	json_auto_t *answer = api_client_succeeded(&p->client, a, err, &p->err)
				      ? value_parse(a->body, &p->err)
				      : NULL;

	deliver(p, a != NULL ? a->status : 0, answer);
}

void agent_post(void *server, const char *key, const char *address, const char *target,
		const json_t *body)
{
	static const struct net_http_call_ops ops = { .on_done = on_done };
	struct server *s = server;
	struct agent_post *p = pk_alloc(sizeof(*p));
	char *login = s->options.secret != NULL
			      ? login_header(&(struct credential){ s->options.principal,
								   s->options.secret, NULL })
			      : NULL;
	struct api_client_opts opts = {
		.tls_context = s->trust != NULL ? trust_client_tls(s->trust, TRUST_KIND_AGENT)
						: s->mesos_tls.client,
		.authorization = login,
		.body_bytes_max = ANSWER_BYTES_MAX
	};
	struct pk_buf text = PK_BUF_INIT;

	*p = (struct agent_post){ .server = s,
				  .key = pk_strdup(key),
				  .refusal = net_timer_new(s->loop, on_refusal, p) };
	LIST_INSERT_HEAD(&s->agent_posts, p, next);
	value_format(body, &text);
	if (api_client_open(&p->client, s->loop, address, &opts, &p->err) == 0)
		api_client_call(&p->client,
				(struct net_http_ask){ "POST", target, .body = pk_buf_bytes(&text),
						       .timeout_ms = TIMEOUT_MS },
				"application/json", &ops, p);
	else
		net_timer_start(p->refusal, 0, 0);
	pk_buf_release(&text);
	free(login);
}

void agent_posts_cancel(struct server *s)
{
	for (struct agent_post *p = LIST_FIRST(&s->agent_posts), *next; p != NULL; p = next) {
		next = LIST_NEXT(p, next);
		post_free(p);
	}
}
