#include "cli/adopt/import_source_io.h"

#include "base/file.h"
#include "base/mem.h"
#include "cli/tasks/task_io.h"
#include "cli/zk/zk_tree_io.h"
#include "recipes/election.h"

#define SESSION_MS      30000
#define CONTAINER_OWNER INT64_MIN /* Curator makes its folders as containers */

/* ---- ZooKeeper ---- */

int source_session_open(struct remote *r, const char *text, struct source_session *s)
{
	const struct cli_settings *given = &r->cli->set;
	struct election_url url;

	*s = (struct source_session){ .cli.command = r->cli->command, .cli.has_zk_tls = true };
	if (election_url_parse(&url, text, &r->err) != 0)
		return r->err.code;
	s->path = pk_strdup(url.path);
	/* The strings are borrowed, except `server` and those of `auth`. */
	s->cli.set = (struct cli_settings){ .server = pk_strdup(url.servers),
					    .timeout_ms = r->timeout_ms,
					    .session_ms = SESSION_MS,
					    .sasl = given->sasl,
					    .tls = given->zk_tls,
					    .ca = given->ca,
					    .cert = given->cert,
					    .key = given->key,
					    .key_password_file = given->key_password_file,
					    .insecure = given->insecure };
	for (size_t i = 0; i < given->auth.count; i++)
		pk_strs_add(&s->cli.set.auth, pk_bytes_str(given->auth.items[i]));
	if (url.auth != NULL) {
		pk_text_auto_t *login = pk_asprintf("digest:%s", url.auth);

		pk_strs_add(&s->cli.set.auth, pk_bytes_str(login));
	}
	election_url_release(&url);
	return zks_open(&s->zks, &s->cli);
}

void source_session_close(struct source_session *s)
{
	zks_close(s->zks, CLI_OK);
	pk_strs_release(&s->cli.set.auth);
	free(s->cli.set.server);
	free(s->path);
}

/* Paddock's scheduler may have the same path as the old one. It keeps everything in these two folders. */
static bool is_our_folder(const char *path)
{
	const char *name = strrchr(path, '/') + 1;

	return strcmp(name, "services") == 0 || strcmp(name, "jobs") == 0;
}

static int32_t read_data(struct zks *z, const struct walk *w, struct legacy *l, const char **failed)
{
	struct zks_answer *answers = pk_alloc(ZKS_WINDOW * sizeof(*answers));
	int32_t err = ZK_OK;

	for (size_t asked = 0, taken = 0; err == ZK_OK && taken < w->count; taken++) {
		for (; asked < w->count && asked - taken < ZKS_WINDOW; asked++) {
			answers[asked % ZKS_WINDOW].done = false;
			zkc_get(zks_client(z), pk_bytes_str(w->nodes[asked].path), ZKC_NO_WATCH,
				zks_answer_take, &answers[asked % ZKS_WINDOW]);
		}
		struct zks_answer *a = &answers[taken % ZKS_WINDOW];
		*failed = w->nodes[taken].path;
		err = zks_wait(z, a);
		if (err == ZK_OK)
			legacy_add_znode(l, *failed, pk_buf_bytes(&a->data));
		else if (err == ZK_ENONODE) /* a dry run may read beside the old scheduler */
			err = ZK_OK;
	}
	for (size_t k = 0; k < ZKS_WINDOW; k++) {
		zkc_forget(zks_client(z), &answers[k]);
		zks_answer_release(&answers[k]);
	}
	free(answers);
	return err;
}

/* All three schedulers stand for election with ephemeral nodes, and make no others. */
static void note_candidates(const struct walk *w, json_t *problems)
{
	for (size_t k = 0; k < w->count; k++) {
		int64_t owner = w->nodes[k].stat.ephemeral_owner;

		if (owner != 0 && owner != CONTAINER_OWNER) {
			pk_text_auto_t *text = pk_asprintf(
				"%s: an old scheduler is running: stop it and all "
				"its standbys, and wait "
				"until their sessions have ended",
				w->nodes[k].path);

			json_array_append_new(problems, value_string(text));
		}
	}
}

static int32_t read_folder(struct zks *z, const char *path, struct legacy *l, json_t *problems,
			   char **failed)
{
	struct walk w = { 0 };
	const char *at = path;
	int32_t err = zks_walk(z, path, 0, &w);

	if (err == ZK_OK)
		err = read_data(z, &w, l, &at);
	note_candidates(&w, problems);
	if (err != ZK_OK)
		*failed = pk_strdup(at);
	walk_release(&w);
	return err;
}

