#include "tests/lib/test.h"

#include <linux/sched.h>
#include <math.h>

#include "tests/agent/container/fixture.h"

#define DOCKER(rest)    "{'type':'DOCKER','docker':{'image':'a'" rest "}}"
#define PARAMETER(k, v) DOCKER(",'parameters':[{'key':'" k "','value':'" v "'}]")
#define DOCKER_VOLUME(name)                                                                        \
	"{'type':'DOCKER','docker':{'image':'a'},'volumes':[{'mode':'RW','container_path':'/d',"   \
	"'source':{'docker_volume':{'driver':'nfs','name':'" name "'}}}]}"
#define MESOS(rest)      "{'type':'MESOS'," rest "}"
#define IMAGE            "'mesos':{'image':{'type':'DOCKER','docker':{'name':'a'}}}"
#define VOLUME(to, rest) MESOS("'volumes':[{'mode':'RW','container_path':'" to "'," rest "}]")

static struct pk_arena arena;
static struct pk_err err;
static struct container_options options;
static struct setup setup;
static struct container_spec spec;

static int set_up(void **state)
{
	(void)state;
	pk_opt_defaults(option_rows, PK_COUNT(option_rows), &options);
	setup = (struct setup){ .o = &options,
				.work_dir = "/w",
				.dir = "/w/c",
				.mesos = true,
				.namespaces = true,
				.images = true,
				.pull = ARENA_NEW(&arena, ct__pull) };
	spec = (struct container_spec){ .sandbox = "/s",
					.id = from_json(&arena, &mesos__container_id__descriptor,
							"{'value':'id'}") };
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	pk_opt_release(option_rows, PK_COUNT(option_rows), &options);
	pk_arena_release(&arena);
	return 0;
}

static Ct__Plan *plan(const char *info, const struct record *parent)
{
	spec.info = from_json(&arena, &mesos__container_info__descriptor, info);
	return plan_make(&arena, &setup, &spec, parent, setup.gpus, &err);
}

static void request(const char *name, double value)
{
	Mesos__Resource **one = pk_arena_alloc(&arena, sizeof(*one));

	*one = from_json(&arena, &mesos__resource__descriptor,
			 arena_printf(&arena, "{'name':'%s','type':'SCALAR','scalar':{'value':%g}}",
				      name, value));
	spec.resources = (struct container_resources){ .all = one, .count = 1 };
}

static void test_refusals_name_their_cause(void **state)
{
	static const char *const cases[][2] = {
		{ "{'type':'DOCKER'}", "needs the field 'docker'" },
		{ DOCKER(",'privileged':true"), "--paddock.allowPrivileged" },
		{ DOCKER(",'network':'USER'"), "needs a name" },
		{ DOCKER(",'port_mappings':[{'host_port':1,'container_port':1}]"),
		  "BRIDGE or USER" },
		{ DOCKER(",'network':'BRIDGE','port_mappings':[{'host_port':65536,'container_port':"
			 "1}]"),
		  "1 to 65535" },
		{ PARAMETER("cap-add", "SYS_ADMIN"), "--paddock.allowPrivileged" },
		{ PARAMETER("security-opt", "seccomp=unconfined"), "--paddock.allowPrivileged" },
		{ PARAMETER("ulimit", "nofile=9:1"), "no higher than" },
		{ PARAMETER("dns", "a\\nb"), "one word" },
		{ PARAMETER("link", "db"), "needs the docker containerizer" },
		{ PARAMETER("restart", "always"), "restart=always: it is not supported" },
		{ PARAMETER("volume", "/a:/b:rshared"), "only from the host" },
		{ PARAMETER("mount", "type=bind,dst=/b"), "needs a source" },
		{ PARAMETER("mount", "dst=/b,colour=red"), "'colour=red' is not supported" },
		{ PARAMETER("publish", "127.0.0.1:80:80"), "on every address" },
		{ PARAMETER("sysctl", "net.core.somaxconn=1"), "a network of the container's own" },
		{ PARAMETER("sysctl", "net./../vm/x=1"), "want NAME=VALUE" },
		{ PARAMETER("cpus", "2"), "needs cgroups/cpu" },
		{ PARAMETER("health-timeout", "5"), "want a duration" },
		{ MESOS("'hostname':'a b'"), "no host name" },
		{ MESOS("'network_infos':[{'name':'../x'}]"), "no name of a network" },
		{ MESOS("'linux_info':{'effective_capabilities':{}}"), "linux/capabilities" },
		{ VOLUME("x", "'host_path':'a/../..'"), "out of the sandbox" },
		{ VOLUME("x", "'source':{'docker_volume':{'name':'v'}}"), "dvdi/driver" },
		{ VOLUME("/x", "'source':{'docker_volume':{'name':'v','driver':'d'}}"),
		  "filesystem/linux" },
		{ VOLUME("/", "'host_path':'/a'"), "cannot be mounted" },
		{ VOLUME("/x", "'host_path':'/a'"), "filesystem/linux" },
		{ VOLUME("x", "'source':{'secret':{'reference':{'name':'db'}}}"),
		  "'db' has no value" },
		{ VOLUME("x", "'source':{'sandbox_path':{'type':'PARENT','path':'p'}}"),
		  "not nested" },
	};

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		assert_null(plan(cases[i][0], NULL));
		assert_contains(err.text, cases[i][1]);
	}
}

