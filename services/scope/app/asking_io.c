#include "app/asking_io.h"

#include <utlist.h>

#include "base/mem.h"

/* Scope's page sends a timestamp of now for the live map, and its clock may be a little behind. */
#define PRESENT_MS 1000

static const char *parameter(void *http, const char *name)
{
	return net_http_query(http, name);
}

static bool note_option(void *has_options, const char *name, const char *value)
{
	pk_ignore(value, "any parameter turns the filters on");
	*(bool *)has_options |= *name != '\0' && strcmp(name, "view") != 0;
	return true;
}

static void asking_free(struct asking *a)
{
	view_query_release(&a->query);
	free(a);
}

static void on_past(void *asking, struct graph *past, const struct pk_err *err)
{
	struct asking *a = asking;

	if (a->all != NULL) {
		DL_DELETE(a->all->waiting, a);
		a->all->waiting_count--;
		if (past != NULL)
			a->answer(a, past);
		else
			request_refuse(&a->q, err->code == PK_ENOENT ? 404 : 503, err->text);
	}
	graph_free(past);
	asking_free(a);
}

/* Returns false after it has refused the request. */
static bool read_query(struct asking *a, const char *view, bool is_for_page)
{
	const struct view_kind *kind = view_kind_named(view);
	struct pk_err err = PK_ERR_INIT;
	bool has_options = false;

	if (kind == NULL) {
		char *text = view_unknown_text(view);

		request_refuse(&a->q, 404, text);
		free(text);
		return false;
	}
	if (view_query_parse(&a->query, kind, parameter, a->q.http, &err) != 0) {
		request_refuse(&a->q, 400, err.text);
		return false;
	}
	net_http_query_each(a->q.http, note_option, &has_options);
	a->query.is_filtered = has_options || is_for_page;
	a->query.is_for_page = is_for_page;
	if (!caller_may(a->q.caller, RIGHT_VIEW, "/"))
		a->query.team = caller_ref(a->q.caller);
	return true;
}

void asking_begin(struct askings *all, const struct request *q, const char *view, bool is_for_page,
		  asking_f *answer)
{
	struct asking *a = pk_alloc(sizeof(*a));
	const struct graph *live = all->hub->graph;

	*a = (struct asking){ .all = all, .q = *q, .answer = answer };
	if (!read_query(a, view, is_for_page)) {
		asking_free(a);
	} else if (a->query.at_ms == 0 || a->query.at_ms > graph_now_ms(live) - PRESENT_MS) {
		answer(a, live);
		asking_free(a);
	} else if (all->waiting_count == ASKINGS_WAITING_MAX) {
		request_refuse(q, 503,
			       "Too many requests with a timestamp are waiting: try again.");
		asking_free(a);
	} else {
		DL_APPEND(all->waiting, a);
		all->waiting_count++;
		hub_load_past(all->hub, a->query.at_ms, on_past, a);
	}
}

struct view *asking_view(struct asking *a, const struct graph *g)
{
	struct pk_err err = PK_ERR_INIT;
	struct view *v = view_build(g, &a->query, &err);

	if (v == NULL)
		request_refuse(&a->q, 400, err.text);
	return v;
}

void askings_abandon(struct askings *all)
{
	for (struct asking *a = all->waiting; a != NULL; a = a->next)
		a->all = NULL;
	all->waiting = NULL;
}
