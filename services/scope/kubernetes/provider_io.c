#include "kubernetes/provider_io.h"

#include <inttypes.h>

#include "base/encode.h"
#include "base/mem.h"
#include "kubernetes/describe.h"

#define CONTROL_LOGS       "kubernetes_get_logs"
#define CONTROL_DESCRIBE   "kubernetes_describe"
#define CONTROL_DELETE     "kubernetes_delete_pod"
#define CONTROL_SCALE_UP   "kubernetes_scale_up"
#define CONTROL_SCALE_DOWN "kubernetes_scale_down"
#define CONFLICTS_MAX      8

void kube_action_end(struct kube_action *a, unsigned status, const char *reason)
{
	if (a->call != NULL)
		control_refuse(a->call, status, "%s", reason);
	if (a->pipe != NULL)
		pipe_end(a->pipe);
	if (a->request != NULL)
		net_http_call_cancel(a->request);
	if (a->socket != NULL)
		net_websocket_close(a->socket);
	if (a->deadline != NULL)
		net_timer_free(a->deadline);
	LIST_REMOVE(a, link);
	a->kubernetes->action_count--;
	pk_buf_release(&a->target);
	pk_buf_release(&a->out);
	pk_buf_release(&a->errors);
	free(a->container);
	free(a);
}

/* Ends an action whose call has been answered. */
static void finish(struct kube_action *a)
{
	a->call = NULL;
	kube_action_end(a, 0, "");
}

static void refuse(struct kube_action *a, unsigned status, struct pk_bytes body)
{
	char *reason = kube_refusal(status, body);

	kube_action_end(a, status / 100 == 4 && status != 401 ? status : 503, reason);
	free(reason);
}

/* Returns the answer, owned. NULL: the action has ended. */
static json_t *answer_of(struct kube_action *a, const struct net_http_answer *answer,
			 const struct pk_err *err)
{
	json_t *value = answer != NULL && answer->status / 100 == 2
				? value_parse(answer->body, &PK_ERR_INIT)
				: NULL;

	a->request = NULL;
	if (answer == NULL)
		kube_action_end(a, 503, err->text);
	else if (value == NULL)
		refuse(a, answer->status, answer->body);
	return value;
}

static void ask(struct kube_action *a, const char *method, const json_t *body,
		const struct net_http_call_ops *ops)
{
	a->request = kube_server_call(
		&a->kubernetes->server,
		(struct net_http_ask){ .method = method, .target = pk_buf_str(&a->target) }, body,
		ops, a);
}

/* ---- pipes ----------------------------------------------------------------------------------- */

static void on_pipe_drain(void *owner)
{
	struct kube_action *a = owner;

	if (a->request != NULL)
		net_http_call_resume(a->request);
}

static void on_pipe_close(void *owner)
{
	struct kube_action *a = owner;

	a->pipe = NULL;
	finish(a);
}

static void open_pipe(struct kube_action *a)
{
	static const struct pipe_ops ops = { .on_drain = on_pipe_drain, .on_close = on_pipe_close };

	a->pipe = control_answer_pipe(a->call, PIPE_OUTPUT, 0, &ops, a);
	a->call = NULL;
}

/* ---- the controls ---------------------------------------------------------------------------- */

static void on_log_head(void *owner, const struct net_http_answer *answer)
{
	if (answer->status == 200)
		open_pipe(owner);
}

static void on_log_bytes(void *owner, struct pk_bytes piece)
{
	struct kube_action *a = owner;

	if (a->pipe != NULL && !pipe_write(a->pipe, piece))
		net_http_call_pause(a->request);
	else if (a->pipe == NULL && a->errors.len < CONTROL_OUTPUT_BYTES_MAX)
		pk_buf_add_bytes(&a->errors, piece);
}

static void on_log_done(void *owner, const struct net_http_answer *answer, const struct pk_err *err)
{
	struct kube_action *a = owner;

	a->request = NULL;
	if (answer == NULL)
		kube_action_end(a, 503, err->text);
	else
		refuse(a, answer->status, pk_buf_bytes(&a->errors)); /* or it just ends the pipe */
}

static void follow_log(struct kube_action *a)
{
	static const struct net_http_call_ops ops = { .on_done = on_log_done,
						      .on_head = on_log_head,
						      .on_bytes = on_log_bytes };

	pk_buf_printf(&a->target,
		      "/log?follow=true&tailLines=%d&container=", CONTROL_EARLIER_LINES);
	pk_percent_encode(a->container, PK_PERCENT_UNRESERVED, &a->target);
	ask(a, "GET", NULL, &ops);
}

