#include "agent/gc_io.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "container/sys.h"
#include "mesosproto/sandbox_io.h"

#define BATCH 32 /* sandboxes renamed in one turn */

struct garbage {
	STAILQ_ENTRY(garbage) link;
	int64_t since_ms;
	char path[];
};
STAILQ_HEAD(garbage_list, garbage);

/* Work on the pool. It owns its memory, so that the collector can go first. */
struct job {
	struct gc *gc;
	char *path;
	struct garbage_list found;
	bool failed;
};

struct gc {
	struct net_loop *loop;
	struct gc_config cfg;
	char *trash;
	struct garbage_list scheduled; /* oldest first; relative paths */
	struct garbage_list renamed;   /* to be emptied; absolute paths */
	bool emptying;
	struct net_timer *due, *watch;
	int64_t age_ms_max;   /* by the last look at the disk */
	int64_t condemned_ms; /* what became garbage before this goes without delay */
	uint64_t names, pending, succeeded, failed;
};

static struct garbage *garbage_new(const char *path, int64_t since_ms)
{
	struct garbage *item = pk_alloc(sizeof(*item) + strlen(path) + 1);

	item->since_ms = since_ms;
	strcpy(item->path, path);
	return item;
}

static struct garbage *garbage_take(struct garbage_list *list)
{
	struct garbage *item = STAILQ_FIRST(list);

	if (item != NULL)
		STAILQ_REMOVE_HEAD(list, link);
	return item;
}

static void job_run(struct gc *g, const char *path, net_call_f *work, net_call_f *done)
{
	struct job *j = pk_alloc(sizeof(*j));

	j->gc = g;
	j->path = pk_strdup(path);
	STAILQ_INIT(&j->found);
	net_work_run(g->loop, work, done, j);
}

static void job_free(struct job *j)
{
	free(j->path);
	free(j);
}

/* ---- emptying, one folder at a time ---------------------------------------------------------- */

static void empty_next(struct gc *g);

static void empty_work(void *owner)
{
	struct job *j = owner;

	sys_remove(j->path);
	j->failed = sys_exists(j->path);
}

static void empty_done(void *owner)
{
	struct job *j = owner;
	struct gc *g = j->gc;

	if (j->failed)
		LOG_WARN("gc.failed", "path=\"%s\" note=\"is something mounted there?\"", j->path);
	g->failed += j->failed;
	g->succeeded += !j->failed;
	g->pending--;
	g->emptying = false;
	job_free(j);
	empty_next(g);
}

static void empty_next(struct gc *g)
{
	struct garbage *item = g->emptying ? NULL : garbage_take(&g->renamed);

	if (item == NULL)
		return;
	g->emptying = true;
	job_run(g, item->path, empty_work, empty_done);
	free(item);
}

static void empty_later(struct gc *g, const char *path)
{
	struct garbage *item = garbage_new(path, 0);

	STAILQ_INSERT_TAIL(&g->renamed, item, link);
	g->pending++;
	empty_next(g);
}

/* False with errno. What is not there counts as removed. */
static bool move_away(struct gc *g, int folder, const char *name, const char *into)
{
	char *to = pk_asprintf("%s/removed.%" PRId64 ".%" PRIu64, into, net_wall_ms(), g->names++);
	bool moved = renameat(folder, name, AT_FDCWD, to) == 0;

	if (moved)
		empty_later(g, to);
	free(to);
	return moved || errno == ENOENT;
}

int gc_discard(struct gc *g, const char *folder, const char *name, struct pk_err *err)
{
	char *path = pk_asprintf("%s/%s", folder, name);
	int rc = 0;

	pk_ignore(mkdir(g->trash, 0700), "it is there, unless somebody made room by hand");
	if (!move_away(g, AT_FDCWD, path, g->trash) && !move_away(g, AT_FDCWD, path, folder))
		rc = pk_err_sys(err, errno, "remove %s", path);
	free(path);
	return rc;
}

/* ---- sandboxes ------------------------------------------------------------------------------- */

/* Removes the link "latest" if it dangles, and then the folders above that have become empty. */
static void prune(const struct gc *g, int runs, const char *runs_path)
{
	char *path = pk_asprintf("%s/%s", g->cfg.work_dir, runs_path);

	if (faccessat(runs, "latest", F_OK, 0) != 0)
		pk_ignore(unlinkat(runs, "latest", 0), "it may be gone");
	while (strlen(path) > strlen(g->cfg.work_dir) + strlen("/slaves") && rmdir(path) == 0)
		*strrchr(path, '/') = 0;
	free(path);
}

