#include "view/query.h"

#include <math.h>
#include <strings.h>

#include "api/stamp.h"
#include "base/duration.h"
#include "base/mem.h"
#include "view/search.h"

#define BIT(n)          (1u << (n))
#define DURATION_MS_MAX 1e12
#define OF_CONTAINERS   (BIT(OPTION_SYSTEM) | BIT(OPTION_STOPPED) | BIT(OPTION_PSEUDO))
#define CONTROLLERS                                                                                \
	(BIT(TOPOLOGY_DEPLOYMENT) | BIT(TOPOLOGY_DAEMON_SET) | BIT(TOPOLOGY_STATEFUL_SET) |        \
	 BIT(TOPOLOGY_CRON_JOB) | BIT(TOPOLOGY_JOB))

/* clang-format off */
const struct view_kind view_kinds[VIEW_KINDS] = {
	{ "containers", "Containers", .rank = 2, .topologies = BIT(TOPOLOGY_CONTAINER),
	  .options = OF_CONTAINERS, .has_namespaces = true },
	{ "containers-by-hostname", "by DNS name", "containers", .members = TOPOLOGY_CONTAINER,
	  .group_key = "docker_container_hostname", .group_kind = "hostname",
	  .options = OF_CONTAINERS, .has_namespaces = true },
	{ "containers-by-image", "by image", "containers", .members = TOPOLOGY_CONTAINER,
	  .group_key = "docker_image_name", .group_kind = "image",
	  .options = OF_CONTAINERS, .has_namespaces = true },
	{ "hosts", "Hosts", .rank = 4, .topologies = BIT(TOPOLOGY_HOST) },
	{ "pods", "Pods", .rank = 3, .hides_if_empty = true, .topologies = BIT(TOPOLOGY_POD),
	  .members = TOPOLOGY_CONTAINER, .options = BIT(OPTION_PSEUDO), .has_namespaces = true },
	{ "kube-controllers", "Controllers", "pods", .hides_if_empty = true, .topologies = CONTROLLERS,
	  .members = TOPOLOGY_CONTAINER, .options = BIT(OPTION_PSEUDO), .has_namespaces = true },
	{ "services", "Services", "pods", .hides_if_empty = true,
	  .topologies = BIT(TOPOLOGY_SERVICE) | BIT(TOPOLOGY_APP),
	  .members = TOPOLOGY_CONTAINER, .options = BIT(OPTION_PSEUDO), .has_namespaces = true },
	{ "processes", "Processes", .rank = 1, .hides_if_empty = true, .topologies = BIT(TOPOLOGY_PROCESS),
	  .options = BIT(OPTION_UNCONNECTED) },
	{ "processes-by-name", "by name", "processes", .hides_if_empty = true, .members = TOPOLOGY_PROCESS,
	  .group_key = "name", .group_kind = "name", .options = BIT(OPTION_UNCONNECTED) },
	{ "tasks", "Tasks", .rank = 5, .hides_if_empty = true, .topologies = BIT(TOPOLOGY_TASK),
	  .members = TOPOLOGY_CONTAINER, .options = BIT(OPTION_PSEUDO) },
	{ "frameworks", "Frameworks", "tasks", .hides_if_empty = true, .topologies = BIT(TOPOLOGY_FRAMEWORK),
	  .members = TOPOLOGY_CONTAINER, .options = BIT(OPTION_PSEUDO) },
};

static const struct option {
	const char *id, *values[3], *labels[3];
} options[VIEW_OPTIONS] = {
	[OPTION_SYSTEM] = { "system", { "application", "system", "all" },
			    { "Application containers", "System containers", "All" } },
	[OPTION_STOPPED] = { "stopped", { "running", "stopped", "both" },
			     { "Running containers", "Stopped containers", "Both" } },
	[OPTION_PSEUDO] = { "pseudo", { "hide", "show" }, { "Hide uncontained", "Show uncontained" } },
	[OPTION_UNCONNECTED] = { "unconnected", { "hide", "show" }, { "Hide unconnected", "Show unconnected" } },
};
/* clang-format on */

const struct view_kind *view_kind_named(const char *name)
{
	for (size_t i = 0; i < VIEW_KINDS; i++) {
		if (strcmp(view_kinds[i].name, name) == 0)
			return &view_kinds[i];
	}
	return NULL;
}

char *view_unknown_text(const char *name)
{
	struct pk_buf names = PK_BUF_INIT;

	for (size_t i = 0; i < VIEW_KINDS; i++)
		pk_buf_printf(&names, "%s%s", i > 0 ? ", " : "", view_kinds[i].name);
	char *text = pk_asprintf("There is no view '%.100s'. The views are %s.", name,
				 pk_buf_str(&names));
	pk_buf_release(&names);
	return text;
}

