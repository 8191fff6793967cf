#include "agent/deleted_volumes_io.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/volumes/table_io.h"
#include "api/value.h"
#include "base/file.h"
#include "container/sys.h"
#include "container/volumes.h"
#include "mesosproto/group_path.h"
#include "mesosproto/json.h"

#define DELETED_FORMAT 1
#define REVIEW_MS      2000

struct deleted_volumes {
	struct agent_server *server;
	char *dir; /* of the records */
	double headroom;
	json_t *kept; /* records, the oldest first; in memory they also get `bytes` and `device` */
	json_t *doomed; /* records whose data is to be erased */
	int64_t last_key;
	struct net_timer *review;
	struct {                /* the one piece of work on the pool */
		json_t *record; /* NULL: none */
		char *path;
		int64_t bytes;
	} job;
};

static void review(void *owner);

static char *record_file(const struct deleted_volumes *d, const json_t *record, const char *suffix)
{
	return pk_asprintf("%s/%s.%s", d->dir, value_str(record, "key"), suffix);
}

static int record_store(const struct deleted_volumes *d, const json_t *record, struct pk_err *err)
{
	char *file = record_file(d, record, "json");
	struct pk_buf text = PK_BUF_INIT;

	value_format(record, &text);
	int rc = pk_file_replace(file, pk_buf_bytes(&text), 0600, true, err);

	pk_buf_release(&text);
	free(file);
	return rc;
}

static void record_unlink(const struct deleted_volumes *d, const json_t *record, const char *suffix)
{
	char *file = record_file(d, record, suffix);

	pk_ignore(unlink(file), "the next start removes a record without data");
	free(file);
}

/* Adds the record to the list, if its data exists. */
static bool record_list(json_t *list, json_t *record)
{
	struct stat st;

	if (lstat(value_str(record, "data"), &st) != 0)
		return false;
	json_object_set_new(record, "device", json_integer((json_int_t)st.st_dev));
	json_array_append(list, record);
	return true;
}

/* Renames a directory, and makes its new name durable. */
static int move(const char *from, const char *to, struct pk_err *err)
{
	if (rename(from, to) != 0)
		return errno == EXDEV || errno == EBUSY || errno == EDQUOT
			       ? pk_err_set(err, PK_ELIMIT,
					    "%s is on another file system, or under "
					    "another quota, than %s",
					    from, to)
			       : pk_err_sys(err, errno, "move %s to %s", from, to);
	char *above = pk_strndup(to, (size_t)(basename(to) - to));

	pk_ignore(pk_dir_sync(above, NULL), "the data is whole under either name");
	free(above);
	return 0;
}

/* ---- measuring and erasing, off the loop ---- */

static void measure_work(void *owner)
{
	struct deleted_volumes *d = owner;

	d->job.bytes = (int64_t)volume_bytes(d->job.path);
}

static void erase_work(void *owner)
{
	sys_remove(((struct deleted_volumes *)owner)->job.path);
}

static void job_begin(struct deleted_volumes *d, json_t *record, net_call_f *work, net_call_f *done)
{
	d->job.record = json_incref(record);
	d->job.path = pk_strdup(value_str(record, "data"));
	d->job.bytes = 0;
	net_work_run(d->server->loop, work, done, d);
}

static void job_end(struct deleted_volumes *d)
{
	json_decref(d->job.record);
	d->job.record = NULL;
	free(d->job.path);
	net_timer_start(d->review, 0, 0);
}

static void measure_done(void *owner)
{
	struct deleted_volumes *d = owner;

	json_object_set_new(d->job.record, "bytes", json_integer(d->job.bytes));
	job_end(d);
}

static void erase_done(void *owner)
{
	struct deleted_volumes *d = owner;

	if (sys_exists(d->job.path))
		LOG_WARN("volume.not_erased", "path=\"%s\" note=\"is something mounted there?\"",
			 d->job.path);
	else
		record_unlink(d, d->job.record, "erase");
	json_array_remove(d->doomed, 0);
	job_end(d);
}

static void erase(struct deleted_volumes *d, size_t index)
{
	json_t *record = json_array_get(d->kept, index);
	char *from = record_file(d, record, "json"), *to = record_file(d, record, "erase");

	if (move(from, to, &PK_ERR_INIT) != 0) /* the disk is too full even for that */
		record_unlink(d, record, "json");
	json_array_append(d->doomed, record);
	json_array_remove(d->kept, index);
	net_timer_start(d->review, 0, 0);
	free(from);
	free(to);
}

