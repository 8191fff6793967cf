#include "vips/drain.h"

#include <stdlib.h>

static int route_compare(const void *a, const void *b)
{
	const struct vip_route *x = a, *y = b;
	int order = endpoint_compare(&x->vip, &y->vip);

	return order != 0 ? order : endpoint_compare(&x->backend, &y->backend);
}

static bool has_route(const struct pk_buf *array, struct vip_route r)
{
	return array->len > 0 &&
	       bsearch(&r, array->data, array->len / sizeof(r), sizeof(r), route_compare) != NULL;
}

static bool has_lost_backend(const struct plan_vip *before, const struct plan_vip *now)
{
	if (before->at.protocol == IPPROTO_TCP && (now == NULL || now->unreachable_count == 0))
		return false; /* a task that leaves in order finishes its connections */
	for (size_t k = 0; now != NULL && k < before->backend_count; k++)
		if (bsearch(&before->backends[k], now->backends, now->backend_count,
			    sizeof(*now->backends), endpoint_compare) == NULL)
			return true;
	return now == NULL;
}

static void note_changes(struct drain *d, const struct plan *before, const struct plan *now,
			 bool whole)
{
	for (size_t k = 0; k < now->vip_count; k++)
		if (whole || before == NULL || plan_vip(before, now->vips[k].at) == NULL)
			pk_buf_add(&d->changed, &now->vips[k].at, sizeof(struct endpoint));
	for (size_t k = 0; before != NULL && k < before->vip_count; k++) {
		const struct plan_vip *v = &before->vips[k];

		if (has_lost_backend(v, plan_vip(now, v->at)))
			pk_buf_add(&d->changed, &v->at, sizeof(v->at));
	}
}

void drain_follow(struct drain *d, const struct plan *before, const struct plan *now, bool whole,
		  int64_t now_ms)
{
	json_t *deadlines = json_object();

	note_changes(d, before, now, whole);
	for (size_t k = 0; d->timeout_ms > 0 && k < now->leaving_count; k++) {
		const char *id = now->leaving[k].instance;
		json_t *known = json_object_get(d->deadlines, id);

		json_object_set_new(deadlines, id,
				    known != NULL ? json_incref(known)
						  : json_integer(now_ms + d->timeout_ms));
	}
	json_decref(d->deadlines);
	d->deadlines = deadlines;
}

json_t *drain_busy(const struct drain *d)
{
	json_t *busy = json_array(), *deadline;
	const char *id;

	json_object_foreach (d->deadlines, id, deadline)
		if (json_integer_value(deadline) != 0)
			json_array_append_new(busy, json_string(id));
	return busy;
}

void drain_release(struct drain *d)
{
	json_decref(d->deadlines);
	pk_buf_release(&d->changed);
}

bool sweep_begin(struct sweep *s, struct drain *d, const struct plan *p)
{
	for (size_t k = 0; k < p->leaving_count; k++) {
		const struct plan_backend *b = &p->leaving[k];

		if (json_integer_value(json_object_get(d->deadlines, b->instance)) == 0)
			continue;
		pk_buf_add(&s->leaving, &b->at, sizeof(b->at));
		if (s->instances == NULL)
			s->instances = json_object();
		value_set_add(s->instances, b->instance);
	}
	s->vips = d->changed;
	d->changed = PK_BUF_INIT;
	endpoints_sort(&s->vips);
	for (const struct plan_vip *v = p->vips; s->vips.len > 0 && v < p->vips + p->vip_count;
	     v++) {
		for (size_t k = 0; k < v->backend_count && endpoints_have(&s->vips, v->at); k++) {
			const struct vip_route route = { v->at, v->backends[k].at };

			pk_buf_add(&s->routes, &route, sizeof(route));
		}
	}
	return s->vips.len > 0 || s->leaving.len > 0;
}

/* Judges a flow as one of the route, which has either its ports or its whole addresses. */
static bool judge_as(struct sweep *s, const struct flow *f, struct vip_route route)
{
	bool is_translated = endpoint_compare(&f->asked, &f->reached) != 0;

	if (f->is_open && is_translated && endpoints_have(&s->leaving, route.backend))
		pk_buf_add(&s->busy, &route.backend, sizeof(route.backend));
	if (!endpoints_have(&s->vips, route.vip))
		return false;
	/* A client repeats an unanswered SYN, which then draws another backend. */
	if (f->asked.protocol == IPPROTO_UDP || (f->is_unanswered && is_translated))
		return !has_route(&s->routes, route);
	return f->is_unanswered;
}

bool sweep_judge(struct sweep *s, const struct flow *f)
{
	return judge_as(s, f, (struct vip_route){ f->asked, f->reached }) ||
	       judge_as(s, f,
			(struct vip_route){ endpoint_whole(f->asked), endpoint_whole(f->reached) });
}

void sweep_end(struct sweep *s, struct drain *d, const struct plan *p, bool failed, int64_t now_ms)
{
	json_auto_t *connected = json_object();
	json_t *deadline;
	const char *id;

	endpoints_sort(&s->busy);
	for (size_t k = 0; k < p->leaving_count; k++)
		if (failed || endpoints_have(&s->busy, p->leaving[k].at))
			value_set_add(connected, p->leaving[k].instance);
	json_object_foreach (d->deadlines, id, deadline)
		if (json_integer_value(deadline) <= now_ms ||
		    (json_object_get(s->instances, id) != NULL &&
		     json_object_get(connected, id) == NULL))
			json_integer_set(deadline, 0);
	pk_buf_release(&s->vips);
	pk_buf_release(&s->routes);
	pk_buf_release(&s->leaving);
	pk_buf_release(&s->busy);
	json_decref(s->instances);
	s->instances = NULL;
}
