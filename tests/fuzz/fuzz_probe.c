/*
 * Everything that the map's probe reads from others: a plugin's report and its answer to a control, the messages about
 * controls, a container's description and output, arguments, and the kernel's texts.
 */
#include "base/mem.h"
#include "probe/describe.h"
#include "probe/docker_stream.h"
#include "probe/kernel_text.h"
#include "probe/plugin.h"
#include "report/control.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A plugin can offer no control under another's name, and can open no pipe. */
static void read_as_plugin(struct pk_bytes in)
{
	struct pk_err err = PK_ERR_INIT;
	struct report *r = plugin_read_report("demo", in, true, &err), *kept = report_new(),
		      *shortcut;
	json_auto_t *answer = plugin_read_answer("demo", in, &shortcut, &PK_ERR_INIT);
	struct pk_buf message = PK_BUF_INIT;

	PK_ASSERT(r != NULL || err.text[0] != '\0');
	PK_ASSERT(value_at(answer, "pipe") == NULL);
	for (const struct map_node *n = NULL; r != NULL && (n = report_next(r, n)) != NULL;)
		PK_ASSERT(map_node_prefixed(n, FACTS_CONTROLS, "demo~").count ==
			  n->lists[FACTS_CONTROLS].count);
	if (r != NULL)
		report_assign(kept, r);
	report_write_changes(kept, "demo", 1, &message);
	pk_buf_release(&message);
	report_free(shortcut);
	report_free(kept);
	report_free(r);
}

static void read_as_controls(struct pk_bytes in)
{
	const uint8_t *end = in.len > 0 ? memchr(in.data, '\n', in.len) : NULL;
	size_t first = end != NULL ? (size_t)(end - in.data) : 0;
	struct control_reader reader = { .direction = CONTROL_RESPONSE };
	struct pk_buf head = PK_BUF_INIT, body = PK_BUF_INIT;
	json_auto_t *value = NULL, *result = control_run_result(0, in, in, false);

	if (end != NULL &&
	    control_read(&reader, pk_bytes(in.data, first), &value, &PK_ERR_INIT) == 0 &&
	    control_read(&reader, pk_bytes(end, in.len - first), &value, &PK_ERR_INIT) == 1)
		control_write(CONTROL_RESPONSE, reader.sequence, value, &head, &body);
	PK_ASSERT(result != NULL);
	control_reader_release(&reader);
	pk_buf_release(&head);
	pk_buf_release(&body);
}

static void read_as_container(struct pk_bytes in)
{
	json_auto_t *given = value_parse(in, &PK_ERR_INIT);
	struct docker_stream frames = { 0 };
	struct mask m = { 0 };
	struct map_node n;
	bool is_error;

	map_node_init(&n, TOPOLOGY_CONTAINER, "x");
	describe_docker_container(&n, given, &m);
	describe_oci_container(&n, given, "x", &m);
	describe_command(&n, "cmdline", in, &m);
	json_decref(describe_definition(given, &m));
	map_node_release(&n);
	mask_release(&m);
	while (in.len > 0)
		docker_stream_next(&frames, &in, &is_error);
}

static void read_as_kernel_text(const char *text)
{
	char name[DEVICE_NAME_BYTES], uid[POD_UID_TEXT_BYTES];
	struct pk_bytes path = cgroup_path_of(text, "");
	struct pk_buf addresses = PK_BUF_INIT;
	struct cgroup_mount mount;
	struct process_stat stat;
	struct traffic traffic = cgroup_traffic_parse(text);

	process_stat_parse(text, &stat);
	interface_line_parse(text, name, &traffic);
	disk_line_parse(text, name, &traffic);
	cgroup_mount_parse(text, &mount);
	local_addresses_parse(text, &addresses);
	cgroup_pod_uid(path, uid);
	PK_ASSERT(cgroup_last_container_id(&path).len % CONTAINER_ID_BYTES == 0);
	pk_buf_release(&addresses);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pk_buf text = PK_BUF_INIT;

	read_as_plugin(pk_bytes(data, size));
	read_as_controls(pk_bytes(data, size));
	read_as_container(pk_bytes(data, size));
	pk_buf_add(&text, data, size);
	read_as_kernel_text(pk_buf_str(&text));
	pk_buf_release(&text);
	return 0;
}
