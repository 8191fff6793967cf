#include "system/datapoints.h"

#include "api/stamp.h"

struct figure {
	const char *name, *unit, *source;
};

static const struct figure of_machine[] = {
	{ "system.uptime", "seconds", "uptime_secs" },
	{ "cpu.cores", "count", "cpus" },
	{ "load.1min", "count", "load_1min" },
	{ "load.5min", "count", "load_5min" },
	{ "load.15min", "count", "load_15min" },
	{ "memory.total", "bytes", "mem_total_bytes" },
	{ "memory.free", "bytes", "mem_free_bytes" },
	{ "memory.buffers", "bytes", "mem_buffers_bytes" },
	{ "swap.total", "bytes", "swap_total_bytes" },
	{ "swap.free", "bytes", "swap_free_bytes" },
};

static const struct figure of_filesystem[] = {
	{ "filesystem.capacity.total", "bytes", "total_bytes" },
	{ "filesystem.capacity.used", "bytes", "used_bytes" },
	{ "filesystem.capacity.free", "bytes", "free_bytes" },
	{ "filesystem.inode.total", "count", "inodes" },
	{ "filesystem.inode.free", "count", "free_inodes" },
};

static const struct figure of_container[] = {
	{ "cpus.user_time_secs", "seconds", "cpus_user_time_secs" },
	{ "cpus.system_time_secs", "seconds", "cpus_system_time_secs" },
	{ "cpus.throttled_time_secs", "seconds", "cpus_throttled_time_secs" },
	{ "cpus.limit", "count", "cpus_limit" },
	{ "mem.total_bytes", "bytes", "mem_total_bytes" },
	{ "mem.rss_bytes", "bytes", "mem_rss_bytes" },
	{ "mem.file_bytes", "bytes", "mem_file_bytes" },
	{ "mem.anon_bytes", "bytes", "mem_anon_bytes" },
	{ "mem.limit_bytes", "bytes", "mem_limit_bytes" },
	{ "disk.used_bytes", "bytes", "disk_used_bytes" },
	{ "disk.limit_bytes", "bytes", "disk_limit_bytes" },
	{ "net.rx.bytes", "bytes", "net_rx_bytes" },
	{ "net.rx.packets", "count", "net_rx_packets" },
	{ "net.tx.bytes", "bytes", "net_tx_bytes" },
	{ "net.tx.packets", "count", "net_tx_packets" },
	{ "processes", "count", "processes" },
	{ "threads", "count", "threads" },
};

struct sheet {
	json_t *points;
	json_t *tags; /* of the next points; may be NULL */
	int64_t now_ms;
};

static void add_point(struct sheet *s, const char *name, const char *unit, json_t *value)
{
	json_array_append_new(s->points, json_pack("{ss sO ss ss sO*}", "name", name, "value",
						   value, "unit", unit, "timestamp",
						   stamp_time(s->now_ms).text, "tags", s->tags));
}

/* A figure that the agent does not have is left out. */
static void add_figures(struct sheet *s, const struct figure *figures, size_t count,
			const json_t *source)
{
	for (size_t i = 0; i < count; i++)
		if (json_is_number(value_at(source, figures[i].source)))
			add_point(s, figures[i].name, figures[i].unit,
				  value_at(source, figures[i].source));
}

static void add_cpu_use(struct sheet *s, const json_t *earlier, const json_t *later)
{
	double all = value_real(later, "cpu_ticks") - value_real(earlier, "cpu_ticks");
	double idle = value_real(later, "cpu_idle_ticks") - value_real(earlier, "cpu_idle_ticks");

	if (!(all > 0 && idle >= 0 && idle <= all))
		return;
	json_auto_t *busy_percent = json_real(100 * (1 - idle / all)),
		    *idle_percent = json_real(100 * (idle / all));
	add_point(s, "cpu.total", "percent", busy_percent);
	add_point(s, "cpu.idle", "percent", idle_percent);
}

json_t *datapoints_of_machine(const json_t *earlier, const json_t *later, json_t *dimensions,
			      int64_t now_ms)
{
	struct sheet s = { json_array(), NULL, now_ms };
	const json_t *filesystem;
	size_t i;

	add_figures(&s, of_machine, PK_COUNT(of_machine), later);
	add_cpu_use(&s, earlier, later);
	json_array_foreach (value_at(later, "filesystems"), i, filesystem) {
		s.tags = json_pack("{ss}", "path", value_str(filesystem, "path"));
		add_figures(&s, of_filesystem, PK_COUNT(of_filesystem), filesystem);
		json_decref(s.tags);
	}
	return json_pack("{so sO}", "datapoints", s.points, "dimensions", dimensions);
}

json_t *datapoints_container_ids(const json_t *answer)
{
	json_t *ids = json_array();
	const json_t *container;
	size_t i;

	json_array_foreach (value_at(answer, "get_containers.containers"), i, container)
		json_array_append_new(ids, json_string(value_str(container, "container_id.value")));
	return ids;
}

static json_t *describe_container(const json_t *container, json_t *dimensions, int64_t now_ms)
{
	json_auto_t *tags = json_pack("{ss ss* ss* ss*}", "container_id",
				      value_str(container, "container_id.value"), "executor_id",
				      value_text(container, "executor_id.value"), "executor_name",
				      value_text(container, "executor_name"), "framework_id",
				      value_text(container, "framework_id.value"));
	struct sheet s = { json_array(), tags, now_ms };
	json_t *all = json_copy(dimensions);

	add_figures(&s, of_container, PK_COUNT(of_container),
		    value_at(container, "resource_statistics"));
	json_object_update(all, tags);
	return json_pack("{so so}", "datapoints", s.points, "dimensions", all);
}

json_t *datapoints_of_container(const json_t *answer, const char *id, json_t *dimensions,
				int64_t now_ms)
{
	const json_t *container;
	size_t i;

	json_array_foreach (value_at(answer, "get_containers.containers"), i, container)
		if (value_is(container, "container_id.value", id) &&
		    value_at(container, "resource_statistics") != NULL)
			return describe_container(container, dimensions, now_ms);
	return NULL;
}