static void test_the_command_follows_the_rules_of_its_type(void **state)
{
	static const char *const cases[][3] = {
		{ MESOS(IMAGE), "{'shell':false}", "entry: entry cmd" },
		{ MESOS(IMAGE), "{'shell':false,'arguments':['x']}", "entry: entry x" },
		{ MESOS(IMAGE), "{'shell':false,'value':'v','arguments':['x']}", "v: x" },
		{ MESOS(IMAGE), "{'value':'v'}", "/bin/sh: sh -c v" },
		{ DOCKER(""), "{'shell':false,'value':'v','arguments':['x']}", "entry: entry v x" },
		{ PARAMETER("entrypoint", "e"), "{'shell':false}", "e: e" },
		{ PARAMETER("entrypoint", ""), "{'shell':false,'arguments':['x']}", "x: x" },
	};
	const Ct__ImageConfig *image = from_json(&arena, &ct__image_config__descriptor,
						 "{'Entrypoint':['entry'],'Cmd':['cmd']}");

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		spec.command = from_json(&arena, &mesos__command_info__descriptor, cases[i][1]);
		const Ct__Plan *p = plan(cases[i][0], NULL);
		const Ct__Command *c = plan_resolve(&arena, p, p->command, image, &err);
		const char *line = arena_printf(&arena, "%s:", c->program);

		for (const char **word = c->argv; *word != NULL; word++)
			line = arena_printf(&arena, "%s %s", line, *word);
		assert_string_equal(line, cases[i][2]);
	}
}

static void test_a_task_of_another_user_cannot_choose_its_user(void **state)
{
	(void)state;
	spec.user = "root";
	assert_string_equal(plan(PARAMETER("user", "33"), NULL)->image_user, "33");
	spec.user = "nobody";
	assert_string_equal(plan(MESOS(IMAGE), NULL)->user, "nobody");
	assert_null(plan(PARAMETER("user", "0"), NULL));
}

static void test_nothing_leads_an_unprivileged_task_to_root(void **state)
{
	static const char *const ways[] = {
		DOCKER(",'privileged':true"),
		PARAMETER("user", "0"),
		PARAMETER("group-add", "disk"),
		PARAMETER("runtime", "other"),
		PARAMETER("device", "/dev/sda"),
		PARAMETER("cap-add", "SYS_ADMIN"),
		PARAMETER("volumes-from", "other"),
		PARAMETER("mount", "src=v,dst=/v,volume-opt=device=/,volume-opt=o=bind"),
		MESOS("'linux_info':{'effective_capabilities':{'capabilities':['SETUID']}}"),
	};

	(void)state;
	setup.docker = options.allow_privileged = true;
	setup.isolators = ISOLATE_CAPABILITIES;
	spec.user = "nobody";
	for (size_t i = 0; i < PK_COUNT(ways); i++) {
		spec.unprivileged = false;
		assert_non_null(plan(ways[i], NULL));
		spec.unprivileged = true;
		assert_null(plan(ways[i], NULL));
	}
	const Ct__Confinement *c = plan(PARAMETER("cap-add", "SETUID"), NULL)->confinement;

	assert_true(c->no_new_privileges);
	assert_int_equal(c->effective_caps | c->bounding_caps, plan_capability("NET_BIND_SERVICE"));
}

static void test_host_paths_lie_in_those_of_the_flag(void **state)
{
	static const char *const outside[] = {
		PARAMETER("volume", "/srv2:/x"),
		PARAMETER("volume", "/srv/../etc:/x"),
		PARAMETER("env-file", "/etc/shadow"),
		PARAMETER("mount", "src=v,dst=/v,volume-opt=device=/etc"),
	};

	(void)state;
	setup.docker = true;
	options.host_paths = strdup("/srv:/opt/");
	assert_string_equal(plan(PARAMETER("volume", "/opt/a:/x"), NULL)->mounts[0]->allowed,
			    "/opt/");
	for (size_t i = 0; i < PK_COUNT(outside); i++) {
		assert_null(plan(outside[i], NULL));
		assert_contains(err.text, "--paddock.hostPaths");
	}
}