/* ---- choosing what to erase ---- */

static bool is_on(const json_t *record, const json_t *device)
{
	return device == NULL || json_equal(value_at(record, "device"), device);
}

/* Returns the sum of the record's team, which is its top-level group. */
static json_t *sum_of(json_t *sums, const json_t *record)
{
	struct pk_bytes team = group_path_top(value_text_or(record, "owner", "/"));
	char *name = pk_strndup((const char *)team.data, team.len);
	json_t *sum = value_ensure(sums, name, json_integer(0));

	free(name);
	return sum;
}

/* Erases the oldest volume of the team that has the most bytes on the device, or for NULL the most volumes. A
 * volume that is being undeleted comes last. */
static void erase_early(struct deleted_volumes *d, const json_t *device, const char *why)
{
	json_auto_t *sums = json_object();
	json_int_t greatest = -1;
	size_t index, chosen = 0;
	json_t *record;

	json_array_foreach (d->kept, index, record) {
		json_t *sum = sum_of(sums, record);

		if (is_on(record, device))
			json_integer_set(sum,
					 json_integer_value(sum) + 1 +
						 (device != NULL ? value_int(record, "bytes") : 0));
	}
	json_array_foreach (d->kept, index, record) {
		json_int_t use = value_flag(record, "undelete")
					 ? 0
					 : json_integer_value(sum_of(sums, record));

		if (is_on(record, device) && use > greatest) {
			greatest = use;
			chosen = index;
		}
	}
	record = json_array_get(d->kept, chosen);
	LOG_WARN("volume.erased_early", "id=\"%s\" owner=\"%s\" why=\"%s\"",
		 value_str(record, "id"), value_str(record, "owner"), why);
	erase(d, chosen);
}

/* Returns the device of a kept volume whose disk is short of blocks or inodes, or NULL. */
static const json_t *short_device(const struct deleted_volumes *d)
{
	const json_t *checked = NULL;
	struct statvfs disk;
	json_t *record;
	size_t index;

	json_array_foreach (d->kept, index, record) {
		if ((checked != NULL && is_on(record, checked)) ||
		    statvfs(value_str(record, "disk"), &disk) != 0)
			continue;
		checked = value_at(record, "device");
		if ((double)disk.f_bfree < d->headroom * (double)disk.f_blocks ||
		    (double)disk.f_ffree < d->headroom * (double)disk.f_files)
			return checked;
	}
	return NULL;
}

static int64_t expires_ms(const struct deleted_volumes *d, const json_t *record)
{
	double ms = value_real(record, "deleted_ms") + (double)d->server->o.keep_volumes_ms;

	return ms > 0 && ms < (double)INT64_MAX ? (int64_t)ms : 0;
}

/* Begins at most one job, so that the disk is measured again before the next volume is erased. */
static void review(void *owner)
{
	struct deleted_volumes *d = owner;
	json_t *record;
	size_t index;

	if (d->job.record != NULL)
		return;
	if (json_array_size(d->doomed) > 0) {
		job_begin(d, json_array_get(d->doomed, 0), erase_work, erase_done);
		return;
	}
	json_array_foreach (d->kept, index, record) {
		if (expires_ms(d, record) <= net_wall_ms() && !value_flag(record, "undelete")) {
			LOG_INFO("volume.expired", "id=\"%s\"", value_str(record, "id"));
			erase(d, index);
			return;
		}
		if (value_at(record, "bytes") == NULL) {
			job_begin(d, record, measure_work, measure_done);
			return;
		}
	}
	const json_t *device = short_device(d);

	if (device != NULL)
		erase_early(d, device, "less than --gc_disk_headroom of its disk is free");
	else if (json_array_size(d->kept) > DELETED_VOLUMES_MAX)
		erase_early(d, NULL, "the agent has too many deleted volumes");
	else if (json_array_size(d->kept) > 0)
		net_timer_start(d->review, REVIEW_MS, 0);
}

/* ---- start and end ---- */

