/*
 * paddock app logs with --since or --grep.
 *
 * The agents search; this file merges their answers. Each stream of each instance is read page by page, and the
 * stream whose next line is the oldest is printed first, so a long result needs little memory.
 */
#include <stdio.h>

#include "api/stamp.h"
#include "base/encode.h"
#include "base/mem.h"
#include "cli/apps/app_group_io.h"
#include "cli/apps/app_io.h"
#include "cli/local/local_io.h"
#include "cli/moment_io.h"
#include "cli/tasks/task_io.h"

#define POLL_MS        500
#define POLLS_PER_LOOK 4 /* for new instances */
#define BUSY_MS        200
#define ANSWER_MS      30000

struct stream {
	struct peer agent;
	json_t *task; /* owned: an element of /output/tasks */
	const char *name;
	json_t *page; /* owned: the last answer of /output/lines, or NULL */
	size_t shown; /* of the page's lines */
	bool has_more, is_closed;
};

struct search {
	struct remote *r;
	char *app;
	json_t *members;    /* the apps to search: that one, or those of that group */
	struct stamp since; /* "" without --since */
	json_t *scheduler;  /* its /v2/info, or NULL */
	json_t *seen;       /* for each container its index in `streams` */
	json_t *failed;     /* the agents that were reported */
	json_t *kept;       /* with --lines: a ring of the newest lines */
	size_t kept_total;
	struct stream *streams;
	size_t count;
};

static void add_parameter(struct pk_buf *target, const char *name, const char *value)
{
	if (value == NULL || *value == '\0')
		return;
	pk_buf_printf(target, "&%s=", name);
	pk_percent_encode(value, PK_PERCENT_UNRESERVED, target);
}

/* Sends a GET, and waits for an agent that is busy with other searches. */
static int ask(struct remote *r, const struct peer *agent, const char *target, json_t **answer)
{
	const struct request q = { .target = target, .timeout_ms = ANSWER_MS };
	int rc = remote_ask(r, agent, &q, answer);

	for (int64_t waited_ms = 0; rc != 0 && r->status == 503 && waited_ms < r->timeout_ms;
	     waited_ms += BUSY_MS) {
		json_decrefp(answer);
		local_pause(r->loop, BUSY_MS);
		rc = remote_ask(r, agent, &q, answer);
	}
	return rc;
}

static void report_gap(struct search *s, const char *what, const char *why)
{
	if (value_set_add(s->failed, what))
		cli_note("%s was not searched: %s", what, why);
}

/* ---- finding the instances ------------------------------------------------------------------- */

static void add_task(struct search *s, const struct peer *agent, json_t *task)
{
	static const char *const names[] = { "stdout", "stderr" };
	const char *framework_id = value_text(s->scheduler, "frameworkId");
	const json_t *known = json_object_get(s->seen, value_str(task, "container"));

	/* In a secure cluster a job can have the same path as an app. */
	if (framework_id != NULL && !value_is(task, "framework_id", framework_id))
		return;
	size_t first = known != NULL ? (size_t)json_integer_value(known) : s->count;
	if (known == NULL) {
		json_object_set_new(s->seen, value_str(task, "container"),
				    json_integer((json_int_t)first));
		s->count += PK_COUNT(names);
		s->streams = pk_realloc(s->streams, s->count * sizeof(*s->streams));
	}
	PK_ASSERT(s->streams != NULL);
	for (size_t i = 0; i < PK_COUNT(names); i++) {
		struct stream *stream = &s->streams[first + i];

		if (known == NULL)
			*stream = (struct stream){ .agent = *agent, .name = names[i] };
		json_decref(stream->task);
		stream->task = json_incref(task);
	}
}

