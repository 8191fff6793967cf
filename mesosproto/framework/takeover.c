#include "framework/takeover.h"

#include "api/trouble.h"
#include "base/mem.h"

#define SENTENCES_MAX 500
#define OWN_PRINCIPAL                                                                              \
	"paddock:scheduler" /* what a secure master calls a scheduler that names no principal */

void takeover_init(struct takeover *t)
{
	*t = (struct takeover){ .strays = json_object() };
	takeover_recover(t, NULL);
}

void takeover_release(struct takeover *t)
{
	json_decref(t->record);
	json_decref(t->strays);
}

void takeover_recover(struct takeover *t, json_t *record)
{
	json_decref(t->record);
	t->record = record != NULL ? json_incref(record)
				   : json_pack("{si}", "format", TAKEOVER_FORMAT);
	value_ensure(t->record, "imports", json_object());
	value_ensure(t->record, "released", json_object());
}

bool takeover_guards(const struct takeover *t)
{
	return value_at(t->record, "since") != NULL;
}

void takeover_complete(struct takeover *t, const json_t *document, bool takes_id,
		       const char *previous_id, int64_t now_ms)
{
	json_object_set_new(value_at(t->record, "imports"), value_str(document, "source"),
			    json_pack("{ss sb ss* so*}", "frameworkId",
				      value_str(document, "frameworkId"), "tookFramework", takes_id,
				      "previousFrameworkId", takes_id ? previous_id : NULL,
				      "importedAt", stamp_value(now_ms)));
	if (takes_id)
		json_object_set_new(t->record, "since", json_integer(now_ms));
	json_object_del(t->record, "pending");
}

/* ---- strays ---- */

void takeover_allow(struct takeover *t, const char *name)
{
	json_object_set_new(value_at(t->record, "released"), name, json_true());
}

bool takeover_is_allowed(const struct takeover *t, const char *name)
{
	return json_object_get(value_at(t->record, "released"), name) != NULL;
}

bool takeover_list(struct takeover *t, const char *kind, const char *name, const char *agent_id,
		   const char *volume, int64_t now_ms)
{
	json_t *stray = json_object_get(t->strays, name);
	bool is_new = stray == NULL && json_object_size(t->strays) < TAKEOVER_STRAYS_MAX;

	if (is_new) {
		json_object_set_new(t->strays, name,
				    json_pack("{so ss so* s[] so*}", "id", value_string(name),
					      "kind", kind, "agentId", value_string(agent_id),
					      "volumes", "since", stamp_value(now_ms)));
		stray = json_object_get(t->strays, name);
	}
	if (stray != NULL && volume != NULL && !value_lists(value_at(stray, "volumes"), volume))
		json_array_append_new(value_at(stray, "volumes"), value_string(volume));
	return is_new;
}

bool takeover_unlist(struct takeover *t, const char *name)
{
	return json_object_del(t->strays, name) == 0;
}

json_t *takeover_view(const struct takeover *t)
{
	json_t *unknown = json_array(), *stray;
	const char *name;

	json_object_foreach (t->strays, name, stray)
		json_array_append(unknown, stray);
	return json_pack("{sO so}", "imports", value_at(t->record, "imports"), "unknown", unknown);
}

bool takeover_confirm(struct takeover *t, const json_t *body, const struct calls *calls,
		      struct rest_reply *reply)
{
	const json_t *ids = value_at(body, "ids");
	json_t *id;
	size_t k;

	if (json_array_size(ids) == 0) {
		rest_error(reply, 422,
			   "The body must be {\"ids\": [...]}, with ids from the list `unknown`.");
		return false;
	}
	json_array_foreach (ids, k, id) {
		if (!json_is_string(id) ||
		    json_object_get(t->strays, json_string_value(id)) == NULL) {
			rest_error(reply, 422,
				   "'%.300s' is not an unknown task or reservation. Nothing was "
				   "confirmed.",
				   json_is_string(id) ? json_string_value(id) : "");
			return false;
		}
	}
	json_array_foreach (ids, k, id) {
		const char *name = json_string_value(id);
		const json_t *stray = json_object_get(t->strays, name);

		if (value_is(stray, "kind", "task"))
			calls_kill(calls, name, value_text(stray, "agentId"));
		takeover_allow(t, name);
		takeover_unlist(t, name);
	}
	rest_answer(reply, takeover_view(t));
	return true;
}

void takeover_write_verdict(const struct takeover *t, const char *framework_id, struct pk_json *j)
{
	size_t count = json_object_size(t->strays);

	if (count == 0 || framework_id == NULL)
		return;
	char *text = pk_asprintf("Tasks or reservations that the imported state did not mention "
				 "are left alone (%zu). "
				 "paddock import status lists them.",
				 count);
	pk_json_object(j, NULL);
	trouble_write(j, &(struct trouble){ .kind = "framework",
					    .id = framework_id,
					    .word = "unconfirmed",
					    .text = text });
	pk_json_end(j);
	free(text);
}

/* ---- the report ---- */

