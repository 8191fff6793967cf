#include "logs/config.h"

#include <strings.h>

#include "base/base64.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/url.h"

#define SYSLOG_TLS_PORT    6514
#define SYSLOG_TCP_PORT    514
#define ELASTICSEARCH_PORT 9200
#define RELP_PORT          2514
#define SPLUNK_PORT        8088
#define INDEX_CHARACTERS   "abcdefghijklmnopqrstuvwxyz0123456789._-"
#define BULK_PATH          "/_bulk"
#define BULK_QUERY         "?filter_path=errors,items.*.status,items.*.error.type,items.*.error.reason"
#define COLLECTOR_PATH     "/services/collector"

static const struct pk_opt rows[] = {
#define KEY(...) PK_OPT_ROW(struct logs_options, __VA_ARGS__)
#include "logs/options.tbl"
};

static const struct pk_spelling spellings[] = {
	PK_SPELL_LOG_LEVEL("log_level"),
	PK_SPELL_LOG_FORMAT("log_format"),
	{ 0 },
};

const struct pk_settings_table logs_settings = {
	.opts = rows,
	.opts_count = PK_COUNT(rows),
	.own_prefix = "paddock.",
	.unknown = "paddock-logs has no such flag; see --help",
	.spellings = spellings,
};

static struct receiver *add_receiver(struct receivers *all, const char *name, struct format format)
{
	struct receiver *r = &all->all[all->count++];

	*r = (struct receiver){ .format = format, .name = name };
	return r;
}

/* Returns whether the text begins with the scheme, and skips the scheme if so. */
static bool skip_scheme(const char **text, const char *scheme)
{
	bool has = strncasecmp(*text, scheme, strlen(scheme)) == 0;

	*text += has ? strlen(scheme) : 0;
	return has;
}

static int add_syslog(struct receivers *all, const struct logs_options *o, struct pk_err *err)
{
	struct receiver *r = add_receiver(
		all, "syslog",
		(struct format){ FORMAT_SYSLOG, .message_bytes_max = (size_t)o->syslog_bytes });
	const char *text = o->syslog;
	struct pk_url url;

	if (skip_scheme(&text, "udp://"))
		return pk_err_set(
			err, PK_EINVAL,
			"--syslog: UDP loses lines without telling; use tls:// or tcp://");
	r->uses_relp = strncasecmp(text, "relp", strlen("relp")) == 0 &&
		       strstr(text, "://") != NULL;
	r->uses_tls = skip_scheme(&text, "tls://") || skip_scheme(&text, "tcp+tls://") ||
		      skip_scheme(&text, "relp+tls://") ||
		      !(skip_scheme(&text, "tcp://") || skip_scheme(&text, "relp://"));
	r->format.ends_lines = o->syslog_framing != 0;
	if (strstr(text, "://") != NULL || !pk_url_parse(text, &url) || url.login.len > 0 ||
	    url.path[strspn(url.path, "/")] != '\0')
		return pk_err_set(err, PK_EINVAL,
				  "--syslog must be tls://HOST[:PORT] or tcp://HOST[:PORT], or the "
				  "same with relp+tls:// or relp://");
	memcpy(r->host, url.host, sizeof(r->host));
	r->port = url.port != 0  ? url.port
		  : r->uses_relp ? RELP_PORT
		  : r->uses_tls  ? SYSLOG_TLS_PORT
				 : SYSLOG_TCP_PORT;
	return 0;
}

static bool is_printable(struct pk_bytes text)
{
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] <= ' ' || text.data[i] > '~')
			return false;
	}
	return text.len > 0;
}

/* Reads the server's URL. People also paste the endpoint's, so the path ends before `endpoint`. */
static int set_url(struct receiver *r, const char *text, uint16_t usual_port, const char *endpoint,
		   const char *rest, struct pk_err *err)
{
	struct pk_url url;

	if (!is_printable(pk_bytes_str(text)) || !pk_url_parse(text, &url) ||
	    strpbrk(url.path, "?#") != NULL)
		return pk_err_set(err, PK_EINVAL,
				  "--%s must be a URL such as https://HOST:%u, without a query",
				  r->name, usual_port);
	if (url.login.len > 0)
		return pk_err_set(
			err, PK_EINVAL,
			"--%s holds a login, which others could see there: put it into a file, "
			"and name the file as --%s=file://PATH",
			r->name,
			r->format.kind == FORMAT_SPLUNK ? "splunk_token" : "elasticsearch_login");
	const char *found = strstr(url.path, endpoint);
	size_t len = found != NULL ? (size_t)(found - url.path) : strlen(url.path);

	while (len > 0 && url.path[len - 1] == '/')
		len--;
	memcpy(r->host, url.host, sizeof(r->host));
	r->port = url.port != 0 || url.http || url.https ? pk_url_port(&url) : usual_port;
	r->uses_tls = !url.http;
	r->target = pk_asprintf("%.*s%s%s", (int)len, url.path, endpoint, rest);
	return 0;
}

static int set_token(struct receiver *r, const char *flag, const char *scheme, const char *text,
		     struct pk_err *err)
{
	struct pk_bytes token = pk_text_trim(pk_bytes_str(text));

	if (!is_printable(token))
		return pk_err_set(err, PK_EINVAL, "--%s must be one word, without \"%s\" before it",
				  flag, scheme);
	r->authorization = pk_asprintf("%s %.*s", scheme, (int)token.len, (const char *)token.data);
	return 0;
}

