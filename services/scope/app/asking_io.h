/*
 * app/asking_io.h - from a request's query to the graph that it asks about, which may be one of the past.
 */
#ifndef PK_APP_ASKING_IO_H
#define PK_APP_ASKING_IO_H

#include "hub/hub_io.h"
#include "view/view.h"

#define ASKINGS_WAITING_MAX 32 /* for a moment of the past; a further request gets 503 */

struct asking;

/* Answers the request from that graph. It may take the query, and must then zero it. */
typedef void asking_f(struct asking *a, const struct graph *g);

struct askings { /* zero but for the first two members */
	struct hub *hub;
	void *owner;
	struct asking *waiting;
	size_t waiting_count;
};

struct asking {
	struct askings *all; /* NULL once the app is closing */
	struct request q;
	struct view_query query;
	asking_f *answer;
	struct asking *prev, *next;
};

/* Reads the request's options for the view of that name, and calls `answer` now or later. It answers a bad
 * option, an unknown view and a moment that is not kept by itself. */
void asking_begin(struct askings *all, const struct request *q, const char *view, bool is_for_page,
		  asking_f *answer);
/* Returns the owned view of the query, or NULL after it has refused the request. */
struct view *asking_view(struct asking *a, const struct graph *g);
void askings_abandon(struct askings *all);

#endif
