/*
 * paddock template: fills a file with the addresses of an app, and has its program read the file again.
 */
#include <errno.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/apps/app_io.h"
#include "cli/apps/template_view.h"
#include "cli/local/local_io.h"
#include "cli/table.h"
#include "universe/mustache.h"

#define POLL_MS  1000
#define RETRY_MS 5000

static int check_names(const struct mustache *template, struct pk_err *err)
{
	json_auto_t *known = json_pack("[sssss]", "tasks", "id", "host", "port", "address");
	json_auto_t *names = mustache_names(template);

	DOC_KEYS (names, name) {
		if (!value_lists(known, name) &&
		    strncmp(name, "addresses.", strlen("addresses.")) != 0)
			return pk_err_set(
				err, PK_EINVAL,
				"{{%.60s}} is unknown: within {{#tasks}} and {{/tasks}}, use "
				"id, host, port, address or addresses.PORT_NAME",
				name);
	}
	return 0;
}

static int render(struct remote *r, const struct mustache *template, struct mustache_output *out,
		  size_t *count)
{
	json_auto_t *answer = NULL;
	struct faults faults = { 0 };

	if (app_get(r, r->cli->args.items[0], "?embed=app.tasks&embed=app.readiness", &answer) != 0)
		return r->err.code;
	json_auto_t *view = json_pack("{so}", "tasks", template_tasks(value_at(answer, "app")));

	*count = value_count(view, "tasks");
	if (mustache_render(template, view, out, &faults, &r->err) != 0)
		return r->err.code;
	if (json_object_size(out->absent) > 0)
		return pk_err_set(&r->err, PK_ESTATE,
				  "{{%.60s}} has no value: it must stand within {{#tasks}}, "
				  "and the app must have such a port",
				  json_object_iter_key(json_object_iter(out->absent)));
	return 0;
}

static int reload(const char *command, struct pk_err *err)
{
	char *const argv[] = { (char *)"sh", (char *)"-c", (char *)command, NULL };
	int status, failure;
	pid_t pid;

	if ((failure = posix_spawn(&pid, "/bin/sh", NULL, NULL, argv, environ)) != 0)
		return pk_err_sys(err, failure, "/bin/sh");
	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return pk_err_sys(err, errno, "waitpid");
	return status == 0 ? 0 : pk_err_set(err, PK_EIO, "the command of --reload has failed");
}

/* After a failed reload the old file returns, so that the program can restart and the next round tries again. */
static int replace(const struct cli *c, struct pk_bytes text, size_t count, struct pk_err *err)
{
	const char *path = c->args.items[2];
	pk_buf_auto_t old = PK_BUF_INIT;
	struct stat st;
	bool existed = stat(path, &st) == 0;
	unsigned mode = existed ? st.st_mode & 0777 : 0666;
	int rc = existed ? pk_file_read(path, MUSTACHE_OUTPUT_BYTES_MAX, &old, err) : 0;

	if (rc == 0 && !(existed && pk_bytes_eq(pk_buf_bytes(&old), text)) &&
	    (rc = pk_file_replace(path, text, mode, true, err)) == 0) {
		if (c->set.template_reload == NULL ||
		    (rc = reload(c->set.template_reload, err)) == 0)
			cli_say("%s has %zu task%s now.", path, count, plural(count));
		else if (existed ? pk_file_replace(path, pk_buf_bytes(&old), mode, true, err) == 0
				 : unlink(path) == 0)
			pk_err_wrap(err, "%s is unchanged", path);
	}
	fflush(stdout);
	return rc;
}

static int fill(struct remote *r, const struct mustache *template)
{
	struct mustache_output out = { .is_plain = true };
	size_t count = 0;
	int rc = render(r, template, &out, &count);

	if (rc == 0)
		rc = replace(r->cli, pk_buf_bytes(&out.text), count, &r->err);
	mustache_output_release(&out);
	return rc;
}

/* Only a refused login ends it. Meanwhile the file keeps the last addresses. */
static int follow(struct remote *r, const struct mustache *template)
{
	struct pk_err told = PK_ERR_INIT;

	for (int rc; (rc = fill(r, template)) != PK_EAUTH;
	     local_pause(r->loop, rc == 0 ? POLL_MS : RETRY_MS)) {
		if (rc != 0 && strcmp(told.text, r->err.text) != 0)
			cli_note("%s; trying again", r->err.text);
		told = rc != 0 ? r->err : PK_ERR_INIT;
	}
	return PK_EAUTH;
}

int cmd_template(struct remote *r)
{
	const char *path = r->cli->args.items[1];
	pk_buf_auto_t saved = PK_BUF_INIT, text = PK_BUF_INIT;
	struct mustache *template = NULL;
	int rc = pk_file_read(path, MUSTACHE_BYTES_MAX, &saved, &r->err);

	if (rc == 0 && (pk_text_decode(pk_buf_bytes(&saved), &text, &r->err) != 0 ||
			(template = mustache_parse(pk_buf_bytes(&text), &r->err)) == NULL ||
			check_names(template, &r->err) != 0))
		rc = pk_err_wrap(&r->err, "%s", path);
	if (rc == 0)
		rc = r->cli->set.follow ? follow(r, template) : fill(r, template);
	mustache_free(template);
	return rc;
}
