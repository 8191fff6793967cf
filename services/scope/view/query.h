/*
 * view/query.h - the views that exist, and the options that a request gives one of them. Pure.
 */
#ifndef PK_VIEW_QUERY_H
#define PK_VIEW_QUERY_H

#include "api/caller.h"
#include "base/err.h"
#include "base/json.h"
#include "report/node.h"

#define VIEW_KINDS 11

enum view_option { OPTION_SYSTEM, OPTION_STOPPED, OPTION_PSEUDO, OPTION_UNCONNECTED, VIEW_OPTIONS };

/* The values of each option; the default is first. */
enum { SYSTEM_APPLICATION, SYSTEM_SYSTEM, SYSTEM_ALL };
enum { STOPPED_RUNNING, STOPPED_STOPPED, STOPPED_BOTH };
enum { OPTION_HIDE, OPTION_SHOW };

struct view_kind {
	const char *name, *title;
	const char *below; /* the view among whose sub_topologies it is listed, or NULL */
	int rank;
	bool hides_if_empty;
	unsigned topologies;   /* 1 << topology, for each that it shows or groups */
	enum topology members; /* the nodes that its own nodes contain, or TOPOLOGY_NONE */
	const char *group_key; /* it shows one node for each value of this key; or NULL */
	const char *group_kind;
	unsigned options; /* 1 << enum view_option */
	bool has_namespaces;
};

extern const struct view_kind view_kinds[VIEW_KINDS];

const struct view_kind *view_kind_named(const char *name); /* or NULL */
/* Returns the sentence for a name that is not a view, owned. It lists the views. */
char *view_unknown_text(const char *name);

struct view_query { /* zero but for the kind, it shows everything */
	const struct view_kind *kind;
	bool is_filtered; /* the options count */
	int options[VIEW_OPTIONS];
	char *namespaces;      /* owned, joined by commas; NULL: all */
	struct search *search; /* owned, or NULL */
	bool hides_arguments, hides_environment;
	int64_t at_ms; /* the parameter timestamp; 0: now */

	bool is_for_page; /* it also shows unknown addresses, and services shows what has none */
	bool is_compact;  /* the ids of containers are written short */
	bool splits_addresses; /* an edge to or from the internet is for one address */
	/* The id of a host, or NULL. Only that host's nodes and their own links then need to be in the view. */
	const char *only_host;
	/* A caller who may view only some groups, or NULL. The view then hides every node outside those groups, and
	 * their links to the outside end at a pseudo node. view_query_release drops a reference. */
	const struct caller *team;
};

/* Returns the value of a parameter of the request, or NULL. */
typedef const char *view_param_f(void *arg, const char *name);

/* Reads the options, and turns the filters on. An empty value is the default. PK_EINVAL names the
 * parameter. Release `q` in any case. */
PK_CHECKED int view_query_parse(struct view_query *q, const struct view_kind *kind,
				view_param_f *get, void *arg, struct pk_err *err);
void view_query_release(struct view_query *q);
/* Writes the view's options as elements of the open array, in Scope's form. */
void view_write_options(const struct view_kind *kind, struct pk_json *out);

/* Reads a duration as Go writes it, "500ms" or "1m30s". Returns false unless it is positive. */
bool view_parse_duration(const char *text, int64_t *ms);

#endif