static void test_no_volume_name_climbs_under_the_engine(void **state)
{
	(void)state;
	setup.docker = true;
	assert_non_null(plan(DOCKER_VOLUME("shop/db"), NULL));
	assert_null(plan(DOCKER_VOLUME("shop/../bank"), NULL));
	assert_non_null(strstr(err.text, "has the part '..'"));
}

static void test_an_env_file_names_its_wrong_line(void **state)
{
	Ct__Command command = CT__COMMAND__INIT;

	(void)state;
	assert_int_equal(plan_env_file(&arena, "# a b=c\nA=b c \r\nexport B=1", &command, &err),
			 PK_EINVAL);
	assert_contains(err.text, "line 3");
	assert_int_equal(command.n_env, 1);
	assert_string_equal(command.env[0], "A=b c ");
	assert_int_equal(plan_env_file(&arena, "B=1\rC=2\r", &command, &err), 0);
	assert_int_equal(command.n_env, 3);
	assert_string_equal(command.env[2], "C=2");
}

static bool has_variable(const Ct__Plan *p, const char *variable)
{
	for (size_t i = 0; i < p->command->n_env; i++)
		if (strcmp(p->command->env[i], variable) == 0)
			return true;
	return false;
}

static void test_an_image_gets_the_operators_variables_but_no_path_of_the_host(void **state)
{
	(void)state;
	spec.host_variable = "LIBRARY=/of/the/host";
	spec.env = (const char *const[]){ "MESOS_NATIVE_JAVA_LIBRARY=/inside", NULL };
	assert_true(has_variable(plan("{'type':'MESOS'}", NULL), spec.host_variable));
	assert_false(has_variable(plan(DOCKER(""), NULL), spec.host_variable));
	assert_false(has_variable(plan(MESOS(IMAGE), NULL), spec.host_variable));
	assert_true(has_variable(plan(MESOS(IMAGE), NULL), spec.env[0]));
}

static void test_limits_go_over_requests(void **state)
{
	(void)state;
	request("cpus", 0.5);
	assert_int_equal(plan_limits(&arena, &setup, &spec.resources)->cpu_shares, 512);
	assert_int_equal(plan_limits(&arena, &setup, &spec.resources)->cpu_quota_us, 0);
	options.cgroups_cfs = true;
	assert_int_equal(plan_limits(&arena, &setup, &spec.resources)->cpu_quota_us, 50000);
	spec.resources.cpus_limit = INFINITY;
	assert_int_equal(plan_limits(&arena, &setup, &spec.resources)->cpu_quota_us, 0);
	request("mem", 1);
	assert_int_equal(plan_limits(&arena, &setup, &spec.resources)->mem_limit_bytes, 32 << 20);
	spec.resources.mem_limit_mb = 100;
	assert_int_equal(plan_limits(&arena, &setup, &spec.resources)->mem_limit_bytes, 100 << 20);
}

static Ct__Cgroup *v2_cgroup(const char *dir)
{
	Ct__Cgroup *g = ARENA_NEW(&arena, ct__cgroup);

	g->v2 = true;
	ARENA_ADD(&arena, g, dirs, dir);
	ARENA_ADD(&arena, g, dirs, dir);
	return g;
}

static void test_revocable_cpus_lie_below_the_idle_cgroup(void **state)
{
	(void)state;
	setup.isolators = ISOLATE_CPU;
	setup.cgroup = v2_cgroup("/sys/fs/cgroup/mesos");
	setup.idle_cgroup = v2_cgroup("/sys/fs/cgroup/mesos_revocable");
	request("cpus", 1);
	spec.resources.all[0]->revocable = ARENA_NEW(&arena, mesos__resource__revocable_info);
	assert_null(plan(MESOS(IMAGE), NULL)->yield);
	options.revocable_yields = true;
	assert_string_equal(plan(MESOS(IMAGE), NULL)->cgroup->dirs[0],
			    "/sys/fs/cgroup/mesos_revocable/id");
	spec.resources.all[0]->name = "mem";
	assert_non_null(plan(MESOS(IMAGE), NULL)->yield);
	assert_string_equal(plan(MESOS(IMAGE), NULL)->cgroup->dirs[0], "/sys/fs/cgroup/mesos/id");
	spec.resources.all[0]->name = "cpus";
	setup.docker = true;
	assert_string_equal(plan(DOCKER(""), NULL)->yield->parent, "/mesos_revocable");
}

