/* The routes of controls and pipes, and the module as a part of the app. */
#include "base/mem.h"
#include "controls/containers_io.h"
#include "controls/nodes_io.h"
#include "controls/pipes_io.h"
#include "controls/probe_links_io.h"

/* The handlers check the rest: a task's controls follow its group, and a host's shell needs an admin. */
#define OPERATOR .need = NEED_PATH_OPERATOR

#define ACTION(name, sentence)                                                                     \
	{                                                                                          \
		"/api/containers/{container}/" name, "POST", REALM_READWRITE, 0, containers_act,   \
			.help = (sentence), .data = (name), OPERATOR                               \
	}

static void accept_probe(void *owner, const struct request *q)
{
	probe_links_accept(((struct controls *)owner)->links, q);
}

static void connect_user(void *owner, const struct request *q)
{
	pipes_serve_user(((struct controls *)owner)->pipes, q);
}

static void connect_probe(void *owner, const struct request *q)
{
	pipes_serve_probe(((struct controls *)owner)->pipes, q);
}

static void check_pipe(void *owner, const struct request *q)
{
	pipes_serve_check(((struct controls *)owner)->pipes, q);
}

static void delete_pipe(void *owner, const struct request *q)
{
	pipes_serve_delete(((struct controls *)owner)->pipes, q);
}

static const struct route routes[] = {
	{ CONTROL_PATH, "GET", REALM_READWRITE, HUB_ROUTE_PROBE, accept_probe,
	  .help = "The WebSocket over which a probe takes controls.", HUB_NEEDS_PROBE },
	{ "/api/control/{probe}/{id}/{control}", "POST", REALM_READWRITE, ROUTE_LONG_ID,
	  nodes_run_control, .help = "Runs a control of a node, and answers when it is done.",
	  OPERATOR },
	{ "/api/pipe/{pipe}", "GET", REALM_READWRITE, 0, connect_user,
	  .help = "The WebSocket of a terminal or of live output, for the user who opened it.",
	  OPERATOR },
	{ "/api/pipe/{pipe}", "DELETE", REALM_READWRITE, HUB_ROUTE_PROBE, delete_pipe,
	  .help = "Ends a pipe.", OPERATOR, .daemons = HUB_PROBE_DAEMONS },
	{ "/api/pipe/{pipe}/check", "GET", REALM_READWRITE, 0, check_pipe,
	  .help = "204 while the pipe exists, and 404 afterwards.", OPERATOR },
	{ "/api/pipe/{pipe}/probe", "GET", REALM_READWRITE, HUB_ROUTE_PROBE, connect_probe,
	  .help = "The WebSocket of a probe's end of a pipe.", HUB_NEEDS_PROBE },
	ACTION("stop", "Stops a container, which is named by its id, short id or name."),
	ACTION("start", "Starts a container that has stopped."),
	ACTION("restart", "Stops a container and starts it again."),
	ACTION("pause", "Freezes the processes of a container."),
	ACTION("unpause", "Lets the processes of a paused container go on."),
	ACTION("remove", "Removes a container that has stopped."),
	{ "/api/containers/{container}/exec", "POST", REALM_READWRITE, 0, containers_exec,
	  .help = "Runs a command in a container, or opens a terminal if there is no body.",
	  OPERATOR },
	{ "/api/batch", "POST", REALM_READWRITE, 0, containers_batch,
	  .help = "Acts on many containers, with one result for each.", OPERATOR },
	{ "/api/nodes/{id}/controls", "GET", REALM_READONLY, ROUTE_LONG_ID, nodes_get_controls,
	  .help = "The controls that the caller may use on a node now, with what follows from "
		  "each.",
	  .need = NEED_VIEWER },
	{ "/api/nodes/{id}/definition", "GET", REALM_READWRITE, ROUTE_LONG_ID, nodes_get_definition,
	  .help = "The definition of a container or pod, with its secrets masked.", OPERATOR },
	{ "/api/nodes/{id}/files", "GET", REALM_READWRITE, ROUTE_LONG_ID, nodes_list_files,
	  .help = "The entries of a directory in a container.", OPERATOR },
	{ "/api/nodes/{id}/file", "GET", REALM_READWRITE, ROUTE_LONG_ID, nodes_get_file,
	  .help = "Downloads a file of a container.", OPERATOR },
};

/* ---- OpenAPI --------------------------------------------------------------------------------- */

#define TEXT            "{\"type\":\"string\"}"
#define NUMBER          "{\"type\":\"integer\"}"
#define FLAG            "{\"type\":\"boolean\"}"
#define OBJECT(members) "{\"type\":\"object\",\"properties\":{" members "}}"
#define LIST(item)      "{\"type\":\"array\",\"items\":" item "}"
#define PIPE            "\"pipe\":" TEXT ",\"raw_tty\":" FLAG ",\"resize_tty_control\":" TEXT

