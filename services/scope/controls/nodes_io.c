#include "controls/nodes_io.h"

#include "api/answer_io.h"
#include "base/encode.h"
#include "base/mem.h"
#include "controls/pipes_io.h"

void nodes_answer(const struct request *q, const json_t *value)
{
	struct pk_buf body = PK_BUF_INIT;

	value_format(value, &body);
	answer_body(q->http, 200, MEDIA_JSON, &body);
}

void nodes_refuse(const struct request *q, unsigned status, const struct control_outcome *outcome)
{
	if (outcome->is_forbidden)
		request_forbid(q, q->method, q->path, outcome->error);
	else
		request_refuse(q, status, outcome->error);
}

/* Returns the node that a part of the path names. If there is none, it answers with `status`. */
static const struct map_node *named_node(const struct controls *c, const struct request *q,
					 struct pk_bytes part, unsigned status)
{
	/* The router drops a slash that begins an id, as it does every doubled one. */
	char *id = pk_asprintf("/%.*s", (int)part.len, (const char *)part.data);
	const struct map_node *n = graph_find(c->hub->graph, id + 1);

	n = n != NULL ? n : graph_find(c->hub->graph, id);
	/* Somebody who may not see the map must not learn which nodes exist. */
	if (n == NULL && !caller_may(q->caller, RIGHT_VIEW, "/"))
		request_forbid(q, q->method, q->path, "Your role does not cover this node.");
	else if (n == NULL)
		hub_refuse(q, status, "There is no node %.200s.", id + 1);
	free(id);
	return n;
}

/* ---- Weave Scope's route --------------------------------------------------------------------- */

static void on_control_done(void *arg, const struct control_outcome *outcome)
{
	struct request *q = arg;

	if (outcome->status == 200)
		nodes_answer(q, outcome->answer);
	else
		nodes_refuse(q, 400, outcome);
	free(q);
}

/* Returns the owned arguments. If the body holds none, it answers the request. */
static json_t *read_arguments(const struct request *q)
{
	struct pk_err err = PK_ERR_INIT;
	struct pk_bytes body = net_http_body(q->http);
	json_auto_t *args = body.len > 0 ? value_parse(body, &err) : json_null();
	const char *name;
	json_t *value;

	if (json_is_null(args))
		return json_object();
	if (!json_is_object(args)) {
		hub_refuse(q, 400, "The body must be a JSON object of strings%s%s.",
			   args == NULL ? ": " : "", err.text);
		return NULL;
	}
	json_object_foreach (args, name, value) {
		if (!json_is_string(value)) {
			hub_refuse(q, 400, "The argument %.100s must be a string.", name);
			return NULL;
		}
	}
	return json_incref(args);
}

void nodes_run_control(void *owner, const struct request *q)
{
	json_auto_t *args = read_arguments(q);
	const struct map_node *n = args != NULL ? named_node(owner, q, q->values[1], 400) : NULL;

	if (n == NULL)
		return;
	char *probe_id = pk_strndup((const char *)q->values[0].data, q->values[0].len);
	char *control = pk_strndup((const char *)q->values[2].data, q->values[2].len);
	const struct control_order order = { n, probe_id, control, args, q->caller, q->peer };

	controls_start(owner, &order, on_control_done, pk_memdup(q, sizeof(*q)));
	free(probe_id);
	free(control);
}

/* ---- a node's controls ----------------------------------------------------------------------- */

static void write_consequence(const struct offer *offer, const struct map_node *n,
			      struct pk_json *out)
{
	struct pk_buf sentence = PK_BUF_INIT;

	if (offer->provider != NULL && offer->provider->ops->consequence != NULL)
		offer->provider->ops->consequence(offer->provider->owner, n, offer->control,
						  &sentence);
	else if (offer->provider == NULL && strcmp(offer->control, CONTROL_REMOVE) == 0)
		pk_buf_add_str(&sentence,
			       "Its output and the files outside its volumes will be lost.");
	else if (offer->provider == NULL && strcmp(offer->control, CONTROL_STOP) == 0)
		pk_buf_add_str(&sentence,
			       map_node_get(n, "kubernetes_pod_uid") != NULL
				       ? "The kubelet may start it again."
				       : "It will stay stopped until somebody starts it.");
	if (sentence.len > 0)
		pk_json_str(out, "consequence", pk_buf_str(&sentence));
	pk_buf_release(&sentence);
}

/* Writes the offers that have a template, in the order of their ranks. */
static void write_offers(const struct controls *c, const struct offers *offers,
			 const struct map_node *n, bool with_consequences, struct pk_json *out)
{
	struct templates listed = templates_of(graph_templates(c->hub->graph), n->topology,
					       WIRE__TEMPLATE__KIND__CONTROL);

	for (size_t i = 0; i < listed.count; i++) {
		const Wire__Template *t = listed.all[i];
		const struct offer *offer = offers_find(offers, t->id);

		if (offer == NULL)
			continue;
		pk_json_object(out, NULL);
		pk_json_str(out, "probeId", offer->probe_id);
		pk_json_str(out, "nodeId", n->id);
		pk_json_str(out, "id", t->id);
		pk_json_str(out, "human", t->label);
		pk_json_str(out, "icon", t->icon);
		pk_json_int(out, "rank",
			    t->priority > -1e9 && t->priority < 1e9 ? (int)t->priority : 0);
		if (t->confirmation[0] != '\0')
			pk_json_str(out, "confirmation", t->confirmation);
		if (with_consequences)
			write_consequence(offer, n, out);
		pk_json_end(out);
	}
}

