/* paddock adopt. */
#include "cli/adopt/adopt_io.h"

#include "base/mem.h"
#include "cli/status/health.h"
#include "recipes/election.h"

static int check_servers(struct remote *r, const char *option, const char *servers)
{
	struct health *h = pk_alloc(sizeof(*h));
	int rc = health_parse_servers(h, servers, &r->err);

	health_release(h);
	free(h);
	return rc != 0 ? pk_err_wrap(&r->err, "%s", option) : 0;
}

/* Sets *report to an owned, empty report if the URL is well-formed and has a path. */
static int check_url(struct remote *r, const char *option, const char *text, const char *example,
		     json_t **report)
{
	struct election_url url;

	if (election_url_parse(&url, text, &r->err) != 0)
		return pk_err_wrap(&r->err, "%s", option);
	int rc = check_servers(r, option, url.servers);
	if (rc == 0 && strcmp(url.path, "/") == 0)
		rc = pk_err_set(&r->err, PK_EINVAL, "%s needs a path, as in zk://HOST:2181/%s",
				option, example);
	if (rc == 0 && report != NULL)
		*report = adopt_new(url.servers, url.path, url.auth != NULL);
	election_url_release(&url);
	return rc;
}

static int check_options(struct remote *r, json_t **report)
{
	const struct cli_settings *set = &r->cli->set;

	if (set->zk == NULL)
		return pk_err_set(&r->err, PK_EINVAL,
				  "give the masters' own URL, as in --zk=zk://HOST:2181/mesos; "
				  "Mesos's packages keep it in /etc/mesos/zk");
	if (set->target_zk != NULL && strchr(set->target_zk, '/') != NULL)
		return pk_err_set(&r->err, PK_EINVAL,
				  "--target-zk takes only addresses, as in HOST:2181,HOST:2181");
	int rc = set->target_zk != NULL ? check_servers(r, "--target-zk", set->target_zk) : 0;
	for (size_t i = 0; rc == 0 && i < set->scheduler_urls.count; i++)
		rc = check_url(r, "--scheduler", set->scheduler_urls.items[i], "marathon", NULL);
	return rc == 0 ? check_url(r, "--zk", set->zk, "mesos", report) : rc;
}

static int read_cluster(struct remote *r, json_t *report)
{
	struct adopt_lists lists = { 0 };
	int rc = adopt_read_election(r, report);

	if (rc == 0)
		rc = adopt_read_masters(r, report, &lists);
	if (rc == 0)
		adopt_read_schedulers(r, report, &lists);
	json_decref(lists.agents);
	json_decref(lists.frameworks);
	if (rc == 0)
		rc = adopt_read_stores(r, report);
	if (rc == 0)
		rc = adopt_read_imports(r, report);
	return rc == 0 ? adopt_read_agents(r, report) : rc;
}

int cmd_adopt(struct remote *r)
{
	json_auto_t *report = NULL;
	struct pk_buf text = PK_BUF_INIT;
	int rc = check_options(r, &report);

	if (rc == 0)
		rc = read_cluster(r, report);
	if (rc != 0)
		return rc;
	adopt_finish(report);
	if (r->cli->set.json) {
		doc_print(report);
	} else {
		adopt_format(report, r->cli->set.all_rows, &text);
		cli_print(&text, false);
	}
	return value_count(report, ADOPT_REFUSED) + value_count(report, ADOPT_UNREAD) > 0
		       ? CLI_FAILED
		       : CLI_OK;
}