/* Only a refused login is an error; an agent that cannot be asked is reported. */
static int ask_agent(struct search *s, const json_t *agent, const char *app)
{
	pk_buf_auto_t target = PK_BUF_INIT;
	json_auto_t *answer = NULL;
	struct peer peer;
	int rc = agent_address(s->r, agent, &peer);

	if (rc == 0) {
		pk_buf_add_str(&target, "/output/tasks?app=");
		pk_percent_encode(app, PK_PERCENT_UNRESERVED, &target);
		add_parameter(&target, "since", s->since.text);
		rc = ask(s->r, &peer, pk_buf_str(&target), &answer);
	}
	if (rc == PK_EAUTH)
		return rc;
	if (rc != 0) {
		pk_text_auto_t *name = pk_asprintf("agent %s", agent_name(agent));

		report_gap(s, name, rc == PK_ENOENT ? "its version cannot search" : s->r->err.text);
	}
	DOC_EACH (task, value_at(answer, "tasks"))
		add_task(s, &peer, task.at);
	return 0;
}

static int find_instances(struct search *s)
{
	json_auto_t *agents = NULL;
	int rc = agent_list(s->r, &agents);

	DOC_EACH (agent, agents) {
		DOC_EACH (app, s->members)
			if (rc == 0)
				rc = ask_agent(s, agent.at, value_str(app.at, "id"));
	}
	return rc;
}

/* ---- reading and printing -------------------------------------------------------------------- */

static json_t *next_line(const struct stream *stream)
{
	return json_array_get(value_at(stream->page, "lines"), stream->shown);
}

static void read_page(struct search *s, struct stream *stream)
{
	const struct cli_settings *set = &s->r->cli->set;
	bool is_last = !set->follow || value_text(stream->task, "ended") != NULL;
	pk_buf_auto_t target = PK_BUF_INIT;
	json_auto_t *page = NULL;

	pk_buf_printf(&target, "/output/lines?stream=%s", stream->name);
	add_parameter(&target, "container", value_str(stream->task, "container"));
	add_parameter(&target, "since", s->since.text);
	add_parameter(&target, "text", set->output_text);
	add_parameter(&target, "from", value_text(stream->page, "next"));
	add_parameter(&target, "unfinished", is_last ? "true" : NULL);
	int rc = ask(s->r, &stream->agent, pk_buf_str(&target), &page);

	stream->has_more = rc == 0 && value_flag(page, "more");
	stream->is_closed = rc == PK_ENOENT || (rc == 0 && is_last && !stream->has_more);
	if (rc != 0 && rc != PK_ENOENT) /* else the sandbox was collected a moment ago */
		report_gap(s, value_str(stream->task, "task"), s->r->err.text);
	if (rc != 0)
		return;
	json_decref(stream->page);
	stream->page = json_incref(page);
	stream->shown = 0;
}

/* Prints an object of "time", "task", "stream" and "line", which it takes. */
static void print_line(const struct search *s, json_t *line)
{
	const json_t *text = json_object_get(line, "line");

	if (s->r->cli->set.json) {
		doc_print_line(line);
		return;
	}
	printf("%s  %s  ", value_str(line, "time"), value_str(line, "task"));
	pk_ignore(fwrite(json_string_value(text), 1, json_string_length(text), stdout),
		  "the caller looks at stdout");
	putchar('\n');
	json_decref(line);
}

static void show_next(struct search *s, struct stream *stream)
{
	const json_t *found = next_line(stream);
	const json_t *text = json_object_get(found, "line");
	size_t most = (size_t)s->r->cli->set.lines;
	json_t *line = json_pack("{s:s, s:s, s:s, s:o}", "time", value_str(found, "time"), "task",
				 value_str(stream->task, "task"), "stream", stream->name, "line",
				 json_is_string(text) ? json_incref((json_t *)text)
						      : json_string(""));

	stream->shown++;
	if (s->kept == NULL)
		print_line(s, line);
	else if (most == 0)
		json_decref(line);
	else if (s->kept_total++ < most)
		json_array_append_new(s->kept, line);
	else
		json_array_set_new(s->kept, (s->kept_total - 1) % most, line);
}

