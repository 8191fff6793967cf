/* The volumes of a Compose project through a series of edits. Each release becomes the cluster of the next. */
#include "tests/lib/test.h"

#include "framework/project_volumes.h"
#include "tests/cli/memory_disk.h"

static json_t *result, *apps, *volumes;
static enum edition edition;

static int begin(void **state)
{
	(void)state;
	result = NULL;
	apps = json_array();
	volumes = json_array();
	edition = EDITION_2;
	return 0;
}

static int end(void **state)
{
	(void)state;
	json_decref(result);
	json_decref(apps);
	json_decref(volumes);
	return 0;
}

static void read_services(const char *services)
{
	json_auto_t *before = json_pack("{sO}", "members", apps);
	json_t *file = json_sprintf(
		"volumes: {a: , b: , all: {x-paddock: {shared: true}}}\nservices: {%s}", services);

	memory_cluster = (struct edition_input){ .edition = edition,
						 .before = before,
						 .volumes = volumes };
	json_decref(result);
	result = memory_read_release(json_pack("{so}", "/shop/compose.yaml", file));
}

/* Appends "app[set]=volume,volume" for a holder, and "app:path<volume" for each mount of a shared volume. */
static void deploy(const char *path, json_t *definition, struct pk_buf *out)
{
	const char *name = path + strlen("/shop/");
	bool is_job = value_at(definition, "run") != NULL, is_first = true;

	if (!is_job)
		json_array_append(apps, definition);
	DOC_EACH (v, value_at(definition, is_job ? "run.volumes" : "container.volumes")) {
		const char *at = value_str(v.at, "containerPath");

		if (value_at(v.at, "persistent") == NULL) {
			pk_buf_printf(out, " %s:%s<%s", name, at,
				      value_str(v.at, "hostPath") + strlen(SHARED_VOLUMES_DIR));
			continue;
		}
		if (is_first)
			pk_buf_printf(out, " %s[%s]", name, volume_set_of(definition));
		pk_buf_printf(out, "%c%s%s", is_first ? '=' : ',', at,
			      value_str(v.at, "mountPath"));
		is_first = false;
		json_array_append_new(volumes,
				      json_pack("{ss ss sO si ss}", "owner", path, "path", at,
						"size", value_at(v.at, "persistent.size"), "slot",
						0, "host", "north"));
	}
}

/* It also checks that the same file changes nothing afterwards. */
static void apply(const char *services, const char *expected)
{
	struct pk_buf text = PK_BUF_INIT;
	const char *path;
	json_t *member;

	read_services(services);
	if (value_count(result, "problems") > 0)
		fail_msg("%s", json_dumps(value_at(result, "problems"), 0));
	json_auto_t *members = json_incref(value_at(result, "members"));

	json_array_clear(apps);
	json_array_clear(volumes);
	json_object_foreach (members, path, member)
		deploy(path, value_at(member, "definition"), &text);
	assert_string_equal(pk_buf_str(&text) + 1, expected);
	pk_buf_release(&text);
	read_services(services);
	assert_true(json_equal(members, value_at(result, "members")));
}

static void refuse(const char *services, const char *part)
{
	read_services(services);
	const char *problem = json_object_iter_key(json_object_iter(value_at(result, "problems")));

	assert_true(problem != NULL && strstr(problem, part) != NULL);
}

static void undelete(void)
{
	DOC_EACH (app, apps) {
		json_object_set_new(app.at, "labels",
				    json_pack("{ss}", "PADDOCK_VOLUMES_KEPT", "true"));
		json_object_del(app.at, "container");
	}
}

#define WITH(name, mounts) name ": {image: i, volumes: [" mounts "]}, "

static void a_service_adds_drops_and_exchanges_volumes(void **state)
{
	(void)state;
	apply(WITH("db", "a:/x"), "db[db]=a/x");
	apply(WITH("db", "b:/x"), "db[db]=b/x,a");
	apply(WITH("db", "a:/x, b:/y"), "db[db]=a/x,b/y");
	apply(WITH("db", "b:/x, a:/y"), "db[db]=b/x,a/y");
}

