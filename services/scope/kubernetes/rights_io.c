#include "kubernetes/rights_io.h"

#include "base/log.h"

#define REVIEW_PATH "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
#define RENEW_MS    60000
#define RETRY_MS    2000

/* A right needs all of its rows. */
static const struct question {
	enum kube_right right;
	const char *verb, *group, *resource, *subresource;
} questions[] = {
	{ KUBE_MAY_READ, "get", "", "pods", "" },
	{ KUBE_MAY_LOG, "get", "", "pods", "log" },
	{ KUBE_MAY_EXEC, "get", "", "pods", "exec" },
	{ KUBE_MAY_DELETE, "delete", "", "pods", "" },
	{ KUBE_MAY_SCALE, "get", "apps", "deployments", "scale" },
	{ KUBE_MAY_SCALE, "update", "apps", "deployments", "scale" },
	{ KUBE_MAY_SCALE, "get", "apps", "statefulsets", "scale" },
	{ KUBE_MAY_SCALE, "update", "apps", "statefulsets", "scale" },
};

bool kube_rights_hold(const struct kube_rights *r, enum kube_right right)
{
	return (r->held & 1u << right) != 0;
}

static void conclude(struct kube_rights *r)
{
	const json_t *text;
	size_t i;

	json_array_foreach (r->refusals, i, text)
		if (!value_lists(r->missing, json_string_value(text)))
			LOG_INFO("kubernetes.right_missing",
				 "right=\"%s\" note=\"its control is not offered\"",
				 json_string_value(text));
	json_decref(r->missing);
	r->missing = r->refusals;
	r->held = ~r->refused;
	r->refusals = json_array();
	r->refused = 0;
	r->asked = 0;
}

static void on_answer(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct kube_rights *r = owner;
	const struct question *q = &questions[r->asked];
	json_auto_t *review = a != NULL && a->status / 100 == 2 ? value_parse(a->body, &PK_ERR_INIT)
								: NULL;

	pk_ignore(err, "the watchers report a server that is away");
	if (review == NULL) {
		net_timer_start(r->timer, RETRY_MS, 0);
		return;
	}
	if (!value_flag(review, "status.allowed")) {
		r->refused |= 1u << q->right;
		json_array_append_new(r->refusals, json_sprintf("%s %s%s%s", q->verb, q->resource,
								*q->subresource != '\0' ? "/" : "",
								q->subresource));
	}
	if (++r->asked == PK_COUNT(questions))
		conclude(r);
	net_timer_start(r->timer, r->asked == 0 ? RENEW_MS : 0, 0);
}

static void ask(void *owner)
{
	static const struct net_http_call_ops ops = { .on_done = on_answer };
	struct kube_rights *r = owner;
	const struct question *q = &questions[r->asked];
	json_auto_t *review = json_pack(
		"{ss ss s{s{ss ss ss ss}}}", "apiVersion", "authorization.k8s.io/v1", "kind",
		"SelfSubjectAccessReview", "spec", "resourceAttributes", "verb", q->verb, "group",
		q->group, "resource", q->resource, "subresource", q->subresource);

	kube_server_call(r->server,
			 (struct net_http_ask){ .method = "POST", .target = REVIEW_PATH }, review,
			 &ops, r);
}

void kube_rights_start(struct kube_rights *r, struct kube_server *server)
{
	r->server = server;
	r->refusals = json_array();
	r->timer = net_timer_new(server->loop, ask, r);
	net_timer_start(r->timer, 0, 0);
}

void kube_rights_stop(struct kube_rights *r)
{
	if (r->timer != NULL)
		net_timer_free(r->timer);
	json_decref(r->missing);
	json_decref(r->refusals);
}
