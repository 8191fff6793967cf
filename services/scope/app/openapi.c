#include "app/openapi.h"

#include "api/value.h"
#include "view/query.h"

static json_t *typed(const char *type)
{
	return json_pack("{ss}", "type", type);
}

static json_t *list_of(json_t *items)
{
	return json_pack("{ssso}", "type", "array", "items", items);
}

/* Returns the schema of an object. `members` is "NAME TYPE ...", where a type is one of JSON's or the name
 * of a schema, and a list if it ends with a star. */
static json_t *object_of(const char *members)
{
	json_t *properties = json_object();
	char name[32], type[32];

	for (int used = 0; sscanf(members, "%31s %31s%n", name, type, &used) == 2;
	     members += used) {
		char *star = strchr(type, '*');

		if (star != NULL)
			*star = '\0';
		json_t *schema = type[0] >= 'a' ? typed(type) : openapi_reference(type);

		json_object_set_new(properties, name, star != NULL ? list_of(schema) : schema);
	}
	return json_pack("{ssso}", "type", "object", "properties", properties);
}

static void add_schemas(json_t *doc)
{
	static const char *const schemas[][2] = {
		{ "Error", "error string" },
		{ "Metadata",
		  "id string label string value string priority number dataType string" },
		{ "Metric",
		  "id string label string format string value number min number max number" },
		{ "Parent", "id string label string topologyId string" },
		{ "Summary",
		  ("id string label string labelMinor string rank string shape string stack "
		   "boolean pseudo boolean metadata Metadata* metrics Metric* parents Parent* "
		   "tables object* adjacency string*") },
		{ "Connection",
		  "id string nodeId string label string labelMinor string metadata Metadata*" },
		{ "Connections", "id string label string columns object* connections Connection*" },
		{ "Children", "label string topologyId string columns object* nodes Summary*" },
		{ "View", "name string url string rank integer stats object sub_topologies View*" },
		{ "MapNode",
		  ("id string label string minor string kind string state string status string "
		   "host string image string service string namespace string pseudo boolean "
		   "silent_since string members integer failed integer cpu number memory number "
		   "memory_max number net number") },
		{ "MapLink",
		  ("from string to string port integer protocol string count integer bytes_sent "
		   "integer bytes_received integer rtt_us integer retransmits integer failed "
		   "integer failure string via string service string silent_since string") },
	};

	for (size_t i = 0; i < PK_COUNT(schemas); i++)
		openapi_schema(doc, schemas[i][0], object_of(schemas[i][1]));
}

static void add_parameters(json_t *operation, const char *path)
{
	static const char *const texts[] = { "system",    "stopped", "pseudo",   "unconnected",
					     "namespace", "q",       "timestamp" };
	json_t *parameter;
	size_t at;

	if (strchr(path, '{') == NULL && strcmp(path, "/api/report") != 0)
		openapi_query(operation, "view", "string");
	for (size_t i = 0; i < PK_COUNT(texts); i++)
		openapi_query(operation, texts[i], "string");
	openapi_query(operation, "hideCommandLineArguments", "boolean");
	openapi_query(operation, "hideEnvironmentVariables", "boolean");
	if (strstr(path, "/map") != NULL)
		openapi_query(operation, "compact", "boolean");
	if (strstr(path, "/ws") != NULL)
		openapi_query(operation, "t", "string");
	json_array_foreach (value_at(operation, "parameters"), at, parameter) {
		json_t *names = value_is(parameter, "name", "view")
					? value_ensure(value_at(parameter, "schema"), "enum",
						       json_array())
					: NULL;

		for (size_t i = 0; names != NULL && i < VIEW_KINDS; i++)
			json_array_append_new(names, json_string(view_kinds[i].name));
	}
}

static json_t *nodes_schema(void)
{
	return json_pack("{sss{s{ssso}}}", "type", "object", "properties", "nodes", "type",
			 "object", "additionalProperties", openapi_reference("Summary"));
}

static json_t *answer_schema(const char *path)
{
	if (strstr(path, "{id}") != NULL)
		return json_pack(
			"{sss{s{s[oo]}}}", "type", "object", "properties", "node", "allOf",
			openapi_reference("Summary"),
			object_of("controls object* children Children* connections Connections*"));
	if (strstr(path, "{view}") != NULL)
		return nodes_schema();
	if (strcmp(path, "/api/topology") == 0)
		return json_pack("{s[oo]}", "oneOf", list_of(openapi_reference("View")),
				 nodes_schema());
	if (strcmp(path, "/api/map") == 0)
		return object_of(
			"view string time string total integer counts object probes object "
			"nodes MapNode* links MapLink*");
	return typed("object");
}

void app_describe_view_route(json_t *doc, json_t *operation, const struct route *route)
{
	add_schemas(doc);
	add_parameters(operation, route->path);
	if (strstr(route->path, "/ws") != NULL)
		openapi_response(operation, 101, "The WebSocket is open.", NULL);
	else
		openapi_response(operation, 200, route->help, answer_schema(route->path));
	openapi_response(operation, 400, "A parameter is wrong.", openapi_reference("Error"));
	openapi_response(operation, 404, "The view, the node or the moment is not known.",
			 openapi_reference("Error"));
}

void app_describe_report_route(json_t *doc, json_t *operation, const struct route *route)
{
	add_schemas(doc);
	openapi_body(operation, route->help, true, typed("object"));
	openapi_response(operation, 200, "The report is part of the map.", NULL);
	openapi_response(operation, 400, "The report is damaged, or of another type.",
			 openapi_reference("Error"));
	openapi_response(operation, 413, "The report is too large.", openapi_reference("Error"));
	openapi_response(operation, 503, "Too many reports are waiting.",
			 openapi_reference("Error"));
}