int32_t import_read_znodes(struct zks *z, const char *path, struct legacy *l, json_t *problems,
			   char **failed)
{
	zks_answer_auto_t synced = ZKS_ANSWER_INIT;
	struct walk top = { 0 };

	/* The server that we reached may be behind the old scheduler's last writes. */
	zkc_sync(zks_client(z), pk_bytes_str(path), zks_answer_take, &synced);
	int32_t err = zks_wait(z, &synced);
	zkc_forget(zks_client(z), &synced);
	if (err == ZK_OK)
		err = zks_walk(z, path, 1, &top);
	if (err == ZK_OK && top.count > 0)
		err = top.nodes[0].err;
	if (err != ZK_OK)
		*failed = pk_strdup(path);
	for (size_t k = 1; err == ZK_OK && k < top.count; k++)
		if (!is_our_folder(top.nodes[k].path))
			err = read_folder(z, top.nodes[k].path, l, problems, failed);
	walk_release(&top);
	return err;
}

static int read_ensemble(struct remote *r, const struct source_session *s, struct legacy *l,
			 json_t *problems)
{
	pk_text_auto_t *failed = NULL;

	if (strcmp(s->path, "/") == 0)
		return pk_err_set(&r->err, PK_EINVAL,
				  "the URL needs the old scheduler's path, as in "
				  "zk://HOST:2181/marathon");
	int32_t err = import_read_znodes(s->zks, s->path, l, problems, &failed);

	if (err == ZK_ENOAUTH)
		return pk_err_set(&r->err, PK_EAUTH,
				  "%s may not be read: write zk://USER:PASSWORD@HOST:PORT/PATH, or "
				  "give --auth or --sasl",
				  failed);
	return err == ZK_OK ? 0 : zks_refused(s->zks, failed, err);
}

int import_read_source(struct remote *r, const char *source, struct legacy *l, json_t *problems)
{
	if (strncmp(source, "zk://", strlen("zk://")) == 0) {
		struct source_session s;
		int rc = source_session_open(r, source, &s);

		if (rc == 0)
			rc = read_ensemble(r, &s, l, problems);
		source_session_close(&s);
		return rc;
	}
	if (strncmp(source, "file://", strlen("file://")) == 0)
		source += strlen("file://");
	else if (strstr(source, "://") != NULL)
		return pk_err_set(
			&r->err, PK_EINVAL,
			"the source must be zk://HOST:PORT/PATH or a file: download it first");
	pk_buf_auto_t file = PK_BUF_INIT;
	int rc = pk_file_read(source, LEGACY_BYTES_MAX, &file, &r->err);
	if (rc == 0)
		legacy_add_file(l, pk_buf_bytes(&file));
	return rc;
}

/* ---- the master ---- */

static void add_tasks(json_t *to, const json_t *tasks, const json_t *agents)
{
	DOC_EACH (task, tasks) {
		const char *pid = value_str(json_object_get(agents, value_str(task.at, "slave_id")),
					    "pid");
		const char *at = strchr(pid, '@');

		json_array_append_new(to,
				      json_pack("{ss ss ss ss*}", "id", value_str(task.at, "id"),
						"state", value_str(task.at, "state"), "agentId",
						value_str(task.at, "slave_id"), "agent",
						at != NULL ? at + 1 : NULL));
	}
}

json_t *import_describe_framework(const json_t *agents, const json_t *answer,
				  const char *framework_id)
{
	json_auto_t *by_id = doc_index(agents, "id");
	const json_t *f = doc_find(value_at(answer, "frameworks"), "id", framework_id);
	bool is_removed = doc_find(value_at(answer, "completed_frameworks"), "id", framework_id) !=
			  NULL;

	if (f == NULL)
		return json_pack("{ss}", "state", is_removed ? "removed" : "unknown");
	json_t *tasks = json_array(), *roles = json_incref(value_at(f, "roles"));
	bool is_connected = value_flag(f, "connected") || value_flag(f, "active");

	add_tasks(tasks, value_at(f, "tasks"), by_id);
	add_tasks(tasks, value_at(f, "unreachable_tasks"), by_id);
	return json_pack("{ss ss ss ss so so}", "state",
			 is_connected ? "connected" : "disconnected", "name", value_str(f, "name"),
			 "principal", value_str(f, "principal"), "user", value_str(f, "user"),
			 "roles",
			 roles != NULL ? roles : json_pack("[s]", value_text_or(f, "role", "*")),
			 "tasks", tasks);
}

int import_ask_master(struct remote *r, const char *framework_id, json_t **out)
{
	json_auto_t *answer = NULL, *agents = NULL;

	if (agent_list(r, &agents) != 0 ||
	    remote_get(r, remote_master, &answer, "/frameworks?framework_id=%s",
		       remote_encode(r, framework_id)) != 0)
		return r->err.code;
	*out = import_describe_framework(agents, answer, framework_id);
	return 0;
}