void view_write_options(const struct view_kind *kind, struct pk_json *out)
{
	for (enum view_option o = 0; o < VIEW_OPTIONS; o++) {
		if ((kind->options & BIT(o)) == 0)
			continue;
		pk_json_object(out, NULL);
		pk_json_str(out, "id", options[o].id);
		pk_json_str(out, "defaultValue", options[o].values[0]);
		pk_json_array(out, "options");
		for (size_t v = 0; v < PK_COUNT(options[o].values) && options[o].values[v] != NULL;
		     v++) {
			pk_json_object(out, NULL);
			pk_json_str(out, "value", options[o].values[v]);
			pk_json_str(out, "label", options[o].labels[v]);
			pk_json_end(out);
		}
		pk_json_end(out);
		pk_json_end(out);
	}
}

static bool is_given(const char *text)
{
	return text != NULL && *text != '\0';
}

static int parse_option(const struct option *o, const char *text, int *value, struct pk_err *err)
{
	if (!is_given(text))
		return 0;
	for (int v = 0; v < (int)PK_COUNT(o->values) && o->values[v] != NULL; v++) {
		if (strcasecmp(o->values[v], text) == 0) {
			*value = v;
			return 0;
		}
	}
	if (o->values[2] == NULL)
		return pk_err_set(err, PK_EINVAL, "%s must be %s or %s, not '%.80s'.", o->id,
				  o->values[0], o->values[1], text);
	return pk_err_set(err, PK_EINVAL, "%s must be %s, %s or %s, not '%.80s'.", o->id,
			  o->values[0], o->values[1], o->values[2], text);
}

static int parse_switch(const char *name, const char *text, bool *is_on, struct pk_err *err)
{
	if (text == NULL)
		return 0;
	*is_on = *text == '\0' || strcasecmp(text, "true") == 0 || strcmp(text, "1") == 0;
	if (*is_on || strcasecmp(text, "false") == 0 || strcmp(text, "0") == 0)
		return 0;
	return pk_err_set(err, PK_EINVAL, "%s must be true or false, not '%.80s'.", name, text);
}

static int parse_time(const char *text, int64_t *at_ms, struct pk_err *err)
{
	if (!is_given(text))
		return 0;
	char *copy = pk_strdup(text), *space = strrchr(copy, ' ');

	if (space != NULL) /* the plus of a zone, in a query that was not encoded */
		*space = '+';
	*at_ms = stamp_parse(copy);
	free(copy);
	if (*at_ms < 0 || (*at_ms == 0 && strncmp(text, "1970-01-01T", strlen("1970-01-01T")) == 0))
		*at_ms = 1; /* a time, but before anything that can be kept */
	if (*at_ms > 0)
		return 0;
	return pk_err_set(err, PK_EINVAL,
			  "timestamp must be a time of RFC 3339, such as 2026-01-31T08:00:00Z, not "
			  "'%.80s'.",
			  text);
}

int view_query_parse(struct view_query *q, const struct view_kind *kind, view_param_f *get,
		     void *arg, struct pk_err *err)
{
	const char *namespaces = get(arg, "namespace"), *search = get(arg, "q");

	*q = (struct view_query){ .kind = kind, .is_filtered = true };
	const struct {
		const char *name;
		bool *is_on;
	} switches[] = { { "hideCommandLineArguments", &q->hides_arguments },
			 { "hideEnvironmentVariables", &q->hides_environment },
			 { "compact", &q->is_compact } };

	for (enum view_option o = 0; o < VIEW_OPTIONS; o++) {
		if (parse_option(&options[o], get(arg, options[o].id), &q->options[o], err) != 0)
			return PK_EINVAL;
	}
	for (size_t i = 0; i < PK_COUNT(switches); i++) {
		if (parse_switch(switches[i].name, get(arg, switches[i].name), switches[i].is_on,
				 err) != 0)
			return PK_EINVAL;
	}
	if (parse_time(get(arg, "timestamp"), &q->at_ms, err) != 0)
		return PK_EINVAL;
	if (is_given(namespaces))
		q->namespaces = pk_strdup(namespaces);
	if (is_given(search) && (q->search = search_parse(search, err)) == NULL)
		return PK_EINVAL;
	return 0;
}

void view_query_release(struct view_query *q)
{
	caller_unref(q->team);
	free(q->namespaces);
	search_free(q->search);
	*q = (struct view_query){ 0 };
}

bool view_parse_duration(const char *text, int64_t *ms)
{
	if (strchr(text, ' ') != NULL || !pk_duration_parse_ms(text, ms))
		return false;
	*ms = (int64_t)fmin((double)*ms, DURATION_MS_MAX);
	return *ms > 0;
}
