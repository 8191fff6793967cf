/*
 * paddock map and paddock flows: the links of the map, and why the broken ones broke.
 */
#include <stdio.h>
#include <time.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "cli/local/local_io.h"
#include "cli/moment_io.h"
#include "cli/status/map_client_io.h"
#include "cli/tasks/state.h"

#define FOLLOW_MS     1000
#define SENTENCES_MAX 10
#define CLOCK_SKIPPED 11 /* the date of a time in the API, and its "T" */

static int get_incidents(struct map_client *m, int64_t at_ms, json_t **answer)
{
	time_t then = (time_t)((at_ms != 0 ? at_ms : net_wall_ms()) / 1000);
	struct tm local = { 0 };

	localtime_r(&then, &local);
	pk_text_auto_t *target = pk_asprintf("/api/incidents?tz=%ld", local.tm_gmtoff / 60);

	return map_get(m, target, at_ms, answer);
}

/* Names come from the cluster's users, so control characters must not reach the terminal. */
static void print_plain(const char *text)
{
	for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++) {
		bool is_c1 = at[0] == 0xc2 && at[1] >= 0x80 && at[1] < 0xa0;

		putchar(*at < ' ' || *at == 0x7f || is_c1 ? ' ' : *at);
		at += is_c1;
	}
}

static void print_incident(const struct cli *cli, const json_t *incident)
{
	fputs(cli_colour(cli, CLI_BOLD), stdout);
	print_plain(value_str(incident, "headline"));
	printf("%s ", cli_colour(cli, CLI_PLAIN));
	print_plain(value_str(incident, "detail"));
	if (value_text(incident, "cause.deployment") != NULL) {
		fputs(" The deployment was ", stdout);
		print_plain(value_str(incident, "cause.deployment"));
		putchar('.');
	}
	putchar('\n');
}

static void note_probes(const json_t *map)
{
	int64_t silent = value_int(map, "probes.silent");

	if (silent > 0)
		cli_note("%d probe%s silent, so the links marked \"silent\" are old", (int)silent,
			 silent == 1 ? " is" : "s are");
}

/* A name fits a whole label, its last parts or its group: "web", "/shop/web" and "shop" all fit "shop/web". */
static bool name_fits(const char *name, const char *label)
{
	name += name[0] == '/' && label[0] != '/';
	size_t name_len = strlen(name), label_len = strlen(label);

	if (name_len > 0 && service_is_within(label, name))
		return true;
	return name_len <= label_len && strcmp(label + label_len - name_len, name) == 0 &&
	       (name_len == label_len || label[label_len - name_len - 1] == '/');
}

/* Returns whether the name fits the label at one of the two paths. NULL fits all. */
static bool concerns(const char *name, const json_t *v, const char *from, const char *to)
{
	return name == NULL || name_fits(name, value_str(v, from)) ||
	       name_fits(name, value_str(v, to));
}

/* ---- paddock map ---- */

static void keep_named(json_t *list, const char *name, const char *from, const char *to)
{
	for (size_t k = json_array_size(list); k-- > 0;)
		if (!concerns(name, json_array_get(list, k), from, to))
			json_array_remove(list, k);
}

static bool is_workload(const json_t *node)
{
	return value_is(node, "kind", "app") || value_is(node, "kind", "service") ||
	       value_is(node, "kind", "container");
}

/* Where there are apps, working links among daemons and hosts would hide theirs. Returns how many were left out. */
static size_t add_links(struct table *t, const struct cli *cli, const json_t *map,
			const json_t *links)
{
	json_auto_t *nodes = doc_index(value_at(map, "nodes"), "id");
	bool folds = !cli->set.all_links && cli->args.count == 0 &&
		     doc_find(value_at(map, "nodes"), "kind", "app") != NULL;
	size_t folded = 0;

	DOC_EACH (link, links) {
		if (folds && value_int(link.at, "failed") == 0 &&
		    !is_workload(json_object_get(nodes, value_str(link.at, "from"))) &&
		    !is_workload(json_object_get(nodes, value_str(link.at, "to"))))
			folded++;
		else
			map_add_link_row(t, link.at);
	}
	return folded;
}

static void print_map(const struct cli *cli, const json_t *map, const json_t *links,
		      const json_t *incidents)
{
	size_t count = json_array_size(incidents);
	struct table t = table_new(LINK_HEADINGS);

	if (cli->set.at != NULL)
		printf("The map at %s:\n", value_str(map, "time"));
	for (size_t i = 0; i < count && i < SENTENCES_MAX; i++)
		print_incident(cli, json_array_get(incidents, i));
	if (count > SENTENCES_MAX)
		printf("%zu more links are broken; --json lists all.\n", count - SENTENCES_MAX);
	if (count > 0)
		putchar('\n');
	size_t folded = add_links(&t, cli, map, links);
	table_print(&t, value_count(map, "nodes") == 0 && cli->set.at == NULL &&
					value_int(map, "probes.total") == 0
				? "no probe reports to the map"
				: "no links");
	if (folded > 0)
		cli_note("--all adds %zu working link%s of the platform", folded, plural(folded));
	note_probes(map);
}

