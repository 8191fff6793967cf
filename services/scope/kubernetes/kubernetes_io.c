#include "kubernetes/kubernetes_io.h"

#include "base/mem.h"
#include "kubernetes/provider_io.h"
#include "past/past_io.h"

#define FLUSH_DELAY_MS 50  /* in which further events gather */
#define FLUSH_NODES    200 /* in one turn of the loop */

static void flush(void *owner)
{
	struct kubernetes *k = owner;

	if (kube_objects_flush(k->objects, FLUSH_NODES))
		net_timer_start(k->flush, 0, 0);
}

static void on_change(void *owner)
{
	struct kubernetes *k = owner;

	if (!net_timer_active(k->flush))
		net_timer_start(k->flush, FLUSH_DELAY_MS, 0);
}

static void get_state(void *owner, const struct request *q)
{
	struct kubernetes *k = owner;
	struct pk_buf body = PK_BUF_INIT;
	struct pk_json j = { .out = &body };

	pk_json_object(&j, NULL);
	pk_json_bool(&j, "enabled", k->objects != NULL);
	pk_json_array(&j, "resources");
	for (const struct kube_watcher *w = k->watchers;
	     k->objects != NULL && w < k->watchers + KUBE_KINDS; w++) {
		pk_json_object(&j, NULL);
		pk_json_str(&j, "name", kube_kinds[w->kind].resource);
		pk_json_bool(&j, "current", w->is_current);
		pk_json_uint(&j, "objects", kube_objects_count(k->objects, w->kind));
		pk_json_str(&j, "problem", w->problem);
		pk_json_end(&j);
	}
	pk_json_end(&j);
	if (k->rights.missing != NULL)
		value_write(&j, "missing_control_rights", k->rights.missing);
	pk_json_end(&j);
	hub_answer(k->hub, q, &body);
}

static void close_part(void *owner)
{
	struct kubernetes *k = owner;

	while (!LIST_EMPTY(&k->actions))
		kube_action_end(LIST_FIRST(&k->actions), 503, "The app is stopping.");
	for (size_t i = 0; i < KUBE_KINDS; i++)
		kube_watcher_stop(&k->watchers[i]);
	kube_server_close(&k->server);
	kube_rights_stop(&k->rights);
	kube_objects_free(k->objects);
	net_timer_free(k->flush);
	free(k);
}

static int connect_part(struct kubernetes *k, struct pk_err *err)
{
	struct hub *h = k->hub;

	if (kube_server_open(&k->server, h->loop, h->options.kubernetes,
			     h->options.kubernetes_context, err) != 0)
		return pk_err_wrap(err, "--kubernetes");
	k->objects = kube_objects_new(h->graph, past_history(h));
	for (enum kube_kind kind = 0; kind < KUBE_KINDS; kind++) {
		k->watchers[kind] = (struct kube_watcher){ .kind = kind,
							   .server = &k->server,
							   .objects = k->objects,
							   .graph = h->graph,
							   .on_change = on_change,
							   .owner = k };
		kube_watcher_start(&k->watchers[kind]);
	}
	kube_rights_start(&k->rights, &k->server);
	controls_add_provider(h, &kube_provider, k);
	return 0;
}

static int open_part(struct hub *h, void **owner, struct pk_err *err)
{
	if (h->options.kubernetes == NULL && h->options.kubernetes_context != NULL)
		return pk_err_set(err, PK_EINVAL,
				  "--kubernetes_context has no effect without --kubernetes");
	struct kubernetes *k = *owner = pk_alloc(sizeof(*k));

	k->hub = h;
	k->flush = net_timer_new(h->loop, flush, k);
	if (h->options.kubernetes == NULL || connect_part(k, err) == 0)
		return 0;
	close_part(k);
	return err->code;
}

static const struct route routes[] = {
	{ "/api/kubernetes", "GET", REALM_READONLY, 0, get_state,
	  .help = "Whether each kind of Kubernetes object is being watched, and which rights are "
		  "missing.",
	  .need = NEED_VIEWER },
};

const struct hub_part kubernetes_part = {
	.name = "kubernetes",
	.routes = routes,
	.route_count = PK_COUNT(routes),
	.open = open_part,
	.close = close_part,
};
