/*
 * paddock cp: the container's tar packs or unpacks, with the task's own user and mounts. A child process does the
 * local half, at the other end of a pipe.
 */
#include <errno.h>
#include <libgen.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/tasks/copy_archive_io.h"
#include "cli/tasks/exec_io.h"

struct copy { /* owns its members */
	bool is_upload;
	json_t *task;
	char *local;
	char *directory, *name; /* in the container; the name begins with "./" */
};

/* Returns the colon of APP:PATH, or NULL for a local path. */
static const char *colon_of(const char *word)
{
	return word[0] == '.' || word[0] == ':' || access(word, F_OK) == 0 ? NULL
									   : strchr(word, ':');
}

/* Returns owned: the prefix, and then the dirname or the basename of the path. */
static char *part_of(const char *prefix, const char *path, char *(*part)(char *))
{
	pk_text_auto_t *copy = pk_strdup(path);

	return pk_asprintf("%s%s", prefix, part(copy));
}

static int run_inside(struct remote *r, const struct copy *c, const char **words, size_t count,
		      int pipe_end)
{
	int rc = exec_run(r, c->task,
			  &(struct exec_opts){ "cp", (char **)words, count,
					       c->is_upload ? pipe_end : -1,
					       c->is_upload ? STDERR_FILENO : pipe_end });

	if (rc == EXEC_NOT_FOUND)
		return pk_err_set(&r->err, PK_ESTATE,
				  "the container needs the program %s for this; paddock volume "
				  "export and import do not",
				  words[0]);
	return rc;
}

static int plan_upload(struct remote *r, struct copy *c, const char *source, const char *target)
{
	const char *test[] = { "test", "-d", target };

	c->local = realpath(source, NULL);
	if (c->local == NULL)
		return pk_err_set(&r->err, PK_ESTATE, "%s: %s", source, strerror(errno));
	int status = target[strlen(target) - 1] == '/' ? 0
						       : run_inside(r, c, test, PK_COUNT(test), -1);

	c->directory = status == 0 ? pk_strdup(target) : part_of("", target, dirname);
	c->name = part_of("./", status == 0 ? source : target, basename);
	return status < 0 ? status : 0;
}

static int plan_download(struct remote *r, struct copy *c, const char *source, const char *target)
{
	struct stat about;
	bool is_directory = stat(target, &about) == 0 && S_ISDIR(about.st_mode);

	c->directory = part_of("", source, dirname);
	c->name = part_of("./", source, basename);
	c->local = pk_asprintf("%s%s", target, is_directory ? c->name + 1 : "");
	if (!is_directory && target[strlen(target) - 1] == '/')
		return pk_err_set(&r->err, PK_ESTATE, "there is no directory %s", target);
	return 0;
}

static int transfer(struct remote *r, const struct copy *c)
{
	const char *tar[] = {
		"tar", c->is_upload ? "-xof" : "-cf", "-", "-C", c->directory, c->name
	};
	struct copy_child child;

	if (strcmp(c->name, "./..") == 0 || strcmp(c->name, ".//") == 0)
		return pk_err_set(&r->err, PK_EINVAL,
				  "%s cannot be copied: give a directory by its name", c->name + 2);
	if (copy_archive_start(&child, c->local, c->name, c->is_upload, &r->err) != 0)
		return r->err.code;
	int rc = run_inside(r, c, tar, PK_COUNT(tar) - c->is_upload, child.fd);
	bool is_whole = copy_archive_finish(&child);

	if (rc < 0 && r->err.code != PK_ECLOSED)
		return rc;
	return rc == 0 && is_whole ? 0 : pk_err_set(&r->err, PK_ESTATE, "the copy is not complete");
}

int cmd_cp(struct remote *r)
{
	const char *source = r->cli->args.items[0], *target = r->cli->args.items[1];
	struct copy c = { .is_upload = colon_of(source) == NULL };
	const char *remote = c.is_upload ? target : source, *colon = colon_of(remote);

	if (colon == NULL || *target == '\0' || (!c.is_upload && colon_of(target) != NULL))
		return pk_err_set(&r->err, PK_EINVAL,
				  "write one side as APP:PATH and the other as a local path; begin "
				  "a local path that has a colon with ./");
	pk_text_auto_t *word = pk_strndup(remote, (size_t)(colon - remote));
	const char *path = colon[1] != '\0' ? colon + 1 : ".";
	int rc = task_find_running(r, word, &c.task);

	if (rc == 0)
		rc = c.is_upload ? plan_upload(r, &c, source, path)
				 : plan_download(r, &c, path, target);
	if (rc == 0)
		rc = transfer(r, &c);
	json_decref(c.task);
	free(c.local);
	free(c.directory);
	free(c.name);
	return rc;
}
