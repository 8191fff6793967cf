/* paddock secret set, get, list and rm. The API is DC/OS's /secrets/v1. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "api/secret_name.h"
#include "api/secret_users.h"
#include "api/stamp.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/apps/app_io.h"
#include "cli/gateway_io.h"
#include "cli/security/password_io.h"
#include "cli/table.h"

#define MEDIA_BYTES     "application/octet-stream"
#define READ_BYTES      4096
#define RESTARTED_LABEL "PADDOCK_RESTARTED_AT"

static const char *name_of(const struct remote *r)
{
	return secret_source_name(r->cli->args.count > 0 ? r->cli->args.items[0] : "");
}

/* Sends the request for the secret of the first argument. q.target is the query. */
static int ask(struct remote *r, struct request q, json_t **answer)
{
	return remote_send(r, remote_gateway, q, answer, "/secrets/v1/secret/default/%s%s",
			   remote_encode(r, name_of(r)), q.target != NULL ? q.target : "");
}

/* ---- who uses a secret ---- */

/* Appends {"kind", "id", "definition"} for each user that the caller may see. */
static int find_users(struct remote *r, enum secret_use least, bool with_jobs, json_t *users)
{
	for (const struct secret_user_list *k = secret_user_lists;
	     k < secret_user_lists + SECRET_USER_LISTS; k++) {
		json_auto_t *answer = NULL;

		if (k->is_job && !with_jobs)
			continue;
		int rc = k->is_job ? remote_get(r, remote_gateway, &answer, "/service/metronome%s",
						k->target)
				   : remote_get(r, remote_scheduler, &answer, "%s", k->target);
		if (rc != 0 && r->status != 403)
			return pk_err_wrap(&r->err, "the %ss that use %s are unknown", k->kind,
					   name_of(r));
		DOC_EACH (each, k->member != NULL ? value_at(answer, k->member) : answer)
			if (secret_use_of(each.at, name_of(r)) >= least)
				json_array_append_new(users,
						      json_pack("{ss ss sO}", "kind", k->kind, "id",
								value_str(each.at, k->id),
								"definition", each.at));
	}
	return 0;
}

static void add_users(const json_t *users, struct pk_buf *out)
{
	DOC_EACH (user, users)
		pk_buf_printf(out, "%s%s %s", user.index > 0 ? ", " : "",
			      value_str(user.at, "kind"), value_str(user.at, "id"));
}

/* Marathon's API cannot restart a pod, so a label of the pod is changed. */
static int restart(struct remote *r, const json_t *user)
{
	json_t *definition = value_at(user, "definition");

	if (value_is(user, "kind", "app"))
		return app_restart(r, value_str(user, "id"));
	json_object_set_new(value_ensure(definition, "labels", json_object()), RESTARTED_LABEL,
			    json_string(stamp_time(net_wall_ms()).text));
	return app_deploy(r, definition, "is restarted");
}

/* Stops at the first failure, for the new value may be its cause. */
static int restart_users(struct remote *r)
{
	json_auto_t *users = json_array();
	pk_buf_auto_t left = PK_BUF_INIT;
	int rc = find_users(r, SECRET_DECLARED, false, users);

	if (rc == 0 && json_array_size(users) == 0)
		cli_note("no app or pod that you may see uses it");
	while (rc == 0 && json_array_size(users) > 0)
		if ((rc = restart(r, json_array_get(users, 0))) == 0)
			json_array_remove(users, 0);
	add_users(users, &left);
	if (left.len > 0)
		cli_note("not restarted: %s", pk_buf_str(&left));
	return rc;
}

static void name_stale_users(struct remote *r)
{
	json_auto_t *users = json_array();
	pk_buf_auto_t names = PK_BUF_INIT;

	if (find_users(r, SECRET_IN_ENVIRONMENT, false, users) != 0)
		cli_note("%s", r->err.text);
	add_users(users, &names);
	if (names.len > 0)
		cli_note("running tasks keep the old value in their environment: %s; --restart "
			 "replaces them",
			 pk_buf_str(&names));
}

/* ---- the value ---- */