void gc_remove_now(struct gc *g, const char *path)
{
	const char *name = basename(path);
	char *above = pk_strndup(path, (size_t)(name - 1 - path));
	char *whole = pk_asprintf("%s/%s", g->cfg.work_dir, path);
	int folder = sys_exists(whole) ? sandbox_folder(g->cfg.work_dir, above) : -1;
	bool executor = strcmp(basename(above), "runs") == 0; /* no task can change that path */

	pk_ignore(mkdir(g->trash, 0700), "as above");
	if (folder >= 0 && move_away(g, folder, name, g->trash)) {
		if (executor)
			prune(g, folder, above);
	} else if (folder >= 0 && executor) {
		empty_later(
			g,
			whole); /* the disk is too full for a rename, or the trash is on another */
	}
	sys_close(folder);
	free(above);
	free(whole);
}

static void on_due(void *owner)
{
	struct gc *g = owner;
	struct garbage *item;

	for (int i = 0; (item = STAILQ_FIRST(&g->scheduled)) != NULL; i++) {
		int64_t left_ms = item->since_ms <= g->condemned_ms
					  ? 0
					  : item->since_ms + g->cfg.delay_ms - net_wall_ms();

		if (left_ms > 0 || i == BATCH) {
			net_timer_start(g->due, left_ms > 0 ? left_ms : 1, 0);
			return;
		}
		STAILQ_REMOVE_HEAD(&g->scheduled, link);
		g->pending--;
		gc_remove_now(g, item->path);
		free(item);
	}
}

void gc_schedule(struct gc *g, const char *path)
{
	struct garbage *item = garbage_new(path, net_wall_ms());
	char *whole = pk_asprintf("%s/%s", g->cfg.work_dir, path);

	pk_ignore(utimensat(AT_FDCWD, whole, NULL, AT_SYMLINK_NOFOLLOW),
		  "it may never have been made");
	free(whole);
	STAILQ_INSERT_TAIL(&g->scheduled, item, link);
	g->pending++;
	net_timer_start(g->due, 0, 0);
}

void gc_unschedule(struct gc *g, const char *path)
{
	struct garbage *item;

	STAILQ_FOREACH(item, &g->scheduled, link)
	if (strcmp(item->path, path) == 0)
		break;
	if (item == NULL)
		return;
	STAILQ_REMOVE(&g->scheduled, item, garbage, link);
	g->pending--;
	free(item);
}

void gc_each(const struct gc *g, size_t count_max, void (*visit)(void *owner, const char *path),
	     void *owner)
{
	const struct garbage *item;
	size_t left = 0;

	for (item = STAILQ_FIRST(&g->scheduled); item != NULL; item = STAILQ_NEXT(item, link))
		left++;
	for (item = STAILQ_FIRST(&g->scheduled); item != NULL; item = STAILQ_NEXT(item, link))
		if (left-- <= count_max)
			visit(owner, item->path);
}

static int64_t age_allowed(const struct gc *g, double share_used)
{
	return llround((double)g->cfg.delay_ms * fmax(0, 1 - g->cfg.headroom - share_used));
}

static void on_watch(void *owner)
{
	struct gc *g = owner;
	struct statvfs disk;

	if (statvfs(g->cfg.work_dir, &disk) != 0 || disk.f_blocks == 0)
		return;
	double share_free = (double)disk.f_bfree / (double)disk.f_blocks;

	if (disk.f_files > 0) /* the sandboxes of a crashing task use up inodes before blocks */
		share_free = fmin(share_free, (double)disk.f_ffree / (double)disk.f_files);
	g->age_ms_max = age_allowed(g, 1 - share_free);
	g->condemned_ms = net_wall_ms() - g->age_ms_max;
	on_due(g);
}

/* ---- what earlier runs left ------------------------------------------------------------------ */

