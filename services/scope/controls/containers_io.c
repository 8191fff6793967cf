#include "controls/containers_io.h"

#include "base/mem.h"
#include "base/text.h"
#include "controls/nodes_io.h"

#define SHORT_ID_BYTES 12
#define CANDIDATES_MAX 5 /* that a refusal names */

static const struct action {
	const char *name, *control;
	const char *state; /* that follows, for those who run the control and do not tell */
} actions[] = {
	{ "stop", CONTROL_STOP, "exited" },        { "start", CONTROL_START, "running" },
	{ "restart", CONTROL_RESTART, "running" }, { "pause", CONTROL_PAUSE, "paused" },
	{ "unpause", CONTROL_UNPAUSE, "running" }, { "remove", CONTROL_REMOVE, "removed" },
};

static const struct action *action_named(const char *name)
{
	for (size_t i = 0; i < PK_COUNT(actions); i++)
		if (strcmp(actions[i].name, name) == 0)
			return &actions[i];
	return NULL;
}

/* ---- finding a container --------------------------------------------------------------------- */

/* The containers that some names or short ids stand for. One pass over the map finds them all. */
struct lookup {
	const struct graph *graph;
	json_t *fitting;   /* for each name or short id, an array of the ids of nodes */
	json_t *id_starts; /* the set of their first SHORT_ID_BYTES */
};

static struct lookup lookup_of(const struct graph *g)
{
	return (struct lookup){ g, json_object(), json_object() };
}

static void lookup_release(struct lookup *l)
{
	json_decref(l->fitting);
	json_decref(l->id_starts);
}

static const char *without_slash(const char *given)
{
	return given + (given[0] == '/');
}

static const struct map_node *find_by_id(const struct graph *g, const char *given)
{
	char *node_id = map_id(TOPOLOGY_CONTAINER, given);
	const struct map_node *found = graph_find(g, node_id);

	free(node_id);
	return found;
}

static void lookup_add(struct lookup *l, const char *given)
{
	const char *key = without_slash(given);

	if (find_by_id(l->graph, given) != NULL)
		return;
	json_object_set_new_nocheck(l->fitting, key, json_array());
	if (strlen(key) >= SHORT_ID_BYTES)
		json_object_setn_new_nocheck(l->id_starts, key, SHORT_ID_BYTES, json_true());
}

static void lookup_run(struct lookup *l)
{
	if (json_object_size(l->fitting) == 0)
		return;
	for (const struct map_node *n = NULL;
	     (n = graph_next(l->graph, TOPOLOGY_CONTAINER, n)) != NULL;) {
		json_t *by_name = json_object_get(l->fitting,
						  map_node_get(n, "docker_container_name"));
		struct pk_bytes id = map_id_name(n->id);

		if (by_name != NULL)
			json_array_append_new(by_name, json_string_nocheck(n->id));
		if (id.len < SHORT_ID_BYTES ||
		    json_object_getn(l->id_starts, (const char *)id.data, SHORT_ID_BYTES) == NULL)
			continue;
		for (size_t len = SHORT_ID_BYTES; len <= id.len; len++) {
			json_t *by_id = json_object_getn(l->fitting, (const char *)id.data, len);

			if (by_id != NULL && by_id != by_name)
				json_array_append_new(by_id, json_string_nocheck(n->id));
		}
	}
}

static void add_candidate(const struct map_node *n, struct pk_buf *out)
{
	const char *host_id = map_node_parent(n, TOPOLOGY_HOST);
	struct pk_bytes host = map_id_name(host_id != NULL ? host_id : "an unknown host");

	pk_buf_printf(out, " %.*s on %.*s,", SHORT_ID_BYTES, n->id, (int)host.len,
		      (const char *)host.data);
}

/* Returns the container, or else NULL with a status and a sentence. The lookup must have run with `given`. */
static const struct map_node *find_container(const struct lookup *l, const char *given,
					     unsigned *status, struct pk_buf *why)
{
	const json_t *ids = json_object_get(l->fitting, without_slash(given));
	const struct map_node *found = find_by_id(l->graph, given);
	size_t count = 0;

	if (found != NULL)
		return found;
	pk_buf_printf(why, "The name %.100s fits several containers:", given);
	for (size_t i = 0; i < json_array_size(ids) && count < CANDIDATES_MAX; i++) {
		const struct map_node *n = graph_find(l->graph,
						      json_string_value(json_array_get(ids, i)));

		if (n == NULL)
			continue;
		found = n;
		count++;
		add_candidate(n, why);
	}
	if (count == 1)
		return found;
	*status = count == 0 ? 404 : 409;
	pk_buf_add_str(why, " so give an id.");
	if (count == 0) {
		pk_buf_clear(why);
		pk_buf_printf(
			why,
			"There is no container %.100s. Give its name, its id, or the first %d "
			"or more characters of the id.",
			given, SHORT_ID_BYTES);
	}
	return NULL;
}

