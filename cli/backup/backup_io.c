/*
 * paddock backup, and cli/backup/backup_state_io.h.
 */
#include <string.h>
#include <sys/stat.h>

#include "api/stamp.h"
#include "base/file.h"
#include "cli/backup/backup_file_io.h"
#include "cli/backup/backup_state_io.h"
#include "cli/security/password_io.h"
#include "cli/table.h"

#define PASSPHRASE_BYTES_MIN 12

/* ---- reading ---- */

static int read_part(struct remote *r, json_t *state, const char *name, struct request q,
		     const char *path)
{
	json_auto_t *answer = NULL;

	q.timeout_ms = BACKUP_WAIT_MS;
	cli_progress("reading %s", name);
	if (remote_gateway(r, &q, &answer) != 0)
		return pk_err_wrap(&r->err, "reading %s", name);
	if (answer == NULL)
		return pk_err_set(&r->err, PK_EPROTO, "reading %s: the answer is not JSON", name);
	json_object_set(state, name, path != NULL ? value_at(answer, path) : answer);
	return 0;
}

/* A master of an older version has no priorities, and no route for them. */
static int read_priorities(struct remote *r, json_t *state)
{
	int rc = read_part(r, state, "priorities",
			   (struct request){ .target = "/mesos/paddock/priorities" }, NULL);

	if (rc == 0 || r->status != 404)
		return rc;
	r->err = PK_ERR_INIT;
	return 0;
}

/* Removes what only describes the running cluster. Pods are saved by themselves. */
static void keep_definitions(json_t *root)
{
	json_auto_t *groups = json_pack("[O]", root);

	DOC_EACH (group, groups) {
		json_object_del(group.at, "version");
		json_array_extend(groups, value_at(group.at, "groups"));
		DOC_EACH (app, value_at(group.at, "apps")) {
			json_object_del(app.at, "version");
			json_object_del(app.at, "versionInfo");
		}
	}
}

int backup_state_read(struct remote *r, json_t **state)
{
	json_auto_t *get_quota = remote_v1_call("GET_QUOTA", NULL);
	const struct {
		const char *name;
		struct request request;
		const char *path; /* in the answer */
	} parts[] = {
		{ "documents", { .method = "POST", .target = "/paddock/v1/backup/dump" }, NULL },
		{ "cluster", { .target = "/metadata" }, "CLUSTER_ID" },
		{ "quotas",
		  { .target = "/mesos/api/v1", .json = get_quota },
		  "get_quota.status.configs" },
		{ "weights", { .target = "/mesos/weights" }, NULL },
		{ "groups",
		  { .target = "/marathon/v2/groups?embed=group.groups&embed=group.apps" },
		  NULL },
		{ "pods", { .target = "/marathon/v2/pods" }, NULL },
		{ "metronome", { .target = "/service/metronome/v1/jobs?embed=schedules" }, NULL },
		{ "chronos", { .target = "/service/metronome/scheduler/jobs" }, NULL },
	};
	int rc = 0;

	*state = json_pack("{s:s}", "time", stamp_time(net_wall_ms()).text);
	for (size_t i = 0; rc == 0 && i < PK_COUNT(parts); i++)
		rc = read_part(r, *state, parts[i].name, parts[i].request, parts[i].path);
	if (rc == 0)
		rc = read_priorities(r, *state);
	cli_progress_end();
	if (rc == 0)
		keep_definitions(value_at(*state, "groups"));
	DOC_EACH (pod, value_at(*state, "pods"))
		json_object_del(pod.at, "version");
	return rc;
}

/* ---- counting ---- */

static const char *const nouns[] = { "app", "pod", "job", "secret", "quota" };

static void count_all(const json_t *state, size_t counts[PK_COUNT(nouns)])
{
	json_auto_t *groups = json_pack("[O?]", value_at(state, "groups"));

	counts[0] = 0;
	DOC_EACH (group, groups) {
		counts[0] += value_count(group.at, "apps");
		json_array_extend(groups, value_at(group.at, "groups"));
	}
	counts[1] = value_count(state, "pods");
	counts[2] = value_count(state, "metronome") + value_count(state, "chronos");
	counts[3] = value_count(state, "documents.tables.secrets");
	counts[4] = value_count(state, "quotas");
}

size_t backup_state_count(const json_t *state)
{
	size_t counts[PK_COUNT(nouns)], sum = 0;

	count_all(state, counts);
	for (size_t i = 0; i < PK_COUNT(nouns); i++)
		sum += counts[i];
	return sum;
}

void backup_state_describe(const json_t *state, struct pk_buf *out)
{
	size_t counts[PK_COUNT(nouns)];

	count_all(state, counts);
	for (size_t i = 0; i < PK_COUNT(nouns); i++)
		pk_buf_printf(out, "%s%zu %s%s", i > 0 ? ", " : "", counts[i], nouns[i],
			      plural(counts[i]));
}

/* ---- the command ---- */

/* An earlier backup may be replaced, but a slip of the hand must not destroy another file. */
static int check_target(const char *path, struct pk_err *err)
{
	char start[64] = "";
	struct stat s;

	if (stat(path, &s) != 0 || (S_ISREG(s.st_mode) && s.st_size == 0))
		return 0;
	FILE *in = S_ISREG(s.st_mode) ? fopen(path, "re") : NULL;
	size_t len = in != NULL ? fread(start, 1, sizeof(start), in) : 0;

	if (in != NULL)
		pk_ignore(fclose(in), "it was only read");
	if (len > 0 && memcmp(start, "paddock backup ", strlen("paddock backup ")) == 0)
		return 0;
	return pk_err_set(err, PK_EINVAL, "%s exists and is not a backup: name another file", path);
}

static int save(struct remote *r, const char *path, struct pk_bytes passphrase)
{
	struct pk_buf file = PK_BUF_INIT, summary = PK_BUF_INIT;
	json_auto_t *state = NULL;
	int rc = backup_state_read(r, &state);

	if (rc == 0)
		rc = backup_seal(state, passphrase, BACKUP_COST, &file, &r->err);
	if (rc == 0)
		rc = pk_file_replace(path, pk_buf_bytes(&file), 0600, true, &r->err);
	backup_state_describe(state, &summary);
	if (rc == 0)
		cli_say("Saved %s, and the users, to %s. Without the passphrase, nobody can "
			"restore it.",
			pk_buf_str(&summary), path);
	pk_buf_release(&summary);
	pk_buf_release(&file);
	return rc;
}

int cmd_backup(struct remote *r)
{
	const char *path = r->cli->args.items[0];
	struct pk_buf passphrase = PK_BUF_INIT;
	int rc = check_target(path, &r->err);

	if (rc == 0)
		rc = gateway_find(r);
	if (rc == 0)
		rc = password_read(r->cli->set.password_file, "Passphrase for the backup", true,
				   &passphrase, &r->err);
	if (rc == 0 && passphrase.len < PASSPHRASE_BYTES_MIN)
		rc = pk_err_set(&r->err, PK_EINVAL,
				"the passphrase protects every secret: use %d characters or more",
				PASSPHRASE_BYTES_MIN);
	if (rc == 0)
		rc = save(r, path, pk_buf_bytes(&passphrase));
	pk_buf_release(&passphrase);
	return rc;
}