static void load(struct deleted_volumes *d, const char *name, struct pk_arena *a)
{
	const char *suffix = strchrnul(name, '.'), *file = arena_printf(a, "%s/%s", d->dir, name);

	if (strcmp(suffix, ".json") != 0 && strcmp(suffix, ".erase") != 0)
		return;
	json_auto_t *record = json_load_file(file, 0, NULL);
	const char *key = pk_arena_text(a, pk_bytes(name, (size_t)(suffix - name)));

	if (value_int(record, "format") != DELETED_FORMAT || !value_is(record, "key", key) ||
	    !value_is(record, "data", arena_printf(a, "%s/%s", value_str(record, "disk"), key))) {
		LOG_WARN("volume.record_unreadable", "path=\"%s\" note=\"its data is left alone\"",
			 file);
		return;
	}
	d->last_key = strtoll(key, NULL, 10);
	/* Without the directory above it, the data's disk may only be unmounted. */
	if (!record_list(strcmp(suffix, ".json") == 0 ? d->kept : d->doomed, record) &&
	    sys_exists(value_str(record, "disk")))
		record_unlink(d, record, suffix + 1);
}

struct deleted_volumes *deleted_volumes_open(struct agent_server *s, double headroom)
{
	struct deleted_volumes *d = pk_alloc(sizeof(*d));
	struct pk_arena a = { 0 };

	*d = (struct deleted_volumes){ .server = s,
				       .dir = pk_asprintf("%s/volumes/deleted", s->work_dir),
				       .headroom = headroom,
				       .kept = json_array(),
				       .doomed = json_array(),
				       .review = net_timer_new(s->loop, review, d) };
	struct words names = sys_list(&a, d->dir);

	for (size_t i = 0; i < names.n_all; i++)
		load(d, names.all[i], &a);
	pk_arena_release(&a);
	net_timer_start(d->review, 0, 0);
	return d;
}

void deleted_volumes_close(struct deleted_volumes *d)
{
	if (d == NULL)
		return;
	net_timer_free(d->review);
	json_decref(d->kept);
	json_decref(d->doomed);
	free(d->dir);
	free(d);
}

/* ---- DESTROY and CREATE ---- */

/* Returns owned. `path` is DISK/volumes/roles/ROLE/ID. */
static json_t *record_new(struct deleted_volumes *d, const Mesos__Resource *volume,
			  const char *path)
{
	const struct volume *v = volume_table_find(d->server, path);
	struct pk_arena a = { 0 };
	struct pk_buf resource = PK_BUF_INIT;
	char *volumes = arena_printf(&a, "%s", path);
	int64_t now_ms = net_wall_ms();

	for (int level = 0; level < 3; level++)
		*strrchr(volumes, '/') = 0;
	d->last_key = now_ms > d->last_key ? now_ms : d->last_key + 1;
	const char *key = arena_printf(&a, "%013" PRId64, d->last_key);

	message_to_json(volume, &(struct pk_json){ .out = &resource }, NULL);
	json_t *record = json_pack("{si ss so so so* sI so so so}", "format", DELETED_FORMAT, "key",
				   key, "id", value_string(volume->disk->persistence->id), "owner",
				   value_string(v != NULL ? v->owner : "/"), "resource",
				   json_loads(pk_buf_str(&resource), 0, NULL), "deleted_ms",
				   (json_int_t)now_ms, "disk",
				   value_string(arena_printf(&a, "%s/deleted", volumes)), "data",
				   value_string(arena_printf(&a, "%s/deleted/%s", volumes, key)),
				   "home", value_string(path));

	if (v != NULL) /* the core's resource has no amount */
		json_object_set_new(value_at(record, "resource"), "scalar",
				    json_pack("{sf}", "value", (double)v->size_bytes / (1 << 20)));
	pk_buf_release(&resource);
	pk_arena_release(&a);
	return record;
}

int deleted_volumes_keep(struct deleted_volumes *d, const Mesos__Resource *volume, const char *path,
			 struct pk_err *err)
{
	json_auto_t *record = record_new(d, volume, path);
	bool is_unfinished_copy = volume_table_destroying(d->server, path);

