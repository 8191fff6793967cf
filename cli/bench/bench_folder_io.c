#include "cli/bench/bench_folder_io.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/local/proc_io.h"
#include "cli/zk/zk_tree_io.h"
#include "zkproto/path.h"

#define SHARED      "/bench"
#define MARK        "/alive"
#define TAG         "paddock-bench"
#define TIMEOUT_MS  10000
#define UNMARKED_MS 60000 /* making a folder and marking it takes less time than this */

/* Identifies a process: its id, and the boot and container in which that id is valid. */
struct tag {
	struct proc_id proc;
	uint64_t numbering;
};

static struct tag tag_own(void)
{
	struct tag t = { .numbering = file_id_of("/proc/self/ns/pid").inode };

	pk_ignore(proc_id_of((int)getpid(), &t.proc, NULL), "then the mark alone tells");
	return t;
}

static void tag_text(const struct tag *t, struct pk_buf *out)
{
	pk_buf_printf(out, TAG " %s %" PRIu64 " %d %" PRIu64, t->proc.boot, t->numbering,
		      t->proc.pid, t->proc.start_ticks);
}

static bool tag_read(struct pk_buf *text, struct tag *t)
{
	static_assert(PROC_BOOT_BYTES == 64, "as sscanf is told");
	return sscanf(pk_buf_str(text), TAG " %63s %" SCNu64 " %d %" SCNu64, t->proc.boot,
		      &t->numbering, &t->proc.pid, &t->proc.start_ticks) == 4;
}

/* ---- deleting ---- */

/* Deletes all nodes that were created after `since`, the deepest first. Nodes that others create
 * meanwhile stay, and so do their parents. */
static int32_t sweep(struct zks *z, const char *path, int64_t since)
{
	struct walk w = { 0 };
	int32_t err = zks_walk(z, path, 0, &w);
	size_t kept = 0;

	for (size_t i = 0; i < w.count; i++) {
		if (w.nodes[i].stat.czxid > since)
			w.nodes[kept++] = w.nodes[i];
		else
			free(w.nodes[i].path);
	}
	w.count = kept;
	if (err == ZK_OK)
		err = zks_delete_all(z, &w, ZKS_WINDOW, NULL);
	walk_release(&w);
	return err == ZK_ENONODE || err == ZK_ENOTEMPTY ? ZK_OK : err;
}

/* Returns whether a folder above ours is empty and exists only for the benchmark. /bench always
 * counts as such, whoever made it. */
static bool is_spare(struct pk_bytes path, const struct zks_answer *a, int64_t since)
{
	bool made = a->stat.czxid > since || pk_bytes_is(path, SHARED);

	return made && a->stat.num_children == 0 && a->stat.data_length == 0;
}

static int32_t sweep_above(struct zks *z, const char *path, int64_t since)
{
	struct pk_bytes up = zk_path_parent(pk_bytes_str(path));
	int32_t err = ZK_OK;

	for (; err == ZK_OK && !zk_path_is_root(up); up = zk_path_parent(up)) {
		zks_answer_auto_t a = ZKS_ANSWER_INIT;

		zkc_exists(zks_client(z), up, ZKC_NO_WATCH, zks_answer_take, &a);
		err = zks_wait(z, &a);
		if (err == ZK_OK && !is_spare(up, &a, since))
			err = ZK_ENOTEMPTY;
		if (err == ZK_OK) {
			a.done = false;
			zkc_delete(zks_client(z), up, ZK_VERSION_ANY, zks_answer_take, &a);
			err = zks_wait(z, &a);
		}
	}
	return err == ZK_ENONODE || err == ZK_ENOTEMPTY ? ZK_OK : err;
}

/* ---- what killed runs left ---- */