static void a_renamed_service_keeps_all_kinds_of_volumes(void **state)
{
	(void)state;
	apply(WITH("db", "a:/x, ./d:/y, /z"), "db[db]=a/x,y/y,unnamed-z/z");
	apply(WITH("pg", "a:/x, ./d:/w, /z"), "pg[db]=a/x,y/w,unnamed-z/z");
	apply(WITH("pg", "a:/x") WITH("db", "b:/x"), "pg[db]=a/x,y,unnamed-z db[db-2]=b/x");
}

static void a_volume_passes_to_a_provider_and_stays_there(void **state)
{
	(void)state;
	apply(WITH("web", "a:/x, /z"), "web[web]=a/x,unnamed-z/z");
	apply(WITH("web", "a:/x, /z") WITH("w", "a:/y, /z"),
	      "volumes-web[web]=a,unnamed-z,unnamed-w-z web:/x<a web:/z<unnamed-z w:/y<a "
	      "w:/z<unnamed-w-z");
	undelete();
	apply(WITH("w", "a:/y, /z") WITH("web", "a:/x, /z"),
	      "volumes-web[volumes-web]=a,unnamed-z,unnamed-w-z w:/y<a w:/z<unnamed-w-z web:/x<a "
	      "web:/z<unnamed-z");
	apply(WITH("w", "a:/y"), "volumes-web[volumes-web]=a,unnamed-z,unnamed-w-z w:/y<a");
}

static void directories_are_shared_by_their_source(void **state)
{
	(void)state;
	apply(WITH("p", "./one:/a") WITH("q", "./two:/a"), "p[p]=a/a q[q]=a/a");
	apply(WITH("p", "./one:/a") WITH("q", "./two:/a") WITH("r", "a:/a"),
	      "p[p]=a/a q[q]=a/a r[r]=a/a");
	apply(WITH("q", "./two:/a") WITH("s", "./two:/b:ro"), "volumes-q[q]=a q:/a<a s:/b<a");
}

static void jobs_and_replicas_get_a_provider(void **state)
{
	(void)state;
	apply("j: {image: i, volumes: [a:/x], deploy: {mode: replicated-job}}",
	      "volumes-a[volumes-a]=a j:/x<a");
	assert_true(value_lists(value_at(result, "members./shop/j.needs"), "/shop/volumes-a"));
	apply("w: {image: i, volumes: [all:/x, /z], scale: 2}",
	      "volumes-all[volumes-all]=all w:/x<all");
	refuse("w: {image: i, volumes: [/z], deploy: {mode: global}}",
	       "cannot keep the data at /z");
}

static void older_sets_are_joined_only_on_one_machine(void **state)
{
	const char *joined = WITH("p", "a:/x") WITH("q", "b:/x, a:/y");

	(void)state;
	edition = EDITION_1;
	apply(WITH("p", "a:/x") WITH("q", "b:/x"), "p[p]=a/x q[q]=b/x");
	refuse(joined, "add --upgrade");
	refuse(WITH("renamed", "a:/x"), "would start empty");
	edition = EDITION_2;
	json_object_set_new(doc_last(volumes), "host", json_string("south"));
	refuse(joined, "paddock volume move /shop/q --to north");
	json_object_set_new(doc_last(volumes), "slot", json_integer(1));
	refuse(joined, "each instance of /shop/q has data of its own");
	json_object_update_new(doc_last(volumes), json_pack("{si ss}", "slot", 0, "host", "north"));
	apply(joined, "volumes-p[p]=a volumes-q[q]=b p:/x<a q:/x<b q:/y<a");
	assert_true(value_is(result, "members./shop/volumes-q.definition.labels." VOLUME_LINK_LABEL,
			     "p"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_service_adds_drops_and_exchanges_volumes),
		TEST(a_renamed_service_keeps_all_kinds_of_volumes),
		TEST(a_volume_passes_to_a_provider_and_stays_there),
		TEST(directories_are_shared_by_their_source),
		TEST(jobs_and_replicas_get_a_provider),
		TEST(older_sets_are_joined_only_on_one_machine),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