	if (is_unfinished_copy || d->server->o.keep_volumes_ms == 0 || !sys_exists(path))
		return 0;
	if (pk_dir_make(d->dir, 0700, err) == 0 &&
	    pk_dir_make(value_str(record, "disk"), 0700, err) == 0 &&
	    record_store(d, record, err) == 0 && move(path, value_str(record, "data"), err) == 0) {
		record_list(d->kept, record);
		net_timer_start(d->review, 0, 0);
		return 0;
	}
	record_unlink(d, record, "json");
	if (err->code != PK_ENOSPC && err->code != PK_ELIMIT)
		return err->code;
	LOG_WARN("volume.erased_early", "id=\"%s\" why=\"%s\"", value_str(record, "id"), err->text);
	return 0;
}

int deleted_volumes_restore(struct deleted_volumes *d, const char *path, struct pk_err *err)
{
	for (size_t index = json_array_size(d->kept); index-- > 0;) {
		const json_t *record = json_array_get(d->kept, index);

		if (!value_flag(record, "undelete") || !value_is(record, "home", path))
			continue;
		if (move(value_str(record, "data"), path, err) != 0)
			return err->code;
		LOG_INFO("volume.undeleted", "path=\"%s\"", path);
		record_unlink(d, record, "json");
		json_array_remove(d->kept, index);
		break;
	}
	return 0;
}

/* ---- routes ---- */

static bool sees(const struct request *q, const json_t *record)
{
	return request_may(q, ACL_VIEW_TASK, NULL, value_text_or(record, "owner", "/"));
}

void deleted_volumes_route_list(void *owner, const struct request *q)
{
	static const char *const shown[] = { "key",        "id",    "owner",   "resource",
					     "deleted_ms", "bytes", "undelete" };
	const struct deleted_volumes *d = ((struct agent_server *)owner)->deleted_volumes;
	json_auto_t *answer = json_pack("{sI s[]}", "keep_ms",
					(json_int_t)d->server->o.keep_volumes_ms, "volumes");
	struct pk_buf body = PK_BUF_INIT;
	json_t *record;
	size_t index;

	json_array_foreach (d->kept, index, record) {
		if (!sees(q, record))
			continue;
		json_t *view = json_pack("{sI}", "expires_ms", (json_int_t)expires_ms(d, record));

		for (size_t k = 0; k < PK_COUNT(shown); k++)
			json_object_set(view, shown[k], value_at(record, shown[k]));
		json_array_append_new(value_at(answer, "volumes"), view);
	}
	value_format(answer, &body);
	answer_json(q->http, &body);
}

/* Returns the record that ?key= names, and sets *index. Returns NULL after a refusal. */
static json_t *find_for_change(const struct deleted_volumes *d, const struct request *q,
			       size_t *index)
{
	const char *key = net_http_query(q->http, "key");

	for (*index = 0; key != NULL && *index < json_array_size(d->kept); ++*index) {
		json_t *record = json_array_get(d->kept, *index);
		const char *path = value_text_or(record, "owner", "/");

		if (!value_is(record, "key", key) || !sees(q, record))
			continue;
		request_audit_note(q, "volume", value_str(record, "id"));
		if (caller_may(q->caller, RIGHT_SERVICE_DELETE, path))
			return record;
		request_forbid(q, "deleted_volume", path,
			       "Only an operator of the volume's group may do this.");
		return NULL;
	}
	request_refuse(q, 404, "The parameter key names no deleted volume of this agent.");
	return NULL;
}

void deleted_volumes_route_undelete(void *owner, const struct request *q)
{
	struct deleted_volumes *d = ((struct agent_server *)owner)->deleted_volumes;
	struct pk_err err = PK_ERR_INIT;
	size_t index;
	json_t *record = find_for_change(d, q, &index);
	bool marks = strcmp(q->method, "POST") == 0;

	if (record == NULL)
		return;
	if (marks && sys_exists(value_str(record, "home"))) {
		request_refuse(q, 409,
			       "The agent has a volume with this id again: delete that first.");
		return;
	}
	json_object_set_new(record, "undelete", json_boolean(marks));
	if (record_store(d, record, &err) == 0) {
		answer_text(q->http, 200, "");
		return;
	}
	json_object_del(record, "undelete");
	request_refuse(q, 500, err.text);
}

void deleted_volumes_route_purge(void *owner, const struct request *q)
{
	struct deleted_volumes *d = ((struct agent_server *)owner)->deleted_volumes;
	size_t index;

	if (find_for_change(d, q, &index) == NULL)
		return;
	erase(d, index);
	answer_text(q->http, 200, "");
}