/* Returns whether no process works in the folder any more. now_ms is the server's time. */
static bool is_left(struct zks *z, const char *path, const struct tag *own, int64_t now_ms)
{
	zks_answer_auto_t a = ZKS_ANSWER_INIT;
	struct tag tag = { 0 };

	zkc_get(zks_client(z), pk_bytes_str(path), ZKC_NO_WATCH, zks_answer_take, &a);
	bool left = zks_wait(z, &a) == ZK_OK && tag_read(&a.data, &tag);
	if (left && tag.numbering == own->numbering && strcmp(tag.proc.boot, own->proc.boot) == 0) {
		left = !proc_alive(&tag.proc);
	} else if (left) {
		pk_text_auto_t *mark = pk_asprintf("%s" MARK, path);

		left = now_ms - a.stat.ctime > UNMARKED_MS;
		a.done = false;
		zkc_exists(zks_client(z), pk_bytes_str(mark), ZKC_NO_WATCH, zks_answer_take, &a);
		left = zks_wait(z, &a) == ZK_ENONODE && left;
	}
	return left;
}

static int32_t sweep_left(struct zks *z, const struct tag *own, const char *path, int64_t now_ms)
{
	struct walk w = { 0 };
	int32_t err = zks_walk(z, SHARED, 1, &w);

	for (size_t i = 1; err == ZK_OK && i < w.count; i++) {
		const char *one = w.nodes[i].path;

		if (strcmp(one, path) != 0 && is_left(z, one, own, now_ms)) {
			fprintf(stderr, "%s: deletes %s, which a killed run left\n",
				zks_cli(z)->command, one);
			err = sweep(z, one, -1);
		}
	}
	walk_release(&w);
	return err == ZK_ENONODE ? ZK_OK : err;
}

/* ---- begin and end ---- */

static int said(struct pk_err *err)
{
	return pk_err_set(err, PK_EIO, "its directory on the server was not put in order");
}

int bench_folder_begin(struct bench_folder *f, const struct cli *cli, const char *path,
		       struct pk_err *err)
{
	struct zks *z = NULL;
	zks_answer_auto_t a = ZKS_ANSWER_INIT;
	pk_buf_auto_t text = PK_BUF_INIT;
	struct tag own = tag_own();

	*f = (struct bench_folder){ .path = path, .cli = *cli };
	f->cli.set.timeout_ms = f->cli.set.session_ms = TIMEOUT_MS;
	if (zks_open(&z, &f->cli) != CLI_OK)
		return said(err);
	zkc_sync(zks_client(z), pk_bytes_str("/"), zks_answer_take, &a);
	int32_t refused = zks_wait(z, &a);
	f->begun_zxid = a.zxid;
	if (refused == ZK_OK && is_left(z, path, &own, 0))
		refused = sweep(z, path, -1);
	if (refused == ZK_OK)
		refused = zks_create_parents(z, path, zk_acls_open());
	if (refused == ZK_OK) {
		tag_text(&own, &text);
		a.done = false;
		zkc_create(zks_client(z), pk_bytes_str(path), pk_buf_bytes(&text), zk_acls_open(),
			   ZK_CREATE_PERSISTENT, 0, zks_answer_take, &a);
		refused = zks_wait(z, &a);
		refused = refused == ZK_ENODEEXISTS ? ZK_OK : refused;
	}
	if (refused == ZK_OK && strncmp(path, SHARED "/", strlen(SHARED) + 1) == 0)
		refused = sweep_left(z, &own, path, a.stat.ctime);
	int status = refused == ZK_OK ? CLI_OK : zks_refused(z, path, refused);
	return zks_close(z, status) == CLI_OK ? 0 : said(err);
}

int bench_folder_end(struct bench_folder *f, struct pk_err *err)
{
	struct zks *z = NULL;

	if (zks_open(&z, &f->cli) != CLI_OK)
		return said(err);
	int32_t refused = sweep(z, f->path, f->begun_zxid);
	if (refused == ZK_OK)
		refused = sweep_above(z, f->path, f->begun_zxid);
	int status = refused == ZK_OK ? CLI_OK : zks_refused(z, f->path, refused);
	return zks_close(z, status) == CLI_OK ? 0 : said(err);
}
