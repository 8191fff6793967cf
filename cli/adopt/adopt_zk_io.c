/* `paddock adopt` reads the tree: the masters' election, and the folders of schedulers. */
#include "base/mem.h"
#include "cli/adopt/adopt_io.h"
#include "recipes/leadership_io.h"
#include "zkproto/path.h"

#define MASTER_LABEL       "json.info_"
#define SEARCH_DEPTH_MAX   3
#define SEARCH_WIDTH_MAX   200 /* the children of a wider folder are data, and are not searched */
#define SEARCH_FOLDERS_MAX 2000
#define NEW_PATHS_MAX      100
#define LOGIN_HINT         "Put its login into the URL, or give --auth or --sasl."

static int compare_names(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Adds the sorted names of a node's children to *names. */
static int32_t list(struct zks *z, const char *path, struct pk_strs *names)
{
	zks_answer_auto_t a = ZKS_ANSWER_INIT;
	struct pk_bytes name;

	zkc_children(zks_client(z), pk_bytes_str(path), ZKC_NO_WATCH, zks_answer_take, &a);
	int32_t err = zks_wait(z, &a);
	struct zk_strings left = zks_answer_names(&a);
	while (err == ZK_OK && zk_strings_next(&left, &name))
		pk_strs_add(names, name);
	if (names->count > 0)
		qsort(names->items, names->count, sizeof(*names->items), compare_names);
	return err;
}

static char *below(const char *folder, const char *name)
{
	return pk_asprintf("%s/%s", strcmp(folder, "/") == 0 ? "" : folder, name);
}

/* Appends the content of each candidate's node to the array `texts`, the leader's first. */
static int32_t read_candidates(struct zks *z, const char *folder, const char *label, json_t *texts)
{
	pk_strs_auto_t names = PK_STRS_INIT;
	int32_t err = list(z, folder, &names);

	for (size_t i = 0; err == ZK_OK && i < names.count; i++) {
		zks_answer_auto_t a = ZKS_ANSWER_INIT;

		if (strncmp(names.items[i], label, strlen(label)) != 0)
			continue;
		pk_text_auto_t *path = below(folder, names.items[i]);
		zkc_get(zks_client(z), pk_bytes_str(path), ZKC_NO_WATCH, zks_answer_take, &a);
		if (zks_wait(z, &a) == ZK_OK)
			json_array_append_new(texts, value_string(pk_buf_str(&a.data)));
		else if (a.err != ZK_ENONODE) /* else the candidate has just left */
			err = a.err;
	}
	return err;
}

/* ---- the masters ---- */

static void add_master(json_t *report, const char *text)
{
	json_auto_t *info = json_loads(text, 0, NULL);
	const char *at = strchr(value_str(info, "pid"), '@');
	json_t *masters = value_at(report, "masters");

	if (at == NULL) {
		adopt_remark(report, ADOPT_UNREAD, value_str(report, "zk.path"),
			     "A node of the election does not name a master.");
	} else if (doc_find(masters, "address", at + 1) != NULL) {
		/* A master that has restarted has two nodes until its old session ends. */
		adopt_remark(
			report, ADOPT_UNREAD, at + 1,
			"The master stands for election twice. Run this command again when its "
			"old session has ended.");
	} else {
		json_array_append_new(masters, json_pack("{ss ss sb}", "address", at + 1,
							 "hostname", value_str(info, "hostname"),
							 "leads", json_array_size(masters) == 0));
	}
}

int adopt_read_election(struct remote *r, json_t *report)
{
	json_auto_t *texts = json_array();
	struct source_session s;
	int rc = source_session_open(r, r->cli->set.zk, &s);
	int32_t err = rc == 0 ? read_candidates(s.zks, s.path, MASTER_LABEL, texts) : ZK_OK;

	if (err == ZK_ENONODE)
		rc = pk_err_set(&r->err, PK_ENOENT,
				"ZooKeeper has no node %s: give the path of the masters' own --zk",
				s.path);
	else if (err == ZK_ENOAUTH)
		rc = pk_err_set(&r->err, PK_EAUTH, "%s may not be read. " LOGIN_HINT, s.path);
	else if (err != ZK_OK)
		rc = zks_refused(s.zks, s.path, err);
	DOC_EACH (text, texts)
		add_master(report, json_string_value(text.at));
	if (rc == 0 && json_array_size(texts) == 0)
		adopt_remark(
			report, ADOPT_UNREAD, s.path,
			"No master stands for election at this path. Start the masters, or give "
			"the path of their own --zk.");
	source_session_close(&s);
	return rc;
}

/* ---- the schedulers ---- */

struct search {
	json_t *report;
	const struct adopt_lists *lists;
	struct source_session session;
	bool has_login; /* the session's URL has one */
};

/* Returns false if the session is of no more use. */
static bool note_failure(struct search *s, const char *path, int32_t err)
{
	if (err == ZK_ENOAUTH)
		adopt_remark(s->report, ADOPT_UNREAD, path,
			     "The znode may not be read, and could hold a scheduler's "
			     "state. " LOGIN_HINT);
	else if (err != ZK_OK && err != ZK_ENONODE)
		adopt_remark(s->report, ADOPT_UNREAD, path,
			     "The search for schedulers ended early: %s.", zk_error_text(err));
	return err == ZK_OK || err == ZK_ENONODE || err == ZK_ENOAUTH;
}

static json_t *count_state(const json_t *document, enum legacy_kind kind)
{
	json_int_t pods = 0;

	if (kind != LEGACY_MARATHON)
		return json_pack("{sI}", "jobs", (json_int_t)value_count(document, "jobs"));
	DOC_EACH (service, value_at(document, "services"))
		pods += value_flag(service.at, "pod");
	return json_pack("{sI sI sI sI}", "apps",
			 (json_int_t)value_count(document, "services") - pods, "pods", pods,
			 "instances", (json_int_t)value_count(document, "instances"), "deployments",
			 (json_int_t)value_count(document, "deployments"));
}

static void add_old_state(struct search *s, const char *path, enum legacy_kind kind,
			  struct legacy *l, const json_t *candidates)
{
	const char *id = legacy_framework_id(l);
	json_auto_t *framework = import_describe_framework(
		value_at(s->lists->agents, "slaves"), s->lists->frameworks, id != NULL ? id : "");
	json_auto_t *document = legacy_read(l, framework);
	pk_text_auto_t *url = pk_asprintf("zk://%s%s%s", s->has_login ? "USER:PASSWORD@" : "",
					  s->session.cli.set.server, path);

	/* A state that the search has found may also be named with --scheduler. */
	if (id == NULL || doc_find(value_at(s->report, "schedulers"), "framework_id",
				   value_str(document, "frameworkId")) == NULL)
		json_array_append_new(
			value_at(s->report, "schedulers"),
			json_pack("{ss so so ss ss* so sI sO}", "kind", legacy_name(kind), "path",
				  value_string(path), "url", value_string(url), "framework_id",
				  value_str(document, "frameworkId"), "storage_version",
				  value_text(document, "storageVersion"), "counts",
				  count_state(document, kind), "candidates",
				  (json_int_t)json_array_size(candidates), "problems",
				  value_at(document, "problems")));
}

static int32_t read_old_state(struct search *s, const char *path, enum legacy_kind kind)
{
	json_auto_t *candidates = json_array();
	struct legacy *l = legacy_new(kind);
	pk_text_auto_t *failed = NULL;
	int32_t err = import_read_znodes(s->session.zks, path, l, candidates, &failed);

	if (err == ZK_OK)
		add_old_state(s, path, kind, l, candidates);
	legacy_free(l);
	return err;
}

/* Tells the kind of a scheduler by the children of its folder `state`. Returns false if they are no scheduler's. */
static bool recognise(const char *path, const struct pk_strs *names, enum legacy_kind *kind)
{
	bool has_jobs = pk_strs_has(names, "job-specs") || pk_strs_has(names, "job-histories");

	if (pk_strs_has(names, "frameworkId"))
		*kind = LEGACY_CHRONOS;
	else if (!has_jobs && !pk_strs_has(names, "framework-id") &&
		 !pk_strs_has(names, "internal:storage:version"))
		return false;
	else if (has_jobs || strcmp(strrchr(path, '/'), "/metronome") == 0)
		*kind = LEGACY_METRONOME;
	else
		*kind = LEGACY_MARATHON;
	return true;
}

/* Adds the leader of one of the two elections of paddock-marathon, "services" or "jobs". */
static int32_t read_new_scheduler(struct search *s, const char *path, const char *name, bool *found)
{
	json_auto_t *addresses = json_array();
	pk_text_auto_t *folder = leadership_election_path(path, name);
	int32_t err = read_candidates(s->session.zks, folder, LEADERSHIP_LABEL, addresses);
	json_t *leader = json_array_get(addresses, 0);

	*found = *found || err == ZK_OK;
	if (leader != NULL)
		json_array_append_new(value_at(s->report, "new_schedulers"),
				      json_pack("{ss sO}", "kind", name, "address", leader));
	return err == ZK_ENONODE ? ZK_OK : err;
}

/* Reads a folder if it is a scheduler's, and then sets *found. Adds the names of its children to *names. */
static int32_t examine(struct search *s, const char *path, struct pk_strs *names, bool *found)
{
	static const char *const elections[] = { "services", "jobs" };
	pk_strs_auto_t state = PK_STRS_INIT;
	pk_text_auto_t *state_path = below(path, "state");
	enum legacy_kind kind;
	int32_t err = list(s->session.zks, path, names);

	for (size_t i = 0; err == ZK_OK && i < PK_COUNT(elections); i++)
		if (pk_strs_has(names, elections[i]))
			err = read_new_scheduler(s, path, elections[i], found);
	if (err == ZK_OK && pk_strs_has(names, "state"))
		err = list(s->session.zks, state_path, &state);
	if (err == ZK_OK && recognise(path, &state, &kind)) {
		*found = true;
		err = read_old_state(s, path, kind);
	}
	return err;
}

static bool is_worth_searching(const struct search *s, const char *path)
{
	return zk_path_depth(pk_bytes_str(path)) <= SEARCH_DEPTH_MAX &&
	       strcmp(path, "/zookeeper") != 0 && strcmp(path, s->session.path) != 0;
}

/* The search is breadth-first, so that the limit cuts off the least likely places. */
static void search_tree(struct search *s)
{
	pk_strs_auto_t queue = PK_STRS_INIT;
	bool goes_on = true;
	size_t at = 0;

	pk_strs_add(&queue, pk_bytes_str("/"));
	for (; goes_on && at < queue.count && at < SEARCH_FOLDERS_MAX; at++) {
		pk_strs_auto_t names = PK_STRS_INIT;
		const char *path = queue.items[at];
		bool found = false;

		goes_on = note_failure(s, path, examine(s, path, &names, &found));
		bool descends = at == 0 || (!found && names.count <= SEARCH_WIDTH_MAX);
		for (size_t i = 0; descends && i < names.count; i++) {
			pk_text_auto_t *child = below(path, names.items[i]);

			if (is_worth_searching(s, child))
				pk_strs_add(&queue, pk_bytes_str(child));
		}
	}
	if (goes_on && at < queue.count)
		adopt_remark(s->report, ADOPT_DIFFERENT, NULL,
			     "The search for schedulers ended after %d znodes. Name any that are "
			     "missing above with --scheduler.",
			     SEARCH_FOLDERS_MAX);
}

/*
 * Sets the member `new_path` to a path at which nothing is stored. After a return to the old scheduler, the path of the
 * first move still holds the framework's id, and a scheduler that started there would take the framework at once.
 */
static bool choose_new_path(struct search *s, json_t *to, const char *old_path)
{
	for (int number = 1; number <= NEW_PATHS_MAX; number++) {
		pk_strs_auto_t names = PK_STRS_INIT;
		pk_text_auto_t *path = number == 1 ? pk_asprintf("%s-paddock", old_path)
						   : pk_asprintf("%s-paddock-%d", old_path, number);
		int32_t err = list(s->session.zks, path, &names);
		bool is_free = err == ZK_ENONODE || (err == ZK_OK && names.count == 0);

		if (is_free)
			json_object_set_new(to, "new_path", value_string(path));
		if (is_free || (err != ZK_OK && err != ZK_ENOAUTH))
			return is_free;
	}
	return false;
}

static void search_and_choose_paths(struct search *s)
{
	search_tree(s);
	if (!choose_new_path(s, s->report, "/marathon"))
		return;
	DOC_EACH (old, value_at(s->report, "schedulers"))
		if (value_is(old.at, "kind", "marathon") &&
		    !choose_new_path(s, old.at, value_str(old.at, "path")))
			return;
}

static void examine_named(struct search *s)
{
	pk_strs_auto_t names = PK_STRS_INIT;
	bool found = false;
	int32_t err = examine(s, s->session.path, &names, &found);

	note_failure(s, s->session.path, err);
	if (!found && (err == ZK_OK || err == ZK_ENONODE))
		adopt_remark(s->report, ADOPT_UNREAD, s->session.path,
			     "This path of --scheduler holds no state of Marathon, Metronome or "
			     "Chronos.");
}

static void visit(struct remote *r, struct search s, const char *url,
		  void (*look)(struct search *s))
{
	s.has_login = strchr(url, '@') != NULL;
	if (source_session_open(r, url, &s.session) == 0)
		look(&s);
	else
		adopt_remark(s.report, ADOPT_UNREAD, s.session.cli.set.server,
			     "ZooKeeper gave no session, so its schedulers were not read.");
	source_session_close(&s.session);
}

void adopt_read_schedulers(struct remote *r, json_t *report, const struct adopt_lists *lists)
{
	const struct pk_strs *named = &r->cli->set.scheduler_urls;
	const struct search s = { .report = report, .lists = lists };

	for (size_t i = 0; i < named->count; i++)
		visit(r, s, named->items[i], examine_named);
	visit(r, s, r->cli->set.zk, search_and_choose_paths);
}
