#include "survey/public.h"

static const struct public_row {
	const char *kinds, *ports, *what, *reason;
} rows[] = {
#define PUBLIC(...) { __VA_ARGS__ },
#include "survey/public.tbl"
};

#define MESOS_GETS "/state /flags /metrics/snapshot /files/debug /version"

static const struct exposure exposures[] = {
	{ "master", "http", "/mesos", "/ /slaves " MESOS_GETS, "/api/v1 /api/v1/scheduler",
	  "--credentials with the five --authenticate_* flags closes the master's APIs" },
	{ "agent", "http", "/agent", "/containers " MESOS_GETS, "/api/v1",
	  "--http_credentials with the three --authenticate_http_* flags closes the agent's APIs" },
	{ "scheduler", "http https", "/marathon", "/ /v2/apps /v2/info /config", "/v2/apps",
	  "--http_credentials closes the scheduler's APIs" },
	{ "scheduler", "jobs", "/service/metronome", "/v1/jobs /v1/scheduler/jobs", "/v1/jobs",
	  "--http_credentials closes the scheduler's APIs" },
	{ "dns", "http", "/mesos_dns", "/v1/enumerate /v1/config /metrics", "",
	  "--no-httpon closes this port" },
	{ "lb", "http", "/balancer",
	  "/_haproxy_getconfig /problems /v1/entries /v1/info /metrics /openapi.json", "",
	  "--ip=127.0.0.1 hides this port from other machines" },
	{ "lb", "stats", NULL, "/haproxy?stats /metrics", "", "--stats_port=0 closes this port" },
	{ "logs", "http", NULL, "/v1/info /metrics /openapi.json", "",
	  "--ip=127.0.0.1 hides this port from other machines" },
	{ "scope", "http", "/scope", "/api /api/topology /api/report /metrics /openapi.json",
	  "/api/report", "--http_credentials or --credentials closes the map" },
	{ "net", "http", NULL, "/v1/overlay /v1/vips /metrics /openapi.json", "",
	  "a firewall hides this port" },
	{ "gateway", "http", "", "/mesos/state /marathon/v2/apps /metadata /paddock/v1/daemons", "",
	  "--ip=127.0.0.1 hides the gateway from other machines" },
	{ "gateway", "pages", NULL, "/service/", "", "--pages_port=0 closes this port" },
	{ "store", "admin", NULL, "/commands /commands/configuration", "",
	  "admin.enableServer=false closes this port" },
	{ "store", "metrics", NULL, "/metrics", "",
	  "metricsProvider.httpHost=127.0.0.1 hides this port from other machines" },
	{ "node", "http", NULL,
	  "/v1/status /v1/settings /v1/members /v1/trust /v1/daemons /metrics /openapi.json",
	  "/v1/tokens", "a firewall hides this port" },
};

/* Returns whether a list with spaces has the word. An entry that ends in "/" and a star covers what is below. */
static bool has_word(const char *list, const char *word)
{
	for (size_t len; (len = strcspn(list, " ")) > 0; list += len + (list[len] == ' ')) {
		bool is_subtree = len > 1 && list[len - 1] == '*';

		if (strncmp(list, word, len - is_subtree) == 0 && (is_subtree || word[len] == '\0'))
			return true;
	}
	return false;
}

bool public_allows(const char *kind, const char *port, const char *what)
{
	for (const struct public_row *r = rows; r < rows + PK_COUNT(rows); r++)
		if (has_word(r->kinds, kind) && has_word(r->ports, port) && has_word(r->what, what))
			return true;
	return false;
}

static void write_cell(const char *list, const char *quote, struct pk_buf *out)
{
	for (size_t len; (len = strcspn(list, " ")) > 0; list += len + (list[len] == ' '))
		pk_buf_printf(out, " %s%.*s%s%s", quote, (int)len, list, quote,
			      list[len] == ' ' ? "," : " |");
}

void public_write_table(struct pk_buf *out)
{
	pk_buf_add_str(out, "| daemon | port | what answers | why |\n|---|---|---|---|\n");
	for (const struct public_row *r = rows; r < rows + PK_COUNT(rows); r++) {
		bool is_whole = strcmp(r->what, "*") == 0;

		pk_buf_add_str(out, "|");
		write_cell(r->kinds, "", out);
		write_cell(r->ports, "", out);
		write_cell(is_whole ? "everything" : r->what, is_whole ? "" : "`", out);
		pk_buf_printf(out, " %s |\n", r->reason);
	}
}

const struct exposure *exposure_of(const char *kind, const char *port)
{
	for (const struct exposure *e = exposures; e < exposures + PK_COUNT(exposures); e++)
		if (strcmp(e->kind, kind) == 0 && has_word(e->ports, port))
			return e;
	return NULL;
}

bool exposure_is_answer(unsigned status)
{
	return status < 400 || status == 400 || status == 409 || status == 415 || status == 422;
}