/* A pipe is allowed, as in --file <(pass show db). */
static int read_all(const char *path, struct pk_buf *value, struct pk_err *err)
{
	FILE *in = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");

	if (in == NULL)
		return pk_err_set(err, PK_EINVAL, "%s: %s", path, strerror(errno));
	while (value->len <= SECRET_VALUE_BYTES_MAX && !feof(in) && !ferror(in))
		value->len += fread(pk_buf_reserve(value, READ_BYTES), 1, READ_BYTES, in);
	int rc = ferror(in) ? pk_err_set(err, PK_EINVAL, "%s: %s", path, strerror(errno)) : 0;
	if (in != stdin)
		pk_ignore(fclose(in), "it was only read");
	if (rc == 0 && value->len > SECRET_VALUE_BYTES_MAX)
		return pk_err_set(err, PK_EINVAL, "a secret has at most %u KiB",
				  SECRET_VALUE_BYTES_MAX >> 10);
	return rc;
}

static bool is_text(struct pk_bytes value)
{
	json_auto_t *text = json_stringn((const char *)value.data, value.len);

	return text != NULL && memchr(value.data, '\0', value.len) == NULL;
}

/* Returns the length of the line end if the value is one line of text with its end, and else 0. */
static size_t line_end_of(struct pk_buf *value)
{
	size_t line = strcspn(pk_buf_str(value), "\r\n");
	struct pk_bytes end = pk_bytes(value->data + line, value->len - line);

	return is_text(pk_buf_bytes(value)) && (pk_bytes_is(end, "\n") || pk_bytes_is(end, "\r\n"))
		       ? end.len
		       : 0;
}

/* Editors and shells add bytes that nobody sees. They are kept, since they may be meant. */
static void note_invisible_bytes(struct pk_buf *value)
{
	struct pk_bytes all = pk_bytes(pk_buf_str(value), value->len), unmarked = all;
	struct pk_bytes visible = pk_text_trim(all);

	if (pk_text_unmark(&unmarked, NULL) != 0)
		cli_note("the value looks like UTF-16 or UTF-32 text, and is kept in that form");
	else if (unmarked.len != all.len)
		cli_note("the value keeps the byte order mark at its start");
	else if (is_text(all) && pk_text_line(visible).len == visible.len &&
		 visible.len + line_end_of(value) != all.len)
		cli_note("the value keeps the blanks or empty lines around its text");
}

static int read_value(struct remote *r, struct pk_buf *value)
{
	const char *file = r->cli->set.secret_file;

	if (file == NULL && isatty(STDIN_FILENO))
		return password_read(NULL, "Value", true, value, &r->err);
	if (read_all(file != NULL ? file : "-", value, &r->err) != 0)
		return r->err.code;
	size_t end = line_end_of(value);
	if (file != NULL && end > 0)
		cli_note("the value keeps the line break at its end; without --file, one line on "
			 "standard input loses it");
	if (file != NULL)
		return 0;
	value->len -= end;
	if (value->len == 0)
		return pk_err_set(&r->err, PK_EINVAL,
				  "standard input is empty; --file /dev/null sets an empty value");
	if (end > 0)
		cli_note("the line break at the end is not part of the value; --file - keeps it");
	return 0;
}

/* ---- the commands ---- */

/* Sets *created if there was no such secret. A caller who may only create secrets gets 403 for the PATCH. */
static int store(struct remote *r, struct pk_bytes value, bool *created)
{
	json_auto_t *body = is_text(value) ? json_pack("{ss%}", "value", value.data, value.len)
					   : NULL;
	struct request q = { .method = "PATCH", .json = body };

	if (body == NULL) {
		q.bytes = value;
		q.media = MEDIA_BYTES;
	}
	int rc = ask(r, q, NULL);
	*created = r->status == 404 || r->status == 403;
	q.method = "PUT";
	return *created ? ask(r, q, NULL) : rc;
}

