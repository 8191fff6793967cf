#include "cli/local/up_logs_io.h"

#include <fnmatch.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "cli/local/daemons_io.h"
#include "cli/local/local_io.h"

#define FOLDER    "logs.1"
#define FILE_URL  "file://"
#define FILE_MODE 0640

struct setting {
	char name[64]; /* without dashes before it, and with _ for - */
	const char *value;
};

static struct setting setting_of(const char *text)
{
	struct setting s = { "", strchr(text, '=') };

	text += strspn(text, "-");
	for (size_t i = 0; s.value != NULL && text + i < s.value && i + 1 < sizeof(s.name); i++)
		s.name[i] = text[i] == '-' ? '_' : text[i];
	s.value = s.value != NULL ? s.value + 1 : "";
	return s;
}

static bool is_off(const struct pk_strs *settings)
{
	return settings->count == 1 && strcmp(settings->items[0], "off") == 0;
}

static bool names_file(const char *value)
{
	return strncmp(value, FILE_URL, strlen(FILE_URL)) == 0;
}

/* Lets the forwarder judge the settings, so that wrong ones never replace those that work. It prints
 * the cause itself. */
static int try_settings(const struct pk_strs *settings, struct pk_err *err)
{
	pk_strs_auto_t words = pk_strs_split(
		"paddock-logs --check --agent_work_dir=/ --log_level=error", " ");

	for (size_t i = 0; i < settings->count; i++) {
		struct setting s = setting_of(settings->items[i]);

		pk_strs_printf(&words, "--%s=%s", s.name, s.value);
	}
	int rc = local_run(pk_strs_argv(&words), err);
	if (rc > 0)
		return pk_err_set(err, PK_EINVAL,
				  "paddock-logs refuses these --logs, so nothing was changed");
	return rc;
}

int up_logs_check(const struct pk_strs *settings, struct pk_err *err)
{
	for (size_t i = 0; i < settings->count && !is_off(settings); i++) {
		struct setting s = setting_of(settings->items[i]);

		if (s.name[0] == '\0' || *s.value == '\0' ||
		    strpbrk(settings->items[i], "\r\n") != NULL)
			return pk_err_set(err, PK_EINVAL,
					  "--logs takes a flag of paddock-logs, as in --logs "
					  "syslog=tls://logs.example.org, or the word off alone");
		bool is_secret = fnmatch("*_@(login|api_key|token)", s.name, FNM_EXTMATCH) == 0 ||
				 fnmatch("*:*@*", s.value, 0) == 0;
		if (is_secret && !names_file(s.value))
			return pk_err_set(
				err, PK_EINVAL,
				"--logs %s holds a secret, which other users can see on a command "
				"line: give elasticsearch_login, elasticsearch_api_key or "
				"splunk_token as file://PATH",
				s.name);
	}
	return settings->count > 0 && !is_off(settings) ? try_settings(settings, err) : 0;
}

/* The daemon works in the cluster's folder, so a relative path gets our folder before it. */
static void add_line(struct pk_buf *out, struct setting s, const char *here)
{
	const char *prefix = names_file(s.value) ? FILE_URL : "", *rest = s.value + strlen(prefix);
	bool is_path = *prefix != '\0' || fnmatch("*_file", s.name, 0) == 0;
	bool is_relative = is_path && *rest != '/' && here != NULL;

	pk_buf_printf(out, "--%s=%s%s%s%s\n", s.name, prefix, is_relative ? here : "",
		      is_relative ? "/" : "", rest);
}

static int save(const char *folder, const char *path, const struct pk_strs *settings,
		struct pk_err *err)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	pk_text_auto_t *here = getcwd(NULL, 0);

	for (size_t i = 0; i < settings->count; i++)
		add_line(&text, setting_of(settings->items[i]), here);
	int rc = pk_dir_make(folder, FILE_DIR_MODE, err);
	return rc == 0 ? pk_file_replace(path, pk_buf_bytes(&text), FILE_MODE, true, err) : rc;
}

/* Its folder stays, so that forwarding can go on later where it has stopped. */
static int remove_forwarder(struct cluster *c, struct pk_err *err)
{
	size_t kept = c->count;

	for (size_t i = c->count; i < cluster_total(c); i++) {
		if (c->servers[i].kind != &daemon_kinds[DAEMON_LOGS])
			c->servers[kept++] = c->servers[i];
	}
	c->daemon_count = kept - c->count;
	return cluster_save(c, err);
}

int up_logs_plan(struct cluster *c, const struct pk_strs *settings, struct pk_err *err)
{
	pk_text_auto_t *folder = pk_asprintf("%s/" FOLDER, c->dir),
		       *path = pk_asprintf("%s/flags", folder);
	bool had = daemons_count(c, DAEMON_LOGS) > 0;

	if (is_off(settings))
		pk_ignore(unlink(path), "forwarding may be off already");
	else if (settings->count > 0 && save(folder, path, settings, err) != 0)
		return err->code;
	bool wanted = access(path, F_OK) == 0;
	if (settings->count > 0 || !wanted)
		daemons_stop_kind(c, DAEMON_LOGS);
	if (wanted == had)
		return 0;
	daemons_stop_kind(c, DAEMON_GATEWAY); /* it lists the forwarder for Prometheus */
	return wanted ? daemons_add(c, DAEMON_LOGS, 1, err) : remove_forwarder(c, err);
}