/* Returns the container that the path names. If there is none, it answers the request. */
static const struct map_node *named_container(const struct controls *c, const struct request *q)
{
	char *given = pk_strndup((const char *)q->values[0].data, q->values[0].len);
	struct pk_buf why = PK_BUF_INIT;
	struct lookup lookup = lookup_of(c->hub->graph);
	unsigned status;

	lookup_add(&lookup, given);
	lookup_run(&lookup);
	const struct map_node *n = find_container(&lookup, given, &status, &why);

	lookup_release(&lookup);
	if (n == NULL)
		request_refuse(q, status, pk_buf_str(&why));
	else
		request_audit_note(q, "container", n->id);
	pk_buf_release(&why);
	free(given);
	return n;
}

/* Returns the state after the action, or NULL if the action has failed. */
static const char *state_after(const struct action *action, const struct control_outcome *outcome)
{
	if (outcome->status == 200)
		return value_text_or(outcome->answer, "value.state", action->state);
	/* Weave Scope's probe takes a second stop for an error. */
	if (strcmp(action->control, CONTROL_STOP) == 0 && outcome->status == 409 &&
	    strncmp(outcome->error, "Container not running", strlen("Container not running")) == 0)
		return action->state;
	return NULL;
}

/* ---- one container --------------------------------------------------------------------------- */

struct single {
	struct request q;
	const struct action *action;
	char *id;
};

/* Sets *body to the request's owned object, or to NULL if it has no body. Returns false after refusing it. */
static bool read_body(const struct request *q, json_t **body)
{
	struct pk_bytes text = pk_text_trim(net_http_body(q->http));
	struct pk_err err = PK_ERR_INIT;

	*body = text.len > 0 ? value_parse(text, &err) : NULL;
	if (text.len == 0 || json_is_object(*body))
		return true;
	hub_refuse(q, 400, "The body must be a JSON object%s%s.", *body == NULL ? ": " : "",
		   err.text);
	return false;
}

/* Returns whether the body has no members but those in `known`, which ends with NULL. If not, it refuses. */
static bool has_only(const struct request *q, json_t *body, const char *const *known)
{
	const char *name;
	json_t *value;

	json_object_foreach (body, name, value) {
		size_t i = 0;

		while (known[i] != NULL && strcmp(known[i], name) != 0)
			i++;
		if (known[i] == NULL) {
			hub_refuse(
				q, 400,
				"The body has a field %.100s, which this route does not know%s%s.",
				name, i > 0 ? "; it needs " : "", i > 0 ? known[0] : "");
			return false;
		}
	}
	return true;
}

static void on_acted(void *arg, const struct control_outcome *outcome)
{
	struct single *s = arg;
	const char *state = state_after(s->action, outcome);
	json_auto_t *answer = json_pack("{so ss?}", "id", value_string(s->id), "state", state);

	if (state != NULL)
		nodes_answer(&s->q, answer);
	else
		nodes_refuse(&s->q, outcome->status, outcome);
	free(s->id);
	free(s);
}

void containers_act(void *owner, const struct request *q)
{
	json_auto_t *body = NULL;
	const struct map_node *n = read_body(q, &body) &&
						   has_only(q, body, (const char *[]){ NULL })
					   ? named_container(owner, q)
					   : NULL;

	if (n == NULL)
		return;
	struct single *s = pk_alloc(sizeof(*s));
	struct pk_bytes id = map_id_name(n->id);

	*s = (struct single){ *q, action_named(q->route->data),
			      pk_strndup((const char *)id.data, id.len) };
	const struct control_order order = {
		n, NULL, s->action->control, NULL, q->caller, q->peer
	};

	controls_start(owner, &order, on_acted, s);
}

static void on_executed(void *arg, const struct control_outcome *outcome)
{
	if (outcome->status != 200)
		nodes_refuse(arg, outcome->status, outcome);
	else if (outcome->pipe != NULL)
		nodes_answer(arg, outcome->answer);
	else
		nodes_answer(arg, value_at(outcome->answer, "value"));
	free(arg);
}

static bool is_command(const json_t *cmd)
{
	json_t *word;
	size_t i;

	json_array_foreach (cmd, i, word)
		if (!json_is_string(word) ||
		    strlen(json_string_value(word)) != json_string_length(word))
			return false;
	return json_string_length(json_array_get(cmd, 0)) > 0;
}