int cmd_secret_set(struct remote *r)
{
	pk_buf_auto_t value = PK_BUF_INIT;
	bool created = false;

	if (r->cli->args.count > 1 || strchr(name_of(r), '=') != NULL)
		return pk_err_set(
			&r->err, PK_EINVAL,
			"other users can read a command line: give only the name, and then "
			"type the value, pipe it in, or use --file");
	if (secret_name_check(name_of(r), &r->err) != 0 || read_value(r, &value) != 0)
		return r->err.code;
	note_invisible_bytes(&value);
	int rc = store(r, pk_bytes(pk_buf_str(&value), value.len), &created);
	if (rc != 0)
		return rc;
	if (r->cli->set.json)
		doc_print_line(json_pack("{ss sb}", "name", name_of(r), "created", created));
	else
		cli_say("%s is %s", name_of(r), created ? "created" : "changed");
	if (r->cli->set.restart_users)
		return restart_users(r);
	if (!created)
		name_stale_users(r);
	return 0;
}

int cmd_secret_get(struct remote *r)
{
	if (!secret_name_is_external(name_of(r)) && secret_name_check(name_of(r), &r->err) != 0)
		return r->err.code;
	int rc = ask(r, (struct request){ .method = "GET", .media = MEDIA_BYTES }, NULL);
	if (rc != 0)
		return rc;
	bool ends_line = r->body.len > 0 && r->body.data[r->body.len - 1] == '\n';
	cli_print(&r->body, isatty(STDOUT_FILENO) && !ends_line);
	return 0;
}

int cmd_secret_list(struct remote *r)
{
	json_auto_t *answer = NULL;
	int rc = ask(r, (struct request){ .target = "?list=true" }, &answer);

	if (rc == 0 && r->cli->set.json)
		doc_print(value_at(answer, "secrets"));
	if (rc != 0 || r->cli->set.json)
		return rc;
	struct table t = table_new("name type changed by");
	DOC_EACH (secret, value_at(answer, "secrets")) {
		table_text(&t, value_str(secret.at, "name"));
		table_text(&t, value_flag(secret.at, "binary") ? "binary" : "text");
		table_members(&t, secret.at, "updated author");
	}
	table_print(&t, "no secrets; paddock secret set NAME makes one");
	return 0;
}

int cmd_secret_rm(struct remote *r)
{
	json_auto_t *users = json_array();
	pk_buf_auto_t names = PK_BUF_INIT;
	bool force = r->cli->set.force_secret;

	if (secret_name_check(name_of(r), &r->err) != 0)
		return r->err.code;
	int rc = find_users(r, SECRET_DECLARED, true, users);
	add_users(users, &names);
	if (rc == 0 && names.len > 0 && !force)
		rc = pk_err_set(
			&r->err, PK_ESTATE,
			"%s is used by %.300s; after --force their new tasks would wait for it",
			name_of(r), pk_buf_str(&names));
	if (rc == 0 || force)
		rc = ask(r, (struct request){ .method = "DELETE" }, NULL);
	if (rc == 0 && names.len > 0)
		cli_note("new tasks will wait for it: %s", pk_buf_str(&names));
	if (rc == 0 && r->cli->set.json)
		doc_print_line(json_pack("{ss sb}", "name", name_of(r), "removed", true));
	else if (rc == 0)
		cli_say("%s is removed", name_of(r));
	return rc;
}

static int change_sharing(struct remote *r, bool shares)
{
	const char *given = r->cli->args.items[1],
		   *slash = *given == '/' || *given == '\0' ? "" : "/";

	if (secret_name_check(name_of(r), &r->err) != 0)
		return r->err.code;
	int rc = remote_send(r, remote_gateway,
			     (struct request){ .method = shares ? "PUT" : "DELETE" }, NULL,
			     "/secrets/v1/sharing/%s?path=%s%s", remote_encode(r, name_of(r)),
			     slash, remote_encode(r, given));
	if (rc == 0 && r->cli->set.json)
		doc_print_line(json_pack("{ss ss+ sb}", "name", name_of(r), "path", slash, given,
					 "shared", shares));
	else if (rc == 0)
		cli_say("%s is %sshared with %s%s", name_of(r), shares ? "" : "not ", slash, given);
	if (rc == 0 && !shares)
		cli_note("running tasks still know the value; paddock secret set %s --restart "
			 "changes it",
			 name_of(r));
	return rc;
}

int cmd_secret_share(struct remote *r)
{
	return change_sharing(r, true);
}

int cmd_secret_unshare(struct remote *r)
{
	return change_sharing(r, false);
}
