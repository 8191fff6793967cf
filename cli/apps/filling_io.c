#include "cli/apps/filling_io.h"

#include <inttypes.h>

#include "base/mem.h"
#include "cli/apps/app_io.h"
#include "cli/apps/release_io.h"
#include "cli/backup/lease_io.h"
#include "cli/local/local_io.h"

#define POLL_MS 500

/* `action` is like "::renew", or "". */
static char *query_of(const struct filling *f, const char *action)
{
	return pk_asprintf("%s?number=%" PRId64, action, value_int(*f->release, "number"));
}

/* Replaces the release if it succeeds. */
static int ask(const struct filling *f, const char *method, const char *action)
{
	pk_text_auto_t *query = query_of(f, action);
	json_t *answer = NULL;
	int rc = release_ask(f->r, f->group, (struct request){ .method = method, .target = query },
			     &answer);

	json_decref(rc == 0 ? *f->release : answer);
	*f->release = rc == 0 ? answer : *f->release;
	return rc;
}

static int await_volumes(struct filling *f)
{
	for (; value_at(*f->release, "fillings") == NULL && f->stop->code == 0;
	     f->wait_ms -= POLL_MS) {
		if (value_at(*f->release, "reason") != NULL)
			return pk_err_set(&f->r->err, PK_ESTATE, "%s",
					  value_str(*f->release, "reason"));
		if (f->wait_ms < 0)
			return pk_err_set(&f->r->err, PK_ESTATE,
					  "it got no machine within --wait. %s",
					  value_str(*f->release, "message"));
		cli_progress("waiting for new volumes in %s", f->group);
		local_pause(f->r->loop, POLL_MS);
		if (ask(f, "POST", "::renew") != 0)
			return f->r->err.code;
	}
	cli_progress_end();
	return f->stop->code;
}

static void on_signal(void *owner, int signum)
{
	pk_ignore(signum, "all mean the same");
	pk_err_set(owner, PK_ECLOSED, "a signal has interrupted it");
}

int filling_run(struct filling *f)
{
	struct remote *r = f->r;
	pk_text_auto_t *query = query_of(f, "::renew"),
		       *path = app_target("releases", f->group, query),
		       *target = pk_asprintf("/marathon%s", path);
	struct lease *lease = lease_new(r, target, NULL, NULL, NULL);
	struct interruption signals = interruption_watch(r, on_signal, f->stop);
	bool is_filled = await_volumes(f) == 0 &&
			 f->import(f, value_at(*f->release, "fillings")) == 0 && f->stop->code == 0;

	interruption_release(&signals);
	lease_free(lease);
	if (is_filled)
		return ask(f, "POST", "::commit");
	const struct pk_err cause = f->stop->code != 0 ? *f->stop : r->err;

	pk_ignore(ask(f, "DELETE", ""), "the scheduler also gives it up by itself");
	r->status = 0;
	return pk_err_set(&r->err, cause.code, "%s", cause.text);
}

json_t *filling_volume(const json_t *disk, const char *name)
{
	return json_pack("{sO ss* sO}", "id", value_at(disk, "id"), "name", name, "agent_id",
			 value_at(disk, "agentId"));
}