static void on_object(void *owner, const struct net_http_answer *answer, const struct pk_err *err)
{
	struct kube_action *a = owner;
	json_auto_t *object = answer_of(a, answer, err);

	if (object == NULL)
		return;
	kube_redact(object);
	if (strcmp(a->call->control, CONTROL_DEFINITION) == 0) {
		control_answer(a->call, json_incref(object));
	} else {
		char *text = json_dumps(object, JSON_INDENT(2));

		open_pipe(a);
		pipe_write(a->pipe, pk_bytes_str(text != NULL ? text : ""));
		pipe_write(a->pipe, pk_bytes_str("\n"));
		free(text);
	}
	finish(a);
}

static void show_object(struct kube_action *a)
{
	static const struct net_http_call_ops ops = { .on_done = on_object };

	ask(a, "GET", NULL, &ops);
}

static void on_changed(void *owner, const struct net_http_answer *answer, const struct pk_err *err)
{
	struct kube_action *a = owner;
	json_auto_t *object = answer_of(a, answer, err);

	if (object == NULL)
		return;
	if (strcmp(a->call->control, CONTROL_DELETE) == 0)
		control_answer_removed(a->call);
	else
		control_answer(a->call, json_pack("{sI}", "replicas",
						  (json_int_t)value_int(object, "spec.replicas")));
	finish(a);
}

/* A stateful set gives a new pod the same name, so the request names the very pod that the user has seen. */
static void delete_pod(struct kube_action *a)
{
	static const struct net_http_call_ops ops = { .on_done = on_changed };
	struct pk_bytes uid = map_id_name(a->call->node_id);
	json_auto_t *options = json_pack("{s{ss%}}", "preconditions", "uid", uid.data, uid.len);

	ask(a, "DELETE", options, &ops);
}

static void read_scale(struct kube_action *a);

/* Each change of the controller's status makes a conflict too, and during a rollout there are many. */
static void on_scaled(void *owner, const struct net_http_answer *answer, const struct pk_err *err)
{
	struct kube_action *a = owner;

	if (answer != NULL && answer->status == 409 && ++a->conflicts < CONFLICTS_MAX)
		read_scale(a);
	else
		on_changed(a, answer, err);
}

/* The answer carries its version, so the server refuses the change if somebody else came first. */
static void on_scale(void *owner, const struct net_http_answer *answer, const struct pk_err *err)
{
	static const struct net_http_call_ops ops = { .on_done = on_scaled };
	struct kube_action *a = owner;
	json_auto_t *scale = answer_of(a, answer, err);

	if (scale == NULL)
		return;
	int64_t replicas = (int32_t)value_int(scale, "spec.replicas");
	replicas += strcmp(a->call->control, CONTROL_SCALE_UP) == 0 ? 1 : replicas > 0 ? -1 : 0;
	json_object_set_new(scale, "spec", json_pack("{sI}", "replicas", (json_int_t)replicas));
	ask(a, "PUT", scale, &ops);
}

static void read_scale(struct kube_action *a)
{
	static const struct net_http_call_ops ops = { .on_done = on_scale };

	ask(a, "GET", NULL, &ops);
}

static void scale(struct kube_action *a)
{
	pk_buf_add_str(&a->target, "/scale");
	read_scale(a);
}

/* ---- what is offered ------------------------------------------------------------------------- */

enum condition {
	OF_OBJECT = 1,
	OF_POD = 2,
	OF_CONTAINER = 4,
	HAS_RUN = 8,
	RUNS = 16,
	CAN_GROW = 32,
	CAN_SHRINK = 64
};

static const struct control {
	const char *name;
	unsigned conditions;
	enum kube_right right;
	void (*run)(struct kube_action *a);
} controls[] = {
	{ CONTROL_LOGS, OF_POD | HAS_RUN, KUBE_MAY_LOG, follow_log },
	{ CONTROL_DESCRIBE, OF_OBJECT, KUBE_MAY_READ, show_object },
	{ CONTROL_DEFINITION, OF_OBJECT, KUBE_MAY_READ, show_object },
	{ CONTROL_DELETE, OF_POD, KUBE_MAY_DELETE, delete_pod },
	{ CONTROL_SCALE_UP, OF_OBJECT | CAN_GROW, KUBE_MAY_SCALE, scale },
	{ CONTROL_SCALE_DOWN, OF_OBJECT | CAN_SHRINK, KUBE_MAY_SCALE, scale },
	{ CONTROL_ATTACH, OF_CONTAINER | HAS_RUN, KUBE_MAY_LOG, follow_log },
	{ CONTROL_EXEC, OF_CONTAINER | RUNS, KUBE_MAY_EXEC, kube_exec },
	{ CONTROL_RUN, OF_CONTAINER | RUNS, KUBE_MAY_EXEC, kube_exec },
};