static void print_kept(struct search *s)
{
	size_t count = json_array_size(s->kept);

	for (size_t i = 0; i < count; i++)
		print_line(s, json_incref(json_array_get(s->kept, (s->kept_total + i) % count)));
	json_decrefp(&s->kept);
}

/* Returns the time of the stream's next line, as text that sorts; NULL if no line is available. */
static const char *next_time(struct search *s, struct stream *stream)
{
	while (next_line(stream) == NULL && stream->has_more)
		read_page(s, stream);
	return next_line(stream) != NULL ? value_str(next_line(stream), "time") : NULL;
}

/* Shows what all streams have at present. */
static int merge(struct search *s)
{
	for (size_t i = 0; i < s->count; i++)
		s->streams[i].has_more = !s->streams[i].is_closed;
	while (!ferror(stdout)) {
		struct stream *oldest = NULL;
		struct stamp turn = { "" };

		for (size_t i = 0; i < s->count; i++) {
			const char *time = next_time(s, &s->streams[i]);

			if (time != NULL && (oldest == NULL || strcmp(time, turn.text) < 0)) {
				oldest = &s->streams[i];
				snprintf(turn.text, sizeof(turn.text), "%s", time);
			}
		}
		if (oldest == NULL)
			break;
		const char *time;
		do
			show_next(s, oldest);
		while ((time = next_time(s, oldest)) != NULL && strcmp(time, turn.text) == 0);
	}
	print_kept(s);
	if (fflush(stdout) != 0 || ferror(stdout))
		return pk_err_set(&s->r->err, PK_ECLOSED, "standard output cannot be written");
	return 0;
}

/* ---- the command ----------------------------------------------------------------------------- */

static int prepare(struct search *s)
{
	const struct cli *c = s->r->cli;
	const char *name = c->args.items[0] + strspn(c->args.items[0], "/");
	size_t len = strlen(name);
	int64_t since_ms;

	while (len > 0 && name[len - 1] == '/')
		len--;
	if (len == 0 || strchr(name, '*') != NULL)
		return pk_err_set(&s->r->err, PK_EINVAL, "name one app: see paddock app list");
	s->app = pk_asprintf("/%.*s", (int)len, name);
	if (c->set.output_since != NULL) {
		if (moment_parse("since", c->set.output_since, &since_ms, &s->r->err) != 0)
			return s->r->err.code;
		s->since = stamp_time(since_ms);
	}
	s->kept = c->set.lines >= 0 ? json_array() : NULL;
	int rc = remote_masters_of_scheduler(s->r);
	if (rc == 0) /* the agents know the app's output without the scheduler */
		s->scheduler = app_peek(s->r, "/v2/info");
	s->members = s->scheduler != NULL ? app_group_members(s->r, s->app) : NULL;
	if (s->members == NULL)
		s->members = json_pack("[{so}]", "id", value_string(s->app));
	return rc;
}

int app_search(struct remote *r)
{
	struct search s = { .r = r, .seen = json_object(), .failed = json_object() };
	int rc = prepare(&s);

	if (rc == 0)
		rc = find_instances(&s);
	if (rc == 0 && s.count == 0 && json_object_size(s.failed) == 0)
		rc = app_check_exists(r, s.app);
	for (unsigned polls = 1; rc == 0 && (rc = merge(&s)) == 0 && r->cli->set.follow; polls++) {
		local_pause(r->loop, POLL_MS);
		if (polls % POLLS_PER_LOOK == 0)
			pk_ignore(find_instances(&s),
				  "a master that is away for a moment ends nothing");
	}
	if (rc == 0 && json_object_size(s.failed) > 0)
		rc = CLI_FAILED;
	for (size_t i = 0; i < s.count; i++) {
		json_decref(s.streams[i].task);
		json_decref(s.streams[i].page);
	}
	json_decref(s.scheduler);
	json_decref(s.members);
	json_decref(s.seen);
	json_decref(s.failed);
	json_decref(s.kept);
	free(s.streams);
	free(s.app);
	return rc;
}
