#include "node/disks_io.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"

#define RECORDS        MACHINE_STATE_DIR "/disks.json"
#define RECORDS_FORMAT 1
#define RETRY_S        5
#define MOUNT_OPTIONS  "noatime,errors=remount-ro,prjquota"
#define DOCKER_DIR     "/var/lib/docker"

static bool is_mounted(const struct machine *m, const char *path)
{
	struct statx st;

	return statx(AT_FDCWD, machine_path(m, path).text, 0, STATX_TYPE, &st) == 0 &&
	       (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

static bool belongs_to(const char *key, const char *service)
{
	return seed_disk_service(key) != NULL && strcmp(seed_disk_service(key), service) == 0;
}

/* Returns owned, or NULL with `err` set. */
static json_t *read_records(const struct machine *m, struct pk_err *err)
{
	struct pk_buf text = PK_BUF_INIT;
	int rc = machine_read(m, RECORDS, &text, err);
	json_auto_t *doc = rc == 0 ? value_parse(pk_buf_bytes(&text), err) : NULL;

	pk_buf_release(&text);
	if (rc == PK_ENOENT)
		return json_array();
	if (value_int(doc, "format") == RECORDS_FORMAT && json_is_array(value_at(doc, "disks")))
		return json_incref(value_at(doc, "disks"));
	if (rc == 0)
		pk_err_set(err, PK_ECORRUPT, RECORDS " is damaged, or of a later format");
	return NULL;
}

/* Replaces the record of this key and value. */
static int save_record(const struct machine *m, json_t *records, const json_t *seed,
		       const char *key, const char *uuid, bool ready, struct pk_err *err)
{
	const char *name = seed_text(seed, key);
	struct pk_buf text = PK_BUF_INIT;

	for (size_t i = json_array_size(records); i-- > 0;)
		if (value_is(json_array_get(records, i), "key", key) &&
		    value_is(json_array_get(records, i), "disk", name))
			json_array_remove(records, i);
	json_array_append_new(records, json_pack("{s:s, s:s, s:s, s:b}", "key", key, "disk", name,
						 "uuid", uuid, "ready", ready));
	json_auto_t *doc = json_pack("{s:i, s:O}", "format", RECORDS_FORMAT, "disks", records);
	value_format(doc, &text);
	int rc = machine_write(m, RECORDS, pk_buf_bytes(&text), READ_ROOT, err);
	pk_buf_release(&text);
	return rc;
}

/* The record is written first, so that a power cut leaves no file system that the node would call foreign. */
static int format(struct machine *m, json_t *records, const json_t *seed, const char *key,
		  const struct disk *d, struct pk_err *err)
{
	struct pk_buf random = PK_BUF_INIT;
	int rc = machine_read(m, "/proc/sys/kernel/random/uuid", &random, err);

	random.len = pk_text_line(pk_buf_bytes(&random)).len;
	const char *uuid = pk_buf_str(&random);
	LOG_INFO("node.disk_format", "key=%s disk=%s erased=\"%s\"", key, d->path, d->content);
	bool failed = rc != 0 || save_record(m, records, seed, key, uuid, false, err) != 0 ||
		      disks_run(m, ARGV("wipefs", "--all", d->path), NULL, err) != 0 ||
		      disks_run(m,
				ARGV("mke2fs", "-q", "-F", "-text4", "-m0", "-Lpaddock-disk", "-U",
				     uuid, "-Oquota,project",
				     "-Elazy_journal_init,quotatype=prjquota", d->path),
				NULL, err) != 0 ||
		      save_record(m, records, seed, key, uuid, true, err) != 0;
	pk_buf_release(&random);
	return failed ? err->code : 0;
}

/* e2fsck also fails when it has repaired something, so a second run tells whether the disk is sound. */
static int check(struct machine *m, const struct disk *d, struct pk_err *err)
{
	if (disks_run(m, ARGV("e2fsck", "-p", d->path), NULL, err) == 0)
		return 0;
	return disks_run(m, ARGV("e2fsck", "-p", d->path), NULL, err);
}

static int mount_chosen(struct machine *m, const json_t *seed, const char *key, const char *point,
			json_t *records, struct disk_choice choice, struct pk_err *err)
{
	const struct disk *d = choice.disk;
	struct machine_path target = machine_path(m, point);
	bool failed = choice.needs_format
			      ? format(m, records, seed, key, d, err) != 0
			      : save_record(m, records, seed, key, d->uuid, true, err) != 0 ||
					check(m, d, err) != 0;

	if (failed || pk_dir_make(target.text, 0755, err) != 0 ||
	    disks_run(m, ARGV("mount", "-t", "ext4", "-o", MOUNT_OPTIONS, d->path, target.text),
		      NULL, err) != 0)
		return err->code;
	LOG_INFO("node.disk_mounted", "key=%s disk=%s path=%s", key, d->path, point);
	return 0;
}

static int mount_disk(struct machine *m, const json_t *seed, const char *key, const char *point,
		      struct pk_err *err)
{
	json_auto_t *records = read_records(m, err);
	struct disk_choice choice;
	size_t count;

	if (records == NULL)
		return err->code;
	struct disk *all = disks_scan(m, &count);
	int rc = disks_choose(seed, key, records, all, count, &choice, err);
	if (rc == 0)
		rc = mount_chosen(m, seed, key, point, records, choice, err);
	free(all);
	return rc;
}

static int bind_docker(struct machine *m, struct pk_err *err)
{
	struct machine_path from = machine_path(m, DISKS_DIR "/images/docker");
	struct machine_path to = machine_path(m, DOCKER_DIR);

	if (is_mounted(m, DOCKER_DIR))
		return 0;
	if (pk_dir_make(from.text, 0710, err) != 0 || pk_dir_make(to.text, 0710, err) != 0)
		return err->code;
	return disks_run(m, ARGV("mount", "--bind", from.text, to.text), NULL, err);
}

static int furnish(struct machine *m, const char *key, const char *point, struct pk_err *err)
{
	if (strcmp(key, "disk.log") == 0)
		return pk_dir_make(machine_path(m, DISKS_LOG_DIR).text, 0750, err);
	if (strcmp(key, "disk.images") == 0)
		return bind_docker(m, err);
	/* The whole disk is one volume, and databases refuse a directory that is not empty. */
	char *lost = pk_asprintf("%s/lost+found", point);
	pk_ignore(rmdir(machine_path(m, lost).text), "it stays if e2fsck has put files there");
	free(lost);
	return 0;
}

/* Prepares every disk that it can, and reports the first failure. */
static int prepare_all(struct machine *m, const json_t *seed, const char *service,
		       struct pk_err *err)
{
	const char *key;
	json_t *value;
	int rc = 0;

	json_object_foreach ((json_t *)seed, key, value) {
		if (!belongs_to(key, service))
			continue;
		char *point = disks_mount_point(key);
		struct pk_err why = PK_ERR_INIT;
		bool failed = (!is_mounted(m, point) &&
			       mount_disk(m, seed, key, point, &why) != 0) ||
			      furnish(m, key, point, &why) != 0;

		if (failed && rc == 0)
			rc = pk_err_set(err, why.code, "%s=%s: %s", key, json_string_value(value),
					why.text);
		free(point);
	}
	return rc;
}

/* The units of the store and of the agent take turns, because they share the disks and the records. */
static int prepare_locked(struct machine *m, const json_t *seed, const char *service,
			  struct pk_err *err)
{
	struct machine_path folder = machine_path(m, DISKS_DIR);

	if (pk_dir_make(folder.text, 0755, err) != 0)
		return err->code;
	int lock = open(folder.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (lock < 0)
		return pk_err_sys(err, errno, DISKS_DIR);
	int rc = flock(lock, LOCK_EX) == 0 ? prepare_all(m, seed, service, err)
					   : pk_err_sys(err, errno, "lock " DISKS_DIR);
	close(lock);
	return rc;
}

static char *problem_path(const char *service)
{
	return pk_asprintf(DISKS_DIR "/%s.problem", service);
}

void disks_prepare(struct machine *m, const json_t *seed, const char *service)
{
	struct pk_err err = PK_ERR_INIT, reported = PK_ERR_INIT;
	char *path = problem_path(service);

	while (prepare_locked(m, seed, service, &err) != 0) {
		if (strcmp(err.text, reported.text) != 0) {
			reported = err;
			LOG_ERROR("node.disk_not_ready", "reason=\"%s\"", err.text);
			pk_ignore(
				machine_write(m, path, pk_bytes_str(reported.text), READ_ALL, &err),
				"the log has the reason too");
		}
		sleep(RETRY_S); /* udev gets no events of block devices here */
	}
	pk_ignore(machine_remove(m, path, &err), "a stale reason is harmless until the next boot");
	free(path);
}

static bool has_failed(const struct machine *m, const char *key)
{
	char *point = disks_mount_point(key);
	struct statvfs fs;
	bool failed = statvfs(machine_path(m, point).text, &fs) == 0 && (fs.f_flag & ST_RDONLY);

	free(point);
	return failed;
}

bool disks_problem(const struct machine *m, const json_t *seed, const char *service,
		   struct pk_err *why)
{
	struct pk_buf text = PK_BUF_INIT;
	char *path = problem_path(service);
	const char *key;
	json_t *value;

	*why = PK_ERR_INIT;
	json_object_foreach ((json_t *)seed, key, value) {
		if (why->code != 0 || !belongs_to(key, service))
			continue;
		if (machine_read(m, path, &text, &PK_ERR_INIT) == 0)
			pk_err_set(why, PK_EAGAIN, "%s", pk_buf_str(&text));
		else if (has_failed(m, key))
			pk_err_set(why, PK_EIO, "%s=%s has become read-only after an error", key,
				   json_string_value(value));
	}
	pk_buf_release(&text);
	free(path);
	return why->code != 0;
}