void nodes_write_controls(void *owner, const struct map_node *n, const struct caller *caller,
			  struct pk_json *out)
{
	struct offers offers = controls_offers(owner, n, caller);

	write_offers(owner, &offers, n, false, out);
	offers_release(&offers);
}

void nodes_get_controls(void *owner, const struct request *q)
{
	const struct controls *c = owner;
	const struct map_node *n = named_node(c, q, q->values[0], 404);
	struct pk_buf body = PK_BUF_INIT, note = PK_BUF_INIT;
	struct pk_json j = { .out = &body };

	if (n == NULL)
		return;
	struct offers offers = controls_offers(c, n, q->caller);

	if (controls_obstacle(c, n, &note) == 0 && offers.count == 0 &&
	    map_node_get(n, "mesos_container_id") != NULL && c->hub->options.master == NULL)
		pk_buf_add_str(&note, "This container belongs to a task. The app offers a task's "
				      "controls if it runs with --master.");
	pk_json_object(&j, NULL);
	pk_json_str(&j, "probe",
		    offers.count > 0 ? offers.all[0].probe_id : graph_node_state(n)->source);
	pk_json_array(&j, "controls");
	write_offers(c, &offers, n, true, &j);
	pk_json_end(&j);
	pk_json_bool(&j, "definition", offers_find(&offers, CONTROL_DEFINITION) != NULL);
	pk_json_bool(&j, "files", offers_find(&offers, CONTROL_LIST_FILES) != NULL);
	if (note.len > 0)
		pk_json_str(&j, "note", pk_buf_str(&note));
	pk_json_end(&j);
	answer_body(q->http, 200, MEDIA_JSON, &body);
	offers_release(&offers);
	pk_buf_release(&note);
}

/* ---- definition and files -------------------------------------------------------------------- */

static void start_reading(struct controls *c, const struct request *q, const char *control,
			  control_done_f *done)
{
	const struct map_node *n = named_node(c, q, q->values[0], 404);

	if (n == NULL)
		return;
	json_auto_t *args = json_pack("{so*}", "path",
				      value_string(net_http_query(q->http, "path")));
	const struct control_order order = { n, NULL, control, args, q->caller, q->peer };

	controls_start(c, &order, done, pk_memdup(q, sizeof(*q)));
}

/* The router audits only changes, and these controls are reads. Returns false after it has refused the request. */
static bool audit_reading(const struct request *q, const char *action,
			  const struct control_outcome *outcome)
{
	const char *path = net_http_query(q->http, "path");
	char *detail = pk_asprintf("%s%s%s", q->path, path != NULL ? " path=" : "",
				   path != NULL ? path : "");

	if (!outcome->is_forbidden)
		audit_write(q->principal, q->peer, action, outcome->status, detail);
	free(detail);
	if (outcome->status != 200)
		nodes_refuse(q, outcome->status, outcome);
	return outcome->status == 200;
}

static void on_definition(void *arg, const struct control_outcome *outcome)
{
	json_auto_t *body = json_pack("{sO?}", "definition", value_at(outcome->answer, "value"));

	if (audit_reading(arg, "definition", outcome))
		nodes_answer(arg, body);
	free(arg);
}

void nodes_get_definition(void *owner, const struct request *q)
{
	start_reading(owner, q, CONTROL_DEFINITION, on_definition);
}

static void on_listing(void *arg, const struct control_outcome *outcome)
{
	if (audit_reading(arg, "list_files", outcome))
		nodes_answer(arg, value_at(outcome->answer, "value"));
	free(arg);
}

void nodes_list_files(void *owner, const struct request *q)
{
	start_reading(owner, q, CONTROL_LIST_FILES, on_listing);
}

/* A container's file must never run as a page of the app. */
static void send_as_attachment(const struct request *q, struct pipe *pipe, int64_t bytes)
{
	struct pk_buf disposition = PK_BUF_INIT;

	pk_buf_add_str(&disposition, "attachment; filename*=UTF-8''");
	pk_percent_encode(basename(net_http_query(q->http, "path")), "-._", &disposition);
	answer_field(q->http, "Content-Disposition", pk_buf_str(&disposition));
	answer_field(q->http, "X-Content-Type-Options", "nosniff");
	answer_field(q->http, "Content-Security-Policy", "sandbox");
	answer_field(q->http, "Cache-Control", "no-store");
	pk_buf_release(&disposition);
	pipe_download(pipe, q->http, bytes);
}

static void on_file(void *arg, const struct control_outcome *outcome)
{
	int64_t bytes = value_int(outcome->answer, "value.size");

	if (audit_reading(arg, "download", outcome)) {
		if (outcome->pipe != NULL && bytes >= 0)
			send_as_attachment(arg, outcome->pipe, bytes);
		else
			request_refuse(arg, 502, "The probe has answered without the file.");
	}
	free(arg);
}

void nodes_get_file(void *owner, const struct request *q)
{
	if (net_http_query(q->http, "path") == NULL)
		request_refuse(q, 400, "path is missing: name the file, as in ?path=/etc/hosts.");
	else
		start_reading(owner, q, CONTROL_READ_FILE, on_file);
}
