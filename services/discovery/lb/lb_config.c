#include "discovery/lb/lb_config.h"
#include "api/own_login_io.h"
#include "base/mem.h"

static const struct pk_opt rows[] = {
#define KEY(...) PK_OPT_ROW(struct lb_config, __VA_ARGS__)
#include "discovery/lb/lb_options.tbl"
};

static const struct pk_settings_other others[] = {
	{ "sse", NULL, "Which apps", "the scheduler's events are always followed" },
	{ "health_check", NULL, "Which apps", "only healthy tasks are ever served" },
	{ "haproxy_map", NULL, "HAProxy", "virtual hosts are routed by ACLs" },
	{ "haproxy_config", "", "HAProxy", "the configuration is haproxy.cfg in --work_dir" },
	{ "command", "", "HAProxy", "paddock-lb starts and reloads HAProxy itself; see --haproxy" },
	{ "dont_bind_http_https", "false", "HAProxy", "use --http_port=0 --https_port=0" },
	{ "group_https_by_vhost", "false", "HAProxy",
	  "put the certificates in a folder of --ssl_certs: HAProxy chooses by SNI" },
};

static const struct pk_spelling spellings[] = {
	PK_SPELL_LOG_LEVEL("log_level"),
	PK_SPELL_LOG_FORMAT("log_format"),
	{ "credential", "auth_credentials", own_login_pair, false },
	{ 0 },
};

const struct pk_settings_table lb_settings = {
	.opts = rows,
	.opts_count = PK_COUNT(rows),
	.others = others,
	.others_count = PK_COUNT(others),
	.own_prefix = "paddock.",
	.unknown = "paddock-lb has no such flag; see --help",
	.spellings = spellings,
};

bool lb_config_has_certificates(const struct lb_config *c)
{
	return c->certs != NULL || c->certificate_list != NULL;
}

char *lb_config_path(const struct lb_config *c, const char *name)
{
	return pk_asprintf("%s/%s", c->runtime_dir != NULL ? c->runtime_dir : c->work_dir, name);
}

char *lb_config_haproxy_path(const struct lb_config *c, const char *name)
{
	return c->runtime_dir != NULL ? lb_config_path(c, name) : pk_strdup(name);
}

static const char *acme_fault(const struct lb_config *c)
{
	if (c->acme_directory == NULL)
		return c->acme_email != NULL || c->acme_ca_file != NULL ||
				       c->acme_account_key != NULL
			       ? "the flags of ACME have no effect without --acme_directory"
			       : NULL;
	if (strncmp(c->acme_directory, "https://", strlen("https://")) != 0)
		return "--acme_directory must be the https:// URL of an ACME server's directory";
	if (c->acme_email != NULL &&
	    (strchr(c->acme_email, '@') == NULL || strpbrk(c->acme_email, " ,\"\\") != NULL))
		return "--acme_email must be one mail address";
	if (c->acme_ca_file != NULL && c->acme_ca_file[0] != '/')
		return "--acme_ca_cert must be an absolute path";
	if (!c->balance || c->http_port == 0 || c->https_port == 0)
		return "--acme_directory needs HAProxy with both --http_port and --https_port";
	return NULL;
}

int lb_config_check(struct lb_config *c, struct pk_err *err)
{
	if (c->balance && c->groups.count == 0)
		return pk_err_set(err, PK_EINVAL,
				  "say which apps to serve: --group=external for those with that "
				  "HAPROXY_GROUP, --group='*' for all");
	if (!c->balance && c->consul == NULL && c->etcd == NULL)
		return pk_err_set(err, PK_EINVAL,
				  "--no-balance leaves nothing to do without --consul or --etcd");
	if (c->runtime_dir != NULL &&
	    (c->runtime_dir[0] != '/' || strpbrk(c->runtime_dir, " \t\n'\"#\\") != NULL))
		return pk_err_set(
			err, PK_EINVAL,
			"--runtime_dir must be an absolute path without blanks, quotes, # or \\");
	if (acme_fault(c) != NULL)
		return pk_err_set(err, PK_EINVAL, "%s", acme_fault(c));
	return vip_network_parse(&c->vips, c->vip_network, err);
}