void containers_exec(void *owner, const struct request *q)
{
	json_auto_t *body = NULL, *args = NULL;
	struct pk_buf text = PK_BUF_INIT;

	if (!read_body(q, &body) || !has_only(q, body, (const char *[]){ "cmd", NULL }))
		return;
	const json_t *cmd = json_object_get(body, "cmd");

	if (cmd != NULL && !is_command(cmd)) {
		request_refuse(q, 400,
			       "cmd must be a list of strings with the program first, such as "
			       "[\"sh\", \"-c\", \"ls /\"].");
		return;
	}
	const struct map_node *n = named_container(owner, q);

	if (n == NULL)
		return;
	if (cmd != NULL) {
		/* The arguments may hold secrets, so the trail gets only the program. */
		request_audit_note(q, "program", json_string_value(json_array_get(cmd, 0)));
		value_format(cmd, &text);
		args = json_pack("{ss}", "cmd", pk_buf_str(&text));
		pk_buf_release(&text);
	}
	const struct control_order order = {
		n, NULL, cmd != NULL ? CONTROL_RUN : CONTROL_EXEC, args, q->caller, q->peer
	};

	controls_start(owner, &order, on_executed, pk_memdup(q, sizeof(*q)));
}

/* ---- many containers ------------------------------------------------------------------------- */

struct batch {
	struct request q;
	const struct action *action;
	json_t *results;
	size_t open_count; /* of the items, and one more while they are being started */
	struct item {
		struct batch *batch;
		json_t *result; /* borrowed from `results` */
	} items[];
};

static void close_one(struct batch *b)
{
	if (--b->open_count > 0)
		return;
	json_auto_t *answer = json_pack("{so}", "results", b->results);

	nodes_answer(&b->q, answer);
	free(b);
}

static void on_item_done(void *arg, const struct control_outcome *outcome)
{
	const struct item *item = arg;
	struct batch *b = item->batch;
	const char *state = state_after(b->action, outcome);
	unsigned status = state != NULL ? 200 : outcome->status;

	json_object_set_new(item->result, "status", json_integer(status));
	json_object_set_new(item->result, state != NULL ? "state" : "error",
			    value_string(state != NULL ? state : outcome->error));
	audit_write(b->q.principal, b->q.peer, b->action->control, status,
		    value_str(item->result, "id"));
	close_one(b);
}

static void start_item(struct controls *c, const struct lookup *lookup, struct item *item)
{
	const struct batch *b = item->batch;
	const char *given = value_str(item->result, "id");
	const struct map_node *n = graph_find(c->hub->graph, given);
	struct control_outcome failure = { 0 };
	struct pk_buf why = PK_BUF_INIT;

	if (n == NULL)
		n = find_container(lookup, given, &failure.status, &why);
	const struct control_order order = { n,    NULL,        b->action->control,
					     NULL, b->q.caller, b->q.peer };

	failure.error = pk_buf_str(&why);
	if (n != NULL)
		controls_start(c, &order, on_item_done, item);
	else
		on_item_done(item, &failure);
	pk_buf_release(&why);
}

/* Returns whether the body is a batch. If not, it refuses the request. */
static bool check_batch(const struct request *q, json_t *body)
{
	const json_t *nodes = value_at(body, "nodes");
	bool has_names = json_array_size(nodes) > 0;

	for (size_t i = 0; i < json_array_size(nodes); i++)
		has_names = has_names && json_string_length(json_array_get(nodes, i)) > 0;
	if (!has_only(q, body, (const char *[]){ "action", "nodes", NULL }))
		return false;
	if (action_named(value_str(body, "action")) == NULL)
		request_refuse(q, 400,
			       "action must be stop, start, restart, pause, unpause or remove.");
	else if (!has_names)
		request_refuse(q, 400, "nodes must be a list of the ids or names of containers.");
	else if (json_array_size(nodes) > BATCH_NODES_MAX)
		hub_refuse(q, 413, "nodes may have %d entries; send the rest in another request.",
			   BATCH_NODES_MAX);
	else
		return true;
	return false;
}

void containers_batch(void *owner, const struct request *q)
{
	json_auto_t *body = NULL;

	if (!read_body(q, &body) || !check_batch(q, body))
		return;
	const json_t *nodes = value_at(body, "nodes");
	size_t count = json_array_size(nodes);
	struct batch *b = pk_alloc(sizeof(*b) + count * sizeof(b->items[0]));
	struct controls *c = owner;
	struct lookup lookup = lookup_of(c->hub->graph);

	for (size_t i = 0; i < count; i++)
		lookup_add(&lookup, json_string_value(json_array_get(nodes, i)));
	lookup_run(&lookup);
	b->q = *q;
	b->action = action_named(value_str(body, "action"));
	b->results = json_array();
	b->open_count = count + 1;
	for (size_t i = 0; i < count; i++) {
		b->items[i] = (struct item){ b, json_pack("{sO}", "id", json_array_get(nodes, i)) };
		json_array_append_new(b->results, b->items[i].result);
		start_item(c, &lookup, &b->items[i]);
	}
	lookup_release(&lookup);
	close_one(b);
}