static json_t *copy_of_list(const json_t *document, const char *member)
{
	json_t *list = json_array();

	json_array_extend(list, value_at(document, member));
	return list;
}

struct takeover_report takeover_report_begin(const json_t *document)
{
	struct takeover_report r = { copy_of_list(document, "problems"),
				     copy_of_list(document, "notes"), json_object() };

	if (value_int(document, "format") != 1)
		takeover_problem(&r, "the document has an unknown format: use the paddock command "
				     "of this release");
	return r;
}

PK_PRINTF(2, 0) static void add_sentence(json_t *list, const char *fmt, va_list args)
{
	struct pk_buf text = PK_BUF_INIT;

	if (json_array_size(list) == SENTENCES_MAX)
		json_array_append_new(list, json_string("There are more, which are not listed."));
	if (json_array_size(list) > SENTENCES_MAX)
		return;
	pk_buf_vprintf(&text, fmt, args);
	json_array_append_new(list, value_string(pk_buf_str(&text)));
	pk_buf_release(&text);
}

void takeover_problem(struct takeover_report *r, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	add_sentence(r->problems, fmt, args);
	va_end(args);
}

void takeover_note(struct takeover_report *r, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	add_sentence(r->notes, fmt, args);
	va_end(args);
}

void takeover_add_faults(struct takeover_report *r, const char *subject, struct faults *f)
{
	json_t *item, *error;
	size_t k, e;

	json_array_foreach (f->details, k, item) {
		json_array_foreach (value_at(item, "errors"), e, error)
			takeover_problem(r, "%s: %s: %s", subject, value_str(item, "path"),
					 json_string_value(error));
	}
	json_array_foreach (f->warnings, k, item)
		takeover_note(r, "%s: %s", subject, json_string_value(item));
	faults_release(f);
}

bool takeover_is_refused(const struct takeover_report *r)
{
	return json_array_size(r->problems) > 0;
}

static void check_principal(struct takeover_report *r, const char *old, const char *own,
			    bool is_secure)
{
	if (is_secure && (*old == '\0' || (own == NULL && strcmp(old, OWN_PRINCIPAL) == 0)))
		return;
	if (strcmp(old, own != NULL ? own : "") == 0)
		return;
	if (*old == '\0')
		takeover_problem(
			r,
			"the framework has no principal, and the master lets nobody change that: "
			"start this scheduler without one");
	else
		takeover_problem(
			r,
			"the framework's principal is '%.100s', and the master lets nobody change "
			"it: "
			"start this scheduler with --mesos_authentication_principal=%.100s",
			old, old);
}

void takeover_check_framework(struct takeover_report *r, const json_t *document,
			      const struct calls_framework *own, bool is_secure)
{
	const json_t *old = value_at(document, "framework");
	const char *id = value_str(document, "frameworkId");

	if (*id == '\0') {
		if (!takeover_is_refused(r))
			takeover_problem(r, "the document names no framework");
		return;
	}
	if (value_is(old, "state", "connected")) {
		takeover_problem(r,
				 "the framework %.200s is connected to the master: stop the old "
				 "scheduler and its standbys",
				 id);
	} else if (!value_is(old, "state", "disconnected")) {
		takeover_problem(
			r,
			"the master %s the framework %.200s, so there are no tasks to take over: "
			"check that "
			"this is the old scheduler's cluster, or deploy the definitions anew",
			value_is(old, "state", "removed") ? "has removed" : "does not know", id);
		return;
	}
	check_principal(r, value_str(old, "principal"), own->principal, is_secure);
	if (own->user != NULL && !value_is(old, "user", own->user))
		takeover_note(r,
			      "the framework's user is '%.100s', and this scheduler's is '%.100s': "
			      "set --mesos_user, or new "
			      "tasks may run as another user",
			      value_str(old, "user"), own->user);
}

void takeover_report_release(struct takeover_report *r)
{
	json_decref(r->problems);
	json_decref(r->notes);
	json_decref(r->counts);
}

static json_t *import_of(const struct takeover *t, const json_t *document)
{
	return json_object_get(value_at(t->record, "imports"), value_str(document, "source"));
}

void takeover_reply(const struct takeover *t, const json_t *document, struct takeover_report *r,
		    const char *outcome, struct rest_reply *reply)
{
	bool refused = takeover_is_refused(r);

	reply->status = refused ? 422 : 200;
	rest_answer(reply,
		    json_pack("{ss ss* sO sO sO sO*}", "outcome", refused ? "refused" : outcome,
			      "message", refused ? "Nothing was imported: see the problems." : NULL,
			      "counts", r->counts, "problems", r->problems, "notes", r->notes,
			      "import", refused ? NULL : import_of(t, document)));
	takeover_report_release(r);
}

bool takeover_replies_done(const struct takeover *t, const json_t *document,
			   struct rest_reply *reply)
{
	json_t *done = import_of(t, document);

	if (done == NULL || !value_is(done, "frameworkId", value_str(document, "frameworkId")))
		return false;
	rest_answer(reply, json_pack("{ss sO}", "outcome", "done before", "import", done));
	return true;
}
