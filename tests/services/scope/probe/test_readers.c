/* The probe's readers: the kernel's texts, the files of both versions of cgroups, and Docker's frames. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "probe/cgroups_io.h"
#include "probe/describe.h"
#include "probe/docker_stream.h"
#include "probe/tasks_io.h"

#define ID "7eb771bce2891898e82e3cec089539564077d262dead99a387902c6089702add"

static void a_process_name_may_hold_anything(void **state)
{
	struct process_stat s;

	(void)state;
	assert_true(process_stat_parse(
		"7 (a) R (b) S 3 7 7 0 -1 4194560 0 0 0 0 11 22 99 99 20 0 4 0 555 1000 66 0", &s));
	assert_string_equal(s.comm, "a) R (b");
	assert_int_equal(s.parent, 3);
	assert_int_equal(s.cpu_ticks, 33);
	assert_int_equal(s.threads, 4);
	assert_int_equal(s.start_ticks, 555);
	assert_int_equal(s.rss_pages, 66);
	assert_false(s.has_ended || s.is_kernel_thread);
	assert_false(process_stat_parse("7 (cut", &s));
}

static void a_cgroup_names_container_and_pod_with_either_driver(void **state)
{
	static const char *const texts[] = {
		("4:cpu,cpuacct:/kubepods/besteffort/pod0a1b2c3d-1111-2222-3333-444455556666/" ID
		 "\n0::/\n"),
		("0::/kubepods.slice/"
		 "kubepods-burstable-pod0a1b2c3d_1111_2222_3333_444455556666.slice/"
		 "cri-containerd-" ID ".scope/init\n"),
	};
	char uid[POD_UID_TEXT_BYTES];

	(void)state;
	for (size_t i = 0; i < PK_COUNT(texts); i++) {
		struct pk_bytes path = cgroup_path_of(texts[i], i == 0 ? "cpuacct" : "");

		assert_true(cgroup_pod_uid(path, uid));
		assert_string_equal(uid, "0a1b2c3d-1111-2222-3333-444455556666");
		assert_true(pk_bytes_is(cgroup_last_container_id(&path), ID));
		assert_int_equal(cgroup_last_container_id(&path).len, 0);
	}
	assert_false(cgroup_pod_uid(pk_bytes_str("/docker/" ID), uid));
}

/* `files` holds names and contents in turn. Both versions must give the same figures. */
static void expect_figures(bool is_v2, const char *const *files)
{
	char folder[] = "/tmp/paddock-cgroup-XXXXXX", path[100];
	struct cgroup_figures f = { 0 };
	struct pk_buf text = PK_BUF_INIT;
	struct cgroup_dirs dirs;

	assert_non_null(mkdtemp(folder));
	for (size_t use = 0; use < CGROUP_USES; use++) {
		dirs.of[use] = folder;
		dirs.is_v2[use] = is_v2;
	}
	for (const char *const *file = files; *file != NULL; file += 2) {
		snprintf(path, sizeof(path), "%s/%s", folder, file[0]);
		assert_int_equal(pk_file_replace(path, pk_bytes_str(file[1]), 0600, false, NULL),
				 0);
	}
	cgroup_read_use(&dirs, &text, &f);
	cgroup_read_limits(&dirs, &text, &f);
	for (const char *const *file = files; *file != NULL; file += 2) {
		snprintf(path, sizeof(path), "%s/%s", folder, file[0]);
		unlink(path);
	}
	rmdir(folder);
	pk_buf_release(&text);
	assert_int_equal(f.cpu_us, 1500);
	assert_int_equal(f.cpu_limit_milli, 500);
	assert_int_equal(f.memory_bytes, 7000);
	assert_int_equal(f.memory_limit_bytes, 65536);
	assert_int_equal(f.oom_kills, 2);
	assert_int_equal(f.disk.in, 30);
	assert_int_equal(f.disk.out, 12);
	assert_true(f.is_frozen);
}

static void cgroup_v1_gives_figures(void **state)
{
	/* clang-format off */
	static const char *const files[] = {
		"cpuacct.usage", "1500000\n",
		"cpu.cfs_quota_us", "50000\n",
		"cpu.cfs_period_us", "100000\n",
		"memory.usage_in_bytes", "9000\n",
		"memory.stat", "inactive_file 1\ntotal_inactive_file 2000\n",
		"memory.limit_in_bytes", "65536\n",
		"memory.oom_control", "oom_kill_disable 0\nunder_oom 0\noom_kill 2\n",
		"blkio.throttle.io_service_bytes", "8:0 Read 10\n8:0 Write 12\n8:0 Total 22\n8:16 Read 20\nTotal 42\n",
		"freezer.state", "FROZEN\n",
		NULL,
	};
	/* clang-format on */

	(void)state;
	expect_figures(false, files);
}