static const struct shape {
	route_f *handle;
	unsigned status;
	const char *meaning;
	const char *body, *answer; /* schemas, or NULL */
} shapes[] = {
	{ accept_probe, 101, "A WebSocket of calls and answers.", NULL, NULL },
	{ connect_user, 101, "A WebSocket of raw bytes.", NULL, NULL },
	{ connect_probe, 101, "A WebSocket of raw bytes.", NULL, NULL },
	{ check_pipe, 204, "The pipe exists.", NULL, NULL },
	{ delete_pipe, 200, "The pipe has ended.", NULL, NULL },
	{ nodes_get_file, 200, "The file's bytes.", NULL, NULL },
	{ nodes_run_control, 200, "The control is done.",
	  ("{\"type\":\"object\",\"additionalProperties\":" TEXT "}"),
	  (OBJECT("\"removedNode\":" TEXT "," PIPE)) },
	{ containers_act, 200, "The container's state afterwards.", NULL,
	  (OBJECT("\"id\":" TEXT ",\"state\":" TEXT)) },
	{ containers_exec, 200, "The command's result, or the pipe of the terminal.",
	  (OBJECT("\"cmd\":" LIST(TEXT))),
	  (OBJECT("\"exit_code\":" NUMBER ",\"stdout\":" TEXT ",\"stderr\":" TEXT
		  ",\"truncated\":" FLAG "," PIPE)) },
	{ containers_batch, 200, "One result for each container, in the order given.",
	  (OBJECT("\"action\":" TEXT ",\"nodes\":" LIST(TEXT))),
	  (OBJECT("\"results\":" LIST(OBJECT("\"id\":" TEXT ",\"status\":" NUMBER ",\"state\":" TEXT
					     ",\"error\":" TEXT)))) },
	{ nodes_get_controls, 200, "The controls.", NULL,
	  (OBJECT("\"probe\":" TEXT ",\"definition\":" FLAG ",\"files\":" FLAG ",\"note\":" TEXT
		  ",\"controls\":" LIST(OBJECT("\"id\":" TEXT ",\"probeId\":" TEXT
					       ",\"human\":" TEXT ",\"consequence\":" TEXT)))) },
	{ nodes_get_definition, 200, "The definition.", NULL, (OBJECT("\"definition\":{}")) },
	{ nodes_list_files, 200, "The entries, sorted by name.", NULL,
	  (OBJECT("\"path\":" TEXT ",\"truncated\":" FLAG ",\"entries\":" LIST(
		  OBJECT("\"name\":" TEXT ",\"type\":" TEXT ",\"size\":" NUMBER ",\"mode\":" TEXT
			 ",\"modified\":" TEXT ",\"target\":" TEXT)))) },
};

static json_t *schema_of(const char *text)
{
	return text != NULL ? json_loads(text, 0, NULL) : NULL;
}

static void describe(json_t *doc, json_t *operation, const struct route *route)
{
	const struct shape *s = shapes;

	pk_ignore(doc, "the schemas stand in their operations");
	while (s->handle != route->handle && s + 1 < shapes + PK_COUNT(shapes))
		s++;
	PK_ASSERT(s->handle == route->handle);
	if (s->handle == nodes_list_files || s->handle == nodes_get_file)
		openapi_query(operation, "path", "string");
	if (s->body != NULL)
		openapi_body(operation, NULL, s->handle == containers_batch, schema_of(s->body));
	openapi_response(operation, s->status, s->meaning, schema_of(s->answer));
	openapi_response(operation, 0, "A refusal.", schema_of(OBJECT("\"error\":" TEXT)));
}

/* ---- life ------------------------------------------------------------------------------------ */

static int open_part(struct hub *h, void **owner, struct pk_err *err)
{
	struct controls *c = pk_alloc(sizeof(*c));

	pk_ignore(err, "nothing can fail");
	c->hub = h;
	c->links = probe_links_new(c);
	c->pipes = pipes_new(c);
	*owner = c;
	return 0;
}

static void close_part(void *owner)
{
	struct controls *c = owner;

	probe_links_free(c->links);
	pipes_free(c->pipes);
	free(c);
}

static void on_tick(void *owner)
{
	struct controls *c = owner;

	probe_links_sweep(c->links);
	pipes_sweep(c->pipes);
}

const struct hub_part controls_part = {
	.name = "controls",
	.routes = routes,
	.route_count = PK_COUNT(routes),
	.describe = describe,
	.open = open_part,
	.close = close_part,
	.on_tick = on_tick,
	.write_controls = nodes_write_controls,
};