static int set_login(struct receiver *r, const char *text, struct pk_err *err)
{
	struct pk_bytes login = pk_text_line(pk_bytes_str(text));
	struct pk_buf encoded = PK_BUF_INIT;

	if (memchr(login.data, ':', login.len) == NULL)
		return pk_err_set(err, PK_EINVAL, "--elasticsearch_login must be USER:PASSWORD");
	pk_base64_encode(login, &encoded);
	r->authorization = pk_asprintf("Basic %s", pk_buf_str(&encoded));
	pk_buf_release(&encoded);
	return 0;
}

static int add_elasticsearch(struct receivers *all, const struct logs_options *o,
			     struct pk_err *err)
{
	const char *index = o->elasticsearch_index;
	struct receiver *r = add_receiver(all, "elasticsearch",
					  (struct format){ FORMAT_ELASTICSEARCH, .index = index,
							   .omits_date = !o->elasticsearch_daily });

	if (index[strspn(index, INDEX_CHARACTERS)] != '\0' || strchr("._-", *index) != NULL)
		return pk_err_set(
			err, PK_EINVAL,
			"--elasticsearch_index: '%s' may have only lower-case letters and "
			"digits, and after the first also . _ -",
			index);
	if (o->elasticsearch_login != NULL && o->elasticsearch_key != NULL)
		return pk_err_set(
			err, PK_EINVAL,
			"give only one of --elasticsearch_login and --elasticsearch_api_key");
	if (set_url(r, o->elasticsearch, ELASTICSEARCH_PORT, BULK_PATH, BULK_QUERY, err) != 0)
		return err->code;
	if (o->elasticsearch_key != NULL)
		return set_token(r, "elasticsearch_api_key", "ApiKey", o->elasticsearch_key, err);
	return o->elasticsearch_login != NULL ? set_login(r, o->elasticsearch_login, err) : 0;
}

static int add_splunk(struct receivers *all, const struct logs_options *o, struct pk_err *err)
{
	struct receiver *r = add_receiver(
		all, "splunk", (struct format){ FORMAT_SPLUNK, .index = o->splunk_index });

	if (set_url(r, o->splunk, SPLUNK_PORT, COLLECTOR_PATH, "/event", err) != 0)
		return err->code;
	r->tls_name = o->splunk_name;
	if (o->splunk_token == NULL)
		return pk_err_set(err, PK_EINVAL, "--splunk needs --splunk_token=file://PATH");
	return set_token(r, "splunk_token", "Splunk", o->splunk_token, err);
}

static bool is_set(const char *text)
{
	return text != NULL && *text != '\0';
}

/* Refuses the flags that could have no effect. */
static int check_needs(const struct receivers *all, const struct logs_options *o,
		       struct pk_err *err)
{
	bool uses_tls = false;

	for (size_t i = 0; i < all->count; i++)
		uses_tls = uses_tls || all->all[i].uses_tls;
	const struct {
		const char *flag, *value, *need;
		bool is_met;
	} needs[] = {
		{ "elasticsearch_login", o->elasticsearch_login, "--elasticsearch",
		  is_set(o->elasticsearch) },
		{ "elasticsearch_api_key", o->elasticsearch_key, "--elasticsearch",
		  is_set(o->elasticsearch) },
		{ "splunk_token", o->splunk_token, "--splunk", is_set(o->splunk) },
		{ "splunk_index", o->splunk_index, "--splunk", is_set(o->splunk) },
		{ "splunk_server_name", o->splunk_name, "--splunk with https://",
		  is_set(o->splunk) && all->all[all->count - 1].uses_tls },
		{ "syslog_framing", o->syslog_framing != 0 ? "line" : NULL,
		  "--syslog with tls:// or tcp://", is_set(o->syslog) && !all->all[0].uses_relp },
		{ "ca_file", o->ca_file, "a receiver with tls:// or https://", uses_tls },
		{ "cert_file", o->cert_file, "a receiver with tls:// or https://", uses_tls },
		{ "key_file", o->key_file, "--cert_file", is_set(o->cert_file) },
		{ "journal_dir", o->journal_dir, "--units", is_set(o->units) },
	};

	for (size_t i = 0; i < PK_COUNT(needs); i++) {
		if (needs[i].value != NULL && !needs[i].is_met)
			return pk_err_set(err, PK_EINVAL, "--%s needs %s", needs[i].flag,
					  needs[i].need);
	}
	return 0;
}

int receivers_init(struct receivers *out, const struct logs_options *o, struct pk_err *err)
{
	*out = (struct receivers){ 0 };
	if ((o->syslog != NULL && add_syslog(out, o, err) != 0) ||
	    (o->elasticsearch != NULL && add_elasticsearch(out, o, err) != 0) ||
	    (o->splunk != NULL && add_splunk(out, o, err) != 0) || check_needs(out, o, err) != 0)
		return err->code;
	if (out->count == 0)
		return pk_err_set(err, PK_EINVAL,
				  "name a receiver with --syslog, --elasticsearch or --splunk");
	if (!is_set(o->agent_dirs) && !is_set(o->units) && !is_set(o->files))
		return pk_err_set(
			err, PK_EINVAL,
			"name what is forwarded with --agent_work_dir, --units or --files");
	return 0;
}

void receivers_release(struct receivers *r)
{
	for (size_t i = 0; i < r->count; i++) {
		free(r->all[i].target);
		free(r->all[i].authorization);
	}
	r->count = 0;
}