/* The pattern's matches below the folder, whose own name may hold wildcards. */
static void match(const char *folder, const char *pattern, glob_t *out)
{
	struct pk_buf whole = PK_BUF_INIT;

	for (const char *c = folder; *c != 0; c++)
		pk_buf_printf(&whole, strchr("*?[{\\", *c) != NULL ? "\\%c" : "%c", *c);
	pk_buf_printf(&whole, "/%s", pattern);
	*out = (glob_t){ 0 };
	pk_ignore(glob(pk_buf_str(&whole), GLOB_NOSORT | GLOB_BRACE, NULL, out),
		  "then nothing is found");
	pk_buf_release(&whole);
}

static int oldest_first(const void *left, const void *right)
{
	const struct garbage *const *l = left, *const *r = right;

	return ((*l)->since_ms > (*r)->since_ms) - ((*l)->since_ms < (*r)->since_ms);
}

/* Returns the modification time, or the present time if that is earlier. */
static int64_t modified_ms(const struct stat *st)
{
	double ms = (double)st->st_mtim.tv_sec * 1000 + (double)st->st_mtim.tv_nsec / 1e6;

	return (int64_t)fmin(ms, (double)net_wall_ms());
}

static void scan_work(void *owner)
{
	struct job *j = owner;
	struct stat st;
	size_t count = 0;
	glob_t runs;

	match(j->path, "slaves/*/frameworks/*/executors/{*,.[!.]*,..?*}/runs/*", &runs);
	struct garbage **all = pk_alloc((runs.gl_pathc + 1) * sizeof(*all));
	for (size_t i = 0; i < runs.gl_pathc; i++)
		if (lstat(runs.gl_pathv[i], &st) == 0 && S_ISDIR(st.st_mode))
			all[count++] = garbage_new(runs.gl_pathv[i] + strlen(j->path) + 1,
						   modified_ms(&st));
	qsort(all, count, sizeof(*all), oldest_first);
	for (size_t i = 0; i < count; i++)
		STAILQ_INSERT_TAIL(&j->found, all[i], link);
	free(all);
	globfree(&runs);
}

static void scan_done(void *owner)
{
	struct job *j = owner;
	struct gc *g = j->gc;
	struct garbage_list old = STAILQ_HEAD_INITIALIZER(old);

	for (struct garbage *item; (item = garbage_take(&j->found)) != NULL;) {
		if (g->cfg.in_use(g->cfg.owner, basename(item->path))) {
			free(item);
		} else {
			STAILQ_INSERT_TAIL(&old, item, link);
			g->pending++;
		}
	}
	STAILQ_CONCAT(&old, &g->scheduled);
	STAILQ_CONCAT(&g->scheduled, &old);
	job_free(j);
	on_due(g);
}

struct gc *gc_new(struct net_loop *loop, const struct gc_config *cfg)
{
	struct gc *g = pk_alloc(sizeof(*g));

	g->loop = loop;
	g->cfg = *cfg;
	g->trash = pk_asprintf("%s/trash", cfg->work_dir);
	g->age_ms_max = age_allowed(g, 0);
	STAILQ_INIT(&g->scheduled);
	STAILQ_INIT(&g->renamed);
	g->due = net_timer_new(loop, on_due, g);
	g->watch = net_timer_new(loop, on_watch, g);
	return g;
}

void gc_start(struct gc *g)
{
	glob_t left;

	net_timer_start(g->watch, g->cfg.watch_ms, g->cfg.watch_ms);
	match(g->trash, "removed.*", &left);
	for (size_t i = 0; i < left.gl_pathc; i++)
		empty_later(g, left.gl_pathv[i]);
	globfree(&left);
	job_run(g, g->cfg.work_dir, scan_work, scan_done);
}

void gc_free(struct gc *g)
{
	if (g == NULL)
		return;
	STAILQ_CONCAT(&g->scheduled, &g->renamed);
	for (struct garbage *item; (item = garbage_take(&g->scheduled)) != NULL;)
		free(item);
	net_timer_free(g->due);
	net_timer_free(g->watch);
	free(g->trash);
	free(g);
}

void gc_metrics(const struct gc *g, const struct gauges *out)
{
	gauges_add(out, g->pending, "gc/path_removals_pending");
	gauges_add(out, g->succeeded, "gc/path_removals_succeeded");
	gauges_add(out, g->failed, "gc/path_removals_failed");
	gauges_add(out, (double)g->age_ms_max / 1000,
		   "slave/executor_directory_max_allowed_age_secs");
}
