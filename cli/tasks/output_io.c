#include "cli/tasks/output_io.h"

#include <stdio.h>

#include "base/base64.h"
#include "base/json.h"
#include "base/mem.h"
#include "cli/local/local_io.h"
#include "cli/tasks/members.h"

#define READ_BYTES     65536 /* the most that a Mesos agent gives at once */
#define LINE_BYTES_MAX (1u << 20)
#define POLL_MS        200
#define POLLS_PER_LOOK 5

static const char *const stream_names[] = { "stdout", "stderr" };

int output_open(struct output *o, struct remote *r, const json_t *task)
{
	bool nested = value_at(task_container_id(task), "parent") != NULL;
	const char *id = value_str(task, "id");

	*o = (struct output){
		.task_id = pk_strdup(id),
		.sandbox = pk_asprintf("/frameworks/%s/executors/%s/runs/latest%s%s",
				       value_str(task, "framework_id"), task_executor_id(task),
				       nested ? "/tasks/" : "", nested ? id : ""),
	};
	return agent_address_by_id(r, value_str(task, "slave_id"), &o->agent);
}

/* ---- reading ---- */

/* Replaces *data by a piece of the file. `rotated`: from the file that was the present one before the last rotation. */
static int read_piece(const struct output *o, struct remote *r, size_t stream, bool rotated,
		      int64_t offset, struct pk_buf *data, int64_t *file_size)
{
	json_t *path = json_sprintf("%s/%s%s", o->sandbox, stream_names[stream],
				    rotated ? ".1" : "");
	json_t *fields = json_pack("{s:o, s:I, s:i}", "path", path, "offset", (json_int_t)offset,
				   "length", READ_BYTES);
	json_auto_t *answer = NULL;
	int rc = remote_agent_call(r, &o->agent, "READ_FILE", fields, &answer);

	pk_buf_clear(data);
	*file_size = value_int(answer, "read_file.size");
	if (rc == 0)
		rc = pk_base64_decode(pk_bytes_str(value_str(answer, "read_file.data")), data,
				      &r->err);
	if (rc == PK_ENOENT)
		return pk_err_set(
			&r->err, rc,
			"%s has no output: it has not started, or its sandbox was removed",
			o->task_id);
	return rc;
}

static int seek_stream(struct output *o, struct remote *r, size_t stream, int lines)
{
	pk_buf_auto_t piece = PK_BUF_INIT;
	int64_t size, size_now;
	int rc = read_piece(o, r, stream, false, 0, &piece, &size);
	int64_t at = size;

	while (rc == 0 && at > 0 && lines > 0) {
		int64_t from = at > READ_BYTES ? at - READ_BYTES : 0;

		rc = read_piece(o, r, stream, false, from, &piece, &size_now);
		if ((int64_t)piece.len < at - from)
			break; /* rotated meanwhile */
		for (; at > from; at--) {
			if (piece.data[at - from - 1] == '\n' && at < size && --lines == 0)
				break;
		}
	}
	o->offset[stream] = at;
	return rc;
}

int output_seek(struct output *o, struct remote *r, int lines)
{
	int rc = seek_stream(o, r, OUTPUT_STDOUT, lines);

	return rc == 0 ? seek_stream(o, r, OUTPUT_STDERR, lines) : rc;
}

/* ---- printing ---- */

static void put(size_t stream, struct pk_bytes bytes)
{
	if (bytes.len > 0)
		pk_ignore(
			fwrite(bytes.data, 1, bytes.len, stream == OUTPUT_STDOUT ? stdout : stderr),
			"output_pump looks at stdout");
}

static void end_line(struct output *o, const struct remote *r, size_t stream)
{
	struct pk_bytes line = pk_buf_bytes(&o->open_line[stream]);
	pk_buf_auto_t out = PK_BUF_INIT;
	struct pk_json j = { .out = &out };

	if (r->cli->set.json) {
		pk_json_object(&j, NULL);
		pk_json_str(&j, "task", o->task_id);
		pk_json_str(&j, "stream", stream_names[stream]);
		pk_json_bytes(&j, "line", line);
		pk_json_end(&j);
	} else {
		pk_buf_printf(&out, "%s  ", o->label);
		pk_buf_add_bytes(&out, line);
	}
	pk_buf_add_u8(&out, '\n');
	put(r->cli->set.json ? OUTPUT_STDOUT : stream, pk_buf_bytes(&out));
	pk_buf_clear(&o->open_line[stream]);
}

static void pass_on(struct output *o, const struct remote *r, size_t stream, struct pk_bytes bytes)
{
	if (o->gather != NULL) {
		pk_buf_add_bytes(&o->gather[stream], bytes);
		return;
	}
	if (o->label == NULL && !r->cli->set.json) {
		put(stream, bytes);
		return;
	}
	for (size_t i = 0; i < bytes.len; i++) {
		if (bytes.data[i] != '\n')
			pk_buf_add_u8(&o->open_line[stream], bytes.data[i]);
		if (bytes.data[i] == '\n' || o->open_line[stream].len >= LINE_BYTES_MAX)
			end_line(o, r, stream);
	}
}

/* To the end that the file has at first, so that a busy writer cannot hold us. */
static int pump_file(struct output *o, struct remote *r, size_t stream, bool rotated, bool *shrunk)
{
	pk_buf_auto_t piece = PK_BUF_INIT;
	int64_t size, end = -1;
	int rc;

	do {
		rc = read_piece(o, r, stream, rotated, o->offset[stream], &piece, &size);
		*shrunk = rc == 0 && size < o->offset[stream];
		end = end < 0 ? size : end;
		o->offset[stream] += (int64_t)piece.len;
		pass_on(o, r, stream, pk_buf_bytes(&piece));
		if (fflush(stdout) != 0 || ferror(stdout))
			rc = pk_err_set(&r->err, PK_ECLOSED, "standard output cannot be written");
	} while (rc == 0 && piece.len > 0 && o->offset[stream] < end);
	return rc;
}

