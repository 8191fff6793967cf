#include "cli/status/map_client_io.h"

#include <inttypes.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "cli/gateway_io.h"
#include "cli/place_io.h"

#define LABEL_BYTES_MAX 48

static int find_apps(struct map_client *m)
{
	struct remote *r = m->r;
	const struct cli_settings *set = &r->cli->set;

	m->apps = (struct peers){ .what = "app of the map", .count = 1 };
	if (set->scope != NULL)
		return peer_parse(&m->apps.all[0], set->scope, USUAL_PORT_SCOPE, set->tls,
				  &r->err) == 0
			       ? 0
			       : pk_err_wrap(&r->err, "--scope");
	int rc = gateway_find(r);

	if (rc == PK_EFOREIGN && !place_names_folder(set->dir) && set->context == NULL) {
		m->apps.all[0] = peer_local(USUAL_PORT_SCOPE);
		if (remote_ask(r, &m->apps.all[0], &(struct request){ .target = "/health" },
			       NULL) == 0)
			return 0;
		return pk_err_set(
			&r->err, PK_EFOREIGN,
			"there is no local cluster, and no map at 127.0.0.1:%d: start both with "
			"paddock up, log in with paddock login URL, or name an app with --scope",
			USUAL_PORT_SCOPE);
	}
	m->apps.count = rc == 0 ? r->gateways.count : 0;
	for (size_t i = 0; i < m->apps.count; i++)
		m->apps.all[i] = peer_below(&r->gateways.all[i], "/scope", "");
	return rc;
}

int map_get(struct map_client *m, const char *target, int64_t at_ms, json_t **answer)
{
	int rc = m->apps.count > 0 ? 0 : find_apps(m);
	pk_text_auto_t *whole = pk_asprintf("%s%s%s", target, at_ms != 0 ? "&timestamp=" : "",
					    at_ms != 0 ? stamp_time(at_ms).text : "");

	if (rc == 0)
		rc = remote_ask_any(m->r, &m->apps, &(struct request){ .target = whole }, answer);
	if (rc == 0 && !json_is_object(*answer))
		rc = pk_err_set(&m->r->err, PK_EPROTO, "%s:%u is not the app of the map",
				m->apps.current.host, m->apps.current.port);
	return rc;
}

/* A program is called by its name, without its folder. */
static const char *label_of(const json_t *node)
{
	const char *label = value_str(node, "label"), *slash = strrchr(label, '/');

	return value_is(node, "kind", "process") && label[0] == '/' && slash[1] != '\0' ? slash + 1
											: label;
}

static int link_compare(const void *left, const void *right)
{
	static const char *const names[] = { "from_label", "to_label", "from", "to", "protocol" };
	const json_t *a = *(json_t *const *)left, *b = *(json_t *const *)right;
	int order = (value_int(b, "failed") > 0) - (value_int(a, "failed") > 0);

	for (size_t i = 0; order == 0 && i < PK_COUNT(names); i++)
		order = strcmp(value_str(a, names[i]), value_str(b, names[i]));
	return order != 0 ? order : (int)(value_int(a, "port") - value_int(b, "port"));
}

/* Takes over what the link's end says of the link: its label, and whether its data is old. */
static void name_end(json_t *link, const json_t *nodes, const char *end, const char *label)
{
	const json_t *node = json_object_get(nodes, value_str(link, end));

	json_object_set_new(link, label,
			    json_string(node != NULL ? label_of(node) : value_str(link, end)));
	if (strcmp(end, "from") == 0 && value_text(node, "silent_since") != NULL)
		json_object_set(link, "silent_since", value_at(node, "silent_since"));
}

static json_t *sorted_links(const json_t *map)
{
	size_t count = value_count(map, "links");
	json_t **all = pk_alloc((count + 1) * sizeof(json_t *)), *links = json_array();
	json_auto_t *nodes = doc_index(value_at(map, "nodes"), "id");

	for (size_t i = 0; i < count; i++) {
		all[i] = json_array_get(value_at(map, "links"), i);
		name_end(all[i], nodes, "from", "from_label");
		name_end(all[i], nodes, "to", "to_label");
	}
	qsort(all, count, sizeof(json_t *), link_compare);
	for (size_t i = 0; i < count; i++)
		json_array_append(links, all[i]);
	free(all);
	return links;
}

int map_get_links(struct map_client *m, int64_t at_ms, json_t **map, json_t **links)
{
	static const char *const views[] = { "services", "containers", "processes", "pods",
					     "hosts" };
	pk_text_auto_t *target = pk_asprintf("/api/map?view=%s&pseudo=show&system=all&stopped=both",
					     views[m->r->cli->set.view]);
	int rc = map_get(m, target, at_ms, map);

	if (rc == 0)
		*links = sorted_links(*map);
	return rc;
}

static void add_bytes(struct table *t, int64_t bytes)
{
	if (bytes < 1000)
		table_cell(t, "%" PRId64 "B", bytes);
	else if (bytes < 1000000)
		table_cell(t, "%.1fkB", (double)bytes / 1e3);
	else
		table_cell(t, "%.1fMB", (double)bytes / 1e6);
}

void map_add_link_row(struct table *t, const json_t *link)
{
	int64_t failed = value_int(link, "failed"), rtt_us = value_int(link, "rtt_us");

	table_text(t, value_text(link, "silent_since") != NULL ? "silent"
		      : failed > 0 ? value_text_or(link, "failure", "failed")
				   : "ok");
	table_shortened(t, value_str(link, "from_label"), LABEL_BYTES_MAX);
	table_shortened(t, value_str(link, "to_label"), LABEL_BYTES_MAX);
	table_cell(t, "%" PRId64 "/%s", value_int(link, "port"), value_str(link, "protocol"));
	table_cell(t, "%" PRId64, value_int(link, "count"));
	table_cell(t, "%" PRId64, failed);
	add_bytes(t, value_int(link, "bytes_sent"));
	add_bytes(t, value_int(link, "bytes_received"));
	if (rtt_us > 0)
		table_cell(t, "%.2fms", (double)rtt_us / 1000);
	else
		table_text(t, "");
	table_text(t, value_str(link, "via"));
}