static void cgroup_v2_gives_figures(void **state)
{
	/* clang-format off */
	static const char *const files[] = {
		"cpu.stat", "usage_usec 1500\nuser_usec 1000\n",
		"cpu.max", "50000 100000\n",
		"memory.current", "9000\n",
		"memory.stat", "anon 1\ninactive_file 2000\n",
		"memory.max", "65536\n",
		"memory.events", "oom 3\noom_kill 2\noom_group_kill 0\n",
		"io.stat", "8:0 rbytes=10 wbytes=12 rios=1 wios=1 dbytes=5\n8:16 rbytes=20 wbytes=0\n",
		"cgroup.freeze", "1\n",
		NULL,
	};
	/* clang-format on */

	(void)state;
	expect_figures(true, files);
}

static void frames_may_be_cut_anywhere(void **state)
{
	static const char frames[] = "\1\0\0\0\0\0\0\3out\2\0\0\0\0\0\0\0\2\0\0\0\0\0\0\5error";

	(void)state;
	for (size_t cut = 0; cut < sizeof(frames); cut++) {
		struct pk_bytes halves[] = { pk_bytes(frames, cut),
					     pk_bytes(frames + cut, sizeof(frames) - 1 - cut) };
		struct pk_buf out[2] = { 0 };
		struct docker_stream s = { 0 };
		bool is_error = false;

		for (size_t i = 0; i < 2; i++) {
			while (halves[i].len > 0) {
				struct pk_bytes piece = docker_stream_next(&s, &halves[i],
									   &is_error);

				pk_buf_add_bytes(&out[is_error], piece);
			}
		}
		assert_string_equal(pk_buf_str(&out[0]), "out");
		assert_string_equal(pk_buf_str(&out[1]), "error");
		pk_buf_release(&out[0]);
		pk_buf_release(&out[1]);
	}
}

static void an_image_has_a_name_and_a_tag(void **state)
{
	static const char *const cases[][3] = {
		{ "redis", "redis", "latest" },
		{ "registry:5000/shop/web", "registry:5000/shop/web", "latest" },
		{ "registry:5000/shop/web:1.2@sha256:00", "registry:5000/shop/web", "1.2" },
		{ "web@sha256:00", "web", "" },
		{ ("sha256:" ID), "7eb771bce289", "" },
	};
	struct map_node n;

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		map_node_init(&n, TOPOLOGY_CONTAINER, "x");
		describe_image(&n, cases[i][0]);
		const char *tag = map_node_get(&n, "docker_image_tag");

		assert_string_equal(map_node_get(&n, "docker_image_name"), cases[i][1]);
		assert_string_equal(tag != NULL ? tag : "", cases[i][2]);
		map_node_release(&n);
	}
}

static void a_label_makes_a_task_only_with_the_agents_name(void **state)
{
	static const char *const names[] = { "/mesos-c1", "/shop", "/c1", "/mesos-c2", "/mesos-" };

	(void)state;
	for (size_t i = 0; i < PK_COUNT(names); i++) {
		json_auto_t *inspected = json_pack("{ss s{s{ss}}}", "Name", names[i], "Config",
						   "Labels", "paddock.container", "/absent/c1");
		struct probe_container c = { 0 };
		struct map_node n;

		map_node_init(&n, TOPOLOGY_CONTAINER, ID ";<container>");
		tasks_describe_docker(&c, inspected, &n);
		assert_int_equal(c.is_task, i == 0);
		assert_int_equal(map_node_get(&n, "mesos_container_id") != NULL, i == 0);
		assert_true(c.mask.hides_all);
		mask_release(&c.mask);
		map_node_release(&n);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_process_name_may_hold_anything),
		cmocka_unit_test(a_cgroup_names_container_and_pod_with_either_driver),
		cmocka_unit_test(cgroup_v1_gives_figures),
		cmocka_unit_test(cgroup_v2_gives_figures),
		cmocka_unit_test(frames_may_be_cut_anywhere),
		cmocka_unit_test(an_image_has_a_name_and_a_tag),
		cmocka_unit_test(a_label_makes_a_task_only_with_the_agents_name),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
