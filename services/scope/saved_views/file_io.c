/*
 * The collection of a single app: WORK_DIR/shelf.json, which is replaced whole and synced before a write is answered.
 */
#include "base/file.h"
#include "base/mem.h"
#include "past/worker_io.h"
#include "saved_views/saved_views_io.h"

#define FORMAT         1
#define FILE_BYTES_MAX (64u << 20)

struct file_saved_views {
	struct saved_views saved_views;
	struct worker *worker;
	char *path;
	size_t waiting;
};

struct save {
	struct job job;
	struct file_saved_views *saved_views;
	json_t *changes, *entries; /* the second is the table after the changes */
	struct pk_buf text;
	const char *path;
	struct pk_err err;
	saved_views_done_f *done; /* NULL once it has been called */
	void *arg;
};

static void save_begin(struct job *job)
{
	struct save *s = (struct save *)job;
	const char *key;
	json_t *value;

	s->entries = json_copy(s->saved_views->saved_views.entries);
	json_object_foreach (s->changes, key, value) {
		if (json_is_null(value))
			json_object_del(s->entries, key);
		else
			json_object_set(s->entries, key, value);
	}
	pk_buf_printf(&s->text, "{\"format\":%d,\"entries\":", FORMAT);
	value_format(s->entries, &s->text);
	pk_buf_add_str(&s->text, "}\n");
}

static void save_work(struct job *job)
{
	struct save *s = (struct save *)job;

	pk_ignore(pk_file_replace(s->path, pk_buf_bytes(&s->text), 0600, true, &s->err),
		  "save_done reads the error");
}

static void save_done(struct job *job)
{
	struct save *s = (struct save *)job;
	struct saved_views *saved_views = &s->saved_views->saved_views;

	if (s->err.code == 0) {
		json_decref(saved_views->entries);
		saved_views->entries = json_incref(s->entries);
		saved_views->revision++;
	}
	s->saved_views->waiting--;
	s->done(s->arg, s->err.code != 0 ? &s->err : NULL);
	s->done = NULL;
}

static void save_free(struct job *job)
{
	struct save *s = (struct save *)job;

	if (s->done != NULL)
		s->done(s->arg, &(struct pk_err){ PK_ECLOSED, "the app is stopping" });
	json_decref(s->changes);
	json_decref(s->entries);
	pk_buf_release(&s->text);
	free(s);
}

static void write_changes(struct saved_views *saved_views, json_t *changes,
			  saved_views_done_f *done, void *arg)
{
	struct file_saved_views *f = (struct file_saved_views *)saved_views;

	if (f->waiting == SAVED_VIEWS_WRITES_MAX) {
		json_decref(changes);
		done(arg, &(struct pk_err){ PK_ELIMIT, "too many changes wait for the disk" });
		return;
	}
	struct save *s = pk_alloc(sizeof(*s));

	*s = (struct save){
		.job = { .begin = save_begin,
			 .work = save_work,
			 .done = save_done,
			 .free = save_free },
		.saved_views = f,
		.changes = changes,
		.path = f->path,
		.done = done,
		.arg = arg,
	};
	f->waiting++;
	worker_add(f->worker, &s->job);
}

static void close_saved_views(struct saved_views *saved_views)
{
	struct file_saved_views *f = (struct file_saved_views *)saved_views;

	worker_free(f->worker);
	json_decref(saved_views->entries);
	free(f->path);
	free(f);
}

/* Returns the owned entries of the file, or NULL. People have saved them, so an unusable file is never overwritten. */
static json_t *load(const char *path, struct pk_err *err)
{
	struct pk_buf text = PK_BUF_INIT;
	int rc = pk_file_read(path, FILE_BYTES_MAX, &text, err);
	json_auto_t *file = rc == 0 ? value_parse(pk_buf_bytes(&text), NULL) : NULL;

	pk_buf_release(&text);
	if (rc != 0)
		return rc == PK_ENOENT ? json_object() : NULL;
	if (value_int(file, "format") == FORMAT && json_is_object(value_at(file, "entries")))
		return json_incref(value_at(file, "entries"));
	pk_err_set(err, PK_ECORRUPT,
		   "%s %s. It holds the saved views and tags; move it away to start without them",
		   path,
		   value_int(file, "format") > FORMAT ? "was written by a later version of Paddock"
						      : "is damaged");
	return NULL;
}

struct saved_views *saved_views_open_file(struct net_loop *l, const char *work_dir,
					  struct pk_err *err)
{
	struct file_saved_views *f = pk_alloc(sizeof(*f));

	f->path = pk_asprintf("%s/shelf.json", work_dir);
	f->saved_views = (struct saved_views){ .entries = load(f->path, err),
					       .revision = 1,
					       .write = write_changes,
					       .close = close_saved_views };
	if (f->saved_views.entries != NULL && (f->worker = worker_new(l, err)) != NULL)
		return &f->saved_views;
	close_saved_views(&f->saved_views);
	return NULL;
}