static void test_gpus_are_whole_and_free_ones(void **state)
{
	(void)state;
	assert_int_equal(
		isolators_parse(&arena, " gpu/nvidia, posix/cpu,\r\n", &setup.isolators, &err), 0);
	setup.gpus = 0x1a;
	request("gpus", 2);
	assert_int_equal(plan(DOCKER(""), NULL)->gpus, 0x0a);
	assert_string_equal(plan(DOCKER(""), NULL)->devices[1]->source, "/dev/nvidia3");
	request("gpus", 4);
	assert_null(plan(DOCKER(""), NULL));
	request("gpus", 0.5);
	assert_null(plan(DOCKER(""), NULL));
}

static void test_a_nested_container_shares_network_and_names(void **state)
{
	(void)state;
	setup.dns = from_json(&arena, &ct__dns_rules__descriptor,
			      "{'mesos':[{'network_mode':'CNI','dns':{'domain':'any'}},"
			      "{'network_mode':'CNI','network_name':'n','dns':{'domain':'own'}}]}");
	struct record parent = { .plan = plan(MESOS("'network_infos':[{'name':'n'}]"), NULL) };
	const Ct__Plan *child = plan(MESOS(IMAGE), &parent);

	assert_string_equal(parent.plan->net->dns->domain, "own");
	assert_int_equal(child->parent_namespaces, CLONE_NEWNET | CLONE_NEWUTS);
	assert_int_equal(child->own_namespaces, CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWIPC);
	assert_string_equal(child->net->etc_dir, "/w/c/id");
}

static void test_a_project_range_is_one_range_above_zero(void **state)
{
	static const char *const wrong[] = { "[0-9]",     "[9-1]",          "[7]",
					     "[1-2,5-6]", "[1-4294967295]", "a-b" };
	struct container_options o = { .project_range = arena_printf(&arena, " [5000 - 10000]") };
	const Ct__Quota *q = isolators_quota(&arena, &o, &err);

	(void)state;
	assert_int_equal(q->project_first, 5000);
	assert_int_equal(q->project_last, 10000);
	for (size_t i = 0; i < PK_COUNT(wrong); i++) {
		o.project_range = arena_printf(&arena, "%s", wrong[i]);
		assert_null(isolators_quota(&arena, &o, &err));
	}
}

static void test_the_builtin_apparmor_profile_is_for_images_without_the_engine(void **state)
{
	(void)state;
	setup.apparmor = "ours";
	setup.docker = true;
	assert_string_equal(plan(MESOS(IMAGE), NULL)->confinement->apparmor, "ours");
	assert_false(text_set(plan(DOCKER(""), NULL)->confinement->apparmor));
	assert_false(text_set(plan("{'type':'MESOS'}", NULL)->confinement->apparmor));
}

static void test_a_signal_is_named_as_in_a_dockerfile(void **state)
{
	(void)state;
	assert_int_equal(plan_signal("SIGQUIT"), SIGQUIT);
	assert_int_equal(plan_signal("winch"), SIGWINCH);
	assert_int_equal(plan_signal("2"), SIGINT);
	assert_int_equal(plan_signal("SIGRTMIN+3"), SIGRTMIN + 3);
	assert_int_equal(plan_signal("RTMAX"), SIGRTMAX);
	assert_int_equal(
		plan_signal("") + plan_signal("65") + plan_signal("-1") + plan_signal("SIGX"), 0);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_refusals_name_their_cause),
		TEST(test_the_command_follows_the_rules_of_its_type),
		TEST(test_a_task_of_another_user_cannot_choose_its_user),
		TEST(test_nothing_leads_an_unprivileged_task_to_root),
		TEST(test_host_paths_lie_in_those_of_the_flag),
		TEST(test_no_volume_name_climbs_under_the_engine),
		TEST(test_an_env_file_names_its_wrong_line),
		TEST(test_an_image_gets_the_operators_variables_but_no_path_of_the_host),
		TEST(test_limits_go_over_requests),
		TEST(test_revocable_cpus_lie_below_the_idle_cgroup),
		TEST(test_gpus_are_whole_and_free_ones),
		TEST(test_a_nested_container_shares_network_and_names),
		TEST(test_a_project_range_is_one_range_above_zero),
		TEST(test_the_builtin_apparmor_profile_is_for_images_without_the_engine),
		TEST(test_a_signal_is_named_as_in_a_dockerfile),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