int output_pump(struct output *o, struct remote *r)
{
	int rc = 0;

	for (size_t stream = 0; rc == 0 && stream < OUTPUT_STREAMS; stream++) {
		bool shrunk;

		rc = pump_file(o, r, stream, false, &shrunk);
		if (!shrunk)
			continue;
		pk_ignore(pump_file(o, r, stream, true, &shrunk), "it may have been truncated");
		o->offset[stream] = 0;
		rc = pump_file(o, r, stream, false, &shrunk);
	}
	return rc;
}

void output_release(struct output *o, const struct remote *r)
{
	for (size_t stream = 0; stream < OUTPUT_STREAMS; stream++) {
		if (o->open_line[stream].len > 0)
			end_line(o, r, stream);
		pk_buf_release(&o->open_line[stream]);
	}
	free(o->task_id);
	free(o->sandbox);
	*o = (struct output){ 0 };
}

void output_print_result(json_t *about, int exit_status, const struct pk_buf *gathered)
{
	struct pk_buf out = PK_BUF_INIT;
	struct pk_json j = { .out = &out, .indent = 2 };

	pk_json_object(&j, NULL);
	DOC_MEMBERS (about, name, value)
		value_write(&j, name, value);
	pk_json_int(&j, "exit_status", exit_status);
	for (size_t stream = 0; stream < OUTPUT_STREAMS; stream++)
		pk_json_bytes(&j, stream_names[stream], pk_buf_bytes(&gathered[stream]));
	pk_json_end(&j);
	cli_print(&out, true);
}

/* ---- several tasks ---- */

struct shown {
	json_t *task;
	struct output output;
	char *label;
	bool ended;
};

struct viewer {
	struct remote *r;
	output_tasks_f *find;
	bool changing;
	json_t *seen; /* ids */
	struct shown *all;
	size_t count;
};

static void viewer_drop(struct viewer *v, size_t i)
{
	output_release(&v->all[i].output, v->r);
	free(v->all[i].label);
	json_decref(v->all[i].task);
	v->count--;
	memmove(&v->all[i], &v->all[i + 1], (v->count - i) * sizeof(*v->all));
}

static int viewer_add(struct viewer *v, json_t *task, bool labelled, int lines)
{
	v->all = pk_realloc(v->all, (v->count + 1) * sizeof(*v->all));
	struct shown *s = &v->all[v->count++];

	s->task = json_incref(task);
	s->label = pk_strdup(member_label(task).text);
	s->ended = task_has_ended(task);
	int rc = output_open(&s->output, v->r, task);
	if (rc != 0) {
		viewer_drop(v, v->count - 1);
		return rc;
	}
	s->output.label = labelled ? s->label : NULL;
	json_object_set_new(v->seen, s->output.task_id, json_true());
	if (lines >= 0)
		pk_ignore(output_seek(&s->output, v->r, lines),
			  "the first read fails the same way");
	return 0;
}

static int viewer_find(struct viewer *v, int lines)
{
	json_auto_t *tasks = json_array();
	int rc = v->find(v->r, v->seen, tasks);

	DOC_EACH (task, tasks) {
		if (rc == 0 && json_object_get(v->seen, value_str(task.at, "id")) == NULL)
			rc = viewer_add(v, task.at, v->changing || json_array_size(tasks) > 1,
					lines);
		if (rc == PK_ENOENT && v->changing)
			rc = 0; /* one lost agent does not hide the other instances */
	}
	return rc;
}

/* A master that is away for a moment ends nothing. */
static void viewer_refresh(struct viewer *v)
{
	for (size_t i = 0; i < v->count; i++)
		v->all[i].ended = task_refresh(v->r, &v->all[i].task) == PK_ENOENT ||
				  task_has_ended(v->all[i].task);
	if (v->changing)
		pk_ignore(viewer_find(v, -1), "tried again in a second");
}

static int viewer_pump(struct viewer *v)
{
	for (size_t i = 0; i < v->count;) {
		bool last = v->all[i].ended || !v->r->cli->set.follow;
		int rc = output_pump(&v->all[i].output, v->r);
		bool passing = rc == PK_ENOENT || rc == PK_ETIMEDOUT;

		if (rc != 0 && (!passing || (last && !v->changing)))
			return rc;
		if (rc != 0 && last)
			cli_note("%s", v->r->err.text);
		if (last)
			viewer_drop(v, i);
		else
			i++;
	}
	return 0;
}

int output_show(struct remote *r, output_tasks_f *find, bool changing)
{
	struct viewer v = { .r = r, .find = find, .changing = changing, .seen = json_object() };
	int rc = viewer_find(&v, r->cli->set.lines);

	for (unsigned polls = 1; rc == 0; polls++) {
		rc = viewer_pump(&v);
		if (rc != 0 || (v.count == 0 && !(changing && r->cli->set.follow)))
			break;
		local_pause(r->loop, POLL_MS);
		if (polls % POLLS_PER_LOOK == 0)
			viewer_refresh(&v);
	}
	while (v.count > 0)
		viewer_drop(&v, v.count - 1);
	free(v.all);
	json_decref(v.seen);
	return rc;
}