int cmd_map(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	json_auto_t *map = NULL, *links = NULL, *answer = NULL;
	const char *name = r->cli->args.count > 0 ? r->cli->args.items[0] : NULL;
	struct map_client m = { .r = r };
	int64_t at_ms = 0;

	if (set->at != NULL && moment_parse("at", set->at, &at_ms, &r->err) != 0)
		return PK_EINVAL;
	int rc = map_get_links(&m, at_ms, &map, &links);

	/* The map is of a recorded moment near at_ms, and the sentences must be of the same moment. */
	if (rc == 0 && at_ms != 0 && stamp_parse(value_str(map, "time")) > 0)
		at_ms = stamp_parse(value_str(map, "time"));
	if (rc != 0 || (rc = get_incidents(&m, at_ms, &answer)) != 0)
		return rc;
	json_t *incidents = value_at(answer, "incidents");

	keep_named(links, name, "from_label", "to_label");
	keep_named(incidents, name, "from.label", "to.label");
	if (set->json) {
		json_auto_t *all = json_pack("{sO? sO? sO? sO sO?}", "time", value_at(map, "time"),
					     "view", value_at(map, "view"), "incidents", incidents,
					     "links", links, "nodes", value_at(map, "nodes"));

		doc_print(all);
	} else {
		print_map(r->cli, map, links, incidents);
	}
	return 0;
}

/* ---- paddock flows ---- */

struct follower {
	struct map_client client;
	const char *name; /* NULL: all links */
	json_t *shown;    /* the key of each link that was printed last -> the link */
	json_t *told;     /* the set of the incidents that were printed */
	bool has_headings;
};

static bool has_node(const struct follower *f, const json_t *map)
{
	DOC_EACH (node, value_at(map, "nodes")) {
		if (concerns(f->name, node.at, "label", "label"))
			return true;
	}
	return f->name == NULL;
}

static void print_links(struct follower *f, const json_t *links, const char *time)
{
	struct table t = table_new("utc " LINK_HEADINGS);
	pk_buf_auto_t text = PK_BUF_INIT;

	DOC_EACH (link, links) {
		table_cell(&t, "%.8s", strlen(time) > CLOCK_SKIPPED ? time + CLOCK_SKIPPED : "");
		map_add_link_row(&t, link.at);
	}
	table_render(&t, &text);
	const char *rows = strchr(pk_buf_str(&text), '\n');

	if (json_array_size(links) > 0) {
		fputs(f->has_headings && rows != NULL ? rows + 1 : pk_buf_str(&text), stdout);
		f->has_headings = true;
	}
}

/* Returns the owned links of the name that are new, or whose figures have changed. */
static json_t *take_news(struct follower *f, const json_t *links)
{
	json_t *news = json_array(), *now = json_object();

	DOC_EACH (link, links) {
		if (!concerns(f->name, link.at, "from_label", "to_label"))
			continue;
		pk_text_auto_t *key = pk_asprintf(
			"%s\n%s\n%d/%s", value_str(link.at, "from"), value_str(link.at, "to"),
			(int)value_int(link.at, "port"), value_str(link.at, "protocol"));

		if (!json_equal(json_object_get(f->shown, key), link.at))
			json_array_append(news, link.at);
		json_object_set(now, key, link.at);
	}
	json_decref(f->shown);
	f->shown = now;
	return news;
}

static void print_round(struct follower *f, const json_t *map, const json_t *links,
			const json_t *incidents)
{
	const struct cli *cli = f->client.r->cli;
	json_auto_t *news = take_news(f, links);
	json_t *told = json_object();

	DOC_EACH (incident, value_at(incidents, "incidents")) {
		const char *detail = value_str(incident.at, "detail");
		pk_text_auto_t *key = pk_asprintf("%s %s", value_str(incident.at, "id"), detail);

		if (!cli->set.json && concerns(f->name, incident.at, "from.label", "to.label") &&
		    json_object_get(f->told, key) == NULL)
			print_incident(cli, incident.at);
		value_set_add(told, key);
	}
	json_decref(f->told);
	f->told = told;
	if (!cli->set.json)
		print_links(f, news, value_str(map, "time"));
	for (size_t i = 0; cli->set.json && i < json_array_size(news); i++) {
		json_t *line = json_copy(json_array_get(news, i));

		json_object_set(line, "time", value_at(map, "time"));
		doc_print_line(line);
	}
}

static int follow_once(struct follower *f, bool is_first)
{
	json_auto_t *map = NULL, *links = NULL, *incidents = NULL;
	struct remote *r = f->client.r;
	int rc = map_get_links(&f->client, 0, &map, &links);

	if (rc == 0)
		rc = get_incidents(&f->client, 0, &incidents);
	if (rc != 0)
		return rc;
	if (!r->cli->set.follow && !has_node(f, map))
		return pk_err_set(
			&r->err, PK_ENOENT,
			"nothing in the view %s is called %s: paddock map shows the names, "
			"and --view chooses another view",
			value_str(map, "view"), f->name);
	print_round(f, map, links, incidents);
	if (is_first && !has_node(f, map))
		cli_note("nothing in the view %s is called %s yet; waiting", value_str(map, "view"),
			 f->name);
	else if (is_first && json_object_size(f->shown) == 0)
		cli_note("there are no links at present");
	return 0;
}

int cmd_flows(struct remote *r)
{
	struct follower f = { .client.r = r,
			      .name = r->cli->args.count > 0 ? r->cli->args.items[0] : NULL };
	int rc = follow_once(&f, true);

	while (rc == 0 && r->cli->set.follow && fflush(stdout) == 0) {
		local_pause(r->loop, FOLLOW_MS);
		rc = follow_once(&f, false);
	}
	json_decref(f.shown);
	json_decref(f.told);
	return rc;
}