struct subject {
	const json_t *object; /* for a container, its pod; NULL: the node is none of ours */
	const json_t *container, *scalable;
	unsigned conditions;
};

static const json_t *container_of(const json_t *pod, const struct map_node *n)
{
	const json_t *container;
	size_t i;

	json_array_foreach (value_at(pod, "containers"), i, container)
		if (n->topology == TOPOLOGY_POD ||
		    pk_bytes_is(map_id_name(n->id), value_str(container, "id")))
			return container;
	return NULL;
}

static struct subject subject_of(const struct kubernetes *k, const struct map_node *n)
{
	bool is_container = n->topology == TOPOLOGY_CONTAINER;
	struct subject s = { .object = kube_objects_of_node(
				     k->objects,
				     is_container ? map_node_parent(n, TOPOLOGY_POD) : n->id) };

	if (s.object == NULL || !k->watchers[kube_summary_kind(s.object)].is_current)
		return s;
	s.container = container_of(s.object, n);
	s.scalable = kube_objects_scalable(k->objects, s.object);
	s.conditions = (is_container ? OF_CONTAINER : OF_OBJECT) |
		       (n->topology == TOPOLOGY_POD ? OF_POD : 0) |
		       (*value_str(s.container, "id") != '\0' ? HAS_RUN : 0) |
		       (value_flag(s.container, "runs") ? RUNS : 0) |
		       (s.scalable != NULL ? CAN_GROW : 0) |
		       (value_int(s.scalable, "replicas") > 0 ? CAN_SHRINK : 0);
	return s;
}

static void offer(void *owner, const struct map_node *n, const struct caller *caller,
		  struct pk_strs *offered)
{
	const struct kubernetes *k = owner;
	const struct subject s = subject_of(k, n);

	pk_ignore(caller, "the module controls has checked the role");
	for (const struct control *c = controls; c < controls + PK_COUNT(controls); c++)
		if ((s.conditions & c->conditions) == c->conditions &&
		    kube_rights_hold(&k->rights, c->right))
			pk_strs_add(offered, pk_bytes_str(c->name));
}

static void run(void *owner, const struct map_node *n, struct control_call *call)
{
	struct kubernetes *k = owner;
	const struct subject s = subject_of(k, n);
	const struct control *c = controls;

	if (k->action_count >= KUBE_STREAMS_MAX) {
		control_refuse(call, 503,
			       "Too many logs and terminals of pods are open. Close some.");
		return;
	}
	while (strcmp(c->name, call->control) != 0)
		PK_ASSERT(++c < controls + PK_COUNT(controls));
	const json_t *object = c->right == KUBE_MAY_SCALE ? s.scalable : s.object;
	struct kube_action *a = pk_alloc(sizeof(*a));

	*a = (struct kube_action){ .kubernetes = k,
				   .call = call,
				   .container = s.container != NULL
							? pk_strdup(value_str(s.container, "name"))
							: NULL };
	LIST_INSERT_HEAD(&k->actions, a, link);
	k->action_count++;
	kube_kind_path(kube_summary_kind(object), value_str(object, "namespace"),
		       value_str(object, "name"), &a->target);
	c->run(a);
}

static void consequence(void *owner, const struct map_node *n, const char *control,
			struct pk_buf *sentence)
{
	const struct subject s = subject_of(owner, n);
	int64_t replicas = value_int(s.scalable, "replicas");
	bool grows = strcmp(control, CONTROL_SCALE_UP) == 0;

	if (strcmp(control, CONTROL_DELETE) == 0)
		pk_buf_add_str(
			sentence,
			value_text(s.object, "owner") != NULL
				? "Its controller starts another pod if it needs one."
				: "The pod has no controller, so nothing will start another.");
	else if (s.scalable != NULL && (grows || strcmp(control, CONTROL_SCALE_DOWN) == 0))
		pk_buf_printf(sentence, "The %s %s goes from %" PRId64 " to %" PRId64 " pods.%s",
			      kube_kinds[kube_summary_kind(s.scalable)].name,
			      value_str(s.scalable, "name"), replicas, replicas + (grows ? 1 : -1),
			      grows ? "" : " Kubernetes chooses which one ends.");
}

const struct control_provider kube_provider = {
	.id = "kubernetes", .offer = offer, .run = run, .consequence = consequence
};
