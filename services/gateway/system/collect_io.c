#include "system/collect_io.h"

#include <archive.h>
#include <archive_entry.h>
#include <time.h>
#include <unistd.h>

#include "api/value.h"
#include "base/file.h"
#include "base/mem.h"
#include "survey/daemon_list.h"
#include "survey/daemon_query_io.h"
#include "system/health.h"

#define ANSWER_MS 120000 /* a machine reads its journal for the answer */
#define AT_ONCE   4

static const struct source {
	const char *kind, *target, *file;
	enum trust_kind trust;
	enum { ALWAYS, OF_LEADER, WITHOUT_NODE } when;
} sources[] = {
	{ "node", "/v1/support", "support.txt.gz", TRUST_KIND_NODE, ALWAYS },
	{ "master", "/state", "state.json", TRUST_KIND_MASTER, OF_LEADER },
	{ "master", "/flags", "flags.json", TRUST_KIND_MASTER, ALWAYS },
	{ "master", "/metrics/snapshot", "metrics.json", TRUST_KIND_MASTER, ALWAYS },
	{ "master", "/files/download?path=/master/log", "log.txt", TRUST_KIND_MASTER,
	  WITHOUT_NODE },
	{ "scheduler", "/v2/deployments", "deployments.json", TRUST_KIND_SCHEDULER, OF_LEADER },
	{ "agent", "/state", "state.json", TRUST_KIND_AGENT, ALWAYS },
	{ "agent", "/metrics/snapshot", "metrics.json", TRUST_KIND_AGENT, ALWAYS },
	{ "agent", "/files/download?path=/slave/log", "log.txt", TRUST_KIND_AGENT, WITHOUT_NODE },
};

struct part {
	STAILQ_ENTRY(part) link;
	char *name;
	struct pk_buf content;
	bool is_there;
};

struct collection {
	struct net_loop *loop;
	struct inquiries *inquiries;
	STAILQ_HEAD(, part) parts;
	size_t bytes;
	json_t *errors;
	char *path;
	collect_done_f *done; /* NULL: nobody waits any more */
	void *owner;

	bool is_writing; /* then the parts and the two members below belong to another thread */
	int64_t size;
	struct pk_err err;
};

static struct part *part_add(struct collection *c, char *name)
{
	struct part *p = pk_alloc(sizeof(*p));

	p->name = name;
	STAILQ_INSERT_TAIL(&c->parts, p, link);
	return p;
}

static void part_add_json(struct collection *c, const char *name, const json_t *value)
{
	struct part *p = part_add(c, pk_strdup(name));

	value_format(value, &p->content);
	p->is_there = true;
}

void collection_free(struct collection *c)
{
	if (c == NULL)
		return;
	c->done = NULL;
	if (c->is_writing)
		return;
	inquiries_free(c->inquiries);
	for (struct part *p; (p = STAILQ_FIRST(&c->parts)) != NULL;) {
		STAILQ_REMOVE_HEAD(&c->parts, link);
		pk_buf_release(&p->content);
		free(p->name);
		free(p);
	}
	json_decref(c->errors);
	free(c->path);
	free(c);
}

/* ---- the file -------------------------------------------------------------------------------- */

static bool write_part(struct archive *zip, const struct part *p)
{
	struct archive_entry *entry = archive_entry_new();

	archive_entry_set_pathname(entry, p->name);
	archive_entry_set_size(entry, (la_int64_t)p->content.len);
	archive_entry_set_mode(entry, AE_IFREG | 0600);
	archive_entry_set_mtime(entry, time(NULL), 0);
	bool ok = archive_write_header(zip, entry) == ARCHIVE_OK &&
		  (p->content.len == 0 ||
		   archive_write_data(zip, p->content.data, p->content.len) ==
			   (la_ssize_t)p->content.len);
	archive_entry_free(entry);
	return ok;
}

static la_ssize_t add_to_buffer(struct archive *zip, void *buffer, const void *data, size_t len)
{
	pk_ignore(zip, "memory cannot fail");
	pk_buf_add_bytes(buffer, pk_bytes(data, len));
	return (la_ssize_t)len;
}

static void write_zip(void *owner)
{
	struct collection *c = owner;
	struct archive *zip = archive_write_new();
	struct pk_buf file = PK_BUF_INIT;
	const struct part *p;
	bool ok = archive_write_set_format_zip(zip) == ARCHIVE_OK &&
		  archive_write_set_bytes_per_block(zip, 0) == ARCHIVE_OK &&
		  archive_write_open(zip, &file, NULL, add_to_buffer, NULL) == ARCHIVE_OK;

	STAILQ_FOREACH(p, &c->parts, link)
	ok = ok && (!p->is_there || write_part(zip, p));
	if (!ok || archive_write_close(zip) != ARCHIVE_OK)
		pk_err_set(&c->err, PK_EIO, "%s",
			   archive_error_string(zip) != NULL ? archive_error_string(zip)
							     : "zip failed");
	else if (pk_file_replace(c->path, pk_buf_bytes(&file), 0600, true, &c->err) == 0)
		c->size = (int64_t)file.len;
	archive_write_free(zip);
	pk_buf_release(&file);
}

static void on_written(void *owner)
{
	struct collection *c = owner;

	c->is_writing = false;
	if (c->done == NULL) {
		pk_ignore(unlink(c->path), "the writing may have failed");
		collection_free(c);
		return;
	}
	if (c->err.code != 0)
		json_array_append_new(
			c->errors, json_sprintf("The bundle cannot be written: %s", c->err.text));
	json_auto_t *errors = json_incref(c->errors);
	c->done(c->owner, c->size, errors);
}

static void on_all_answered(void *owner)
{
	struct collection *c = owner;

	part_add_json(c, "errors.json", c->errors);
	c->is_writing = true;
	net_work_run(c->loop, write_zip, on_written, c);
}

/* ---- the daemons ----------------------------------------------------------------------------- */

static void on_answer(void *owner, void *subject, const struct outcome *o)
{
	struct collection *c = owner;
	struct part *p = subject;

	if (o->failure != NULL || o->head == NULL)
		json_array_append_new(c->errors,
				      json_sprintf("%s is missing: %s", p->name,
						   o->failure != NULL ? o->failure : "no answer"));
	else if (o->head->status != 200)
		json_array_append_new(c->errors, json_sprintf("%s is missing: the status was %u",
							      p->name, o->head->status));
	else if (c->bytes + o->body.len > COLLECT_BYTES_MAX)
		json_array_append_new(
			c->errors,
			json_sprintf("%s is missing: the bundle is full; ask for fewer nodes",
				     p->name));
	else
		p->is_there = true;
	if (!p->is_there)
		return;
	pk_buf_add_bytes(&p->content, o->body);
	c->bytes += o->body.len;
}

static void ask_daemon(struct collection *c, const struct system_config *cfg, const json_t *node,
		       const json_t *daemon, const char *caller)
{
	for (const struct source *s = sources; s < sources + PK_COUNT(sources); s++) {
		const struct daemon_query question = { .host = value_str(daemon, "host"),
						       .port = daemon_list_main_port(daemon),
						       .tls = cfg->tls_for(cfg->owner, s->trust),
						       .target = s->target,
						       .fields = s->trust != TRUST_KIND_NODE
									 ? caller
									 : NULL };

		if (!value_is(daemon, "kind", s->kind) ||
		    (s->when == OF_LEADER && !value_is(daemon, "role", "leader")) ||
		    (s->when == WITHOUT_NODE && health_daemon(node, "node", NULL) != NULL))
			continue;
		inquiries_add(c->inquiries, &question, on_answer,
			      part_add(c, pk_asprintf("%s/%s-%u/%s", value_str(node, "ip"), s->kind,
						      question.port, s->file)));
	}
}

static void write_caller(const struct pending_request *e, struct pk_buf *out)
{
	struct net_http_field fields[PENDING_REQUEST_FIELDS_MAX];
	char peer[NET_ADDR_TEXT_BYTES];
	size_t count = pending_request_caller_fields(e->system, &e->q, peer, fields);

	for (size_t i = 0; i < count; i++)
		pk_buf_printf(out, "%s: %s\r\n", fields[i].name, fields[i].value);
}

struct collection *collection_start(const struct pending_request *e, const json_t *nodes,
				    const char *path, collect_done_f *done, void *owner)
{
	struct collection *c = pk_alloc(sizeof(*c));
	struct pk_buf caller = PK_BUF_INIT;
	const json_t *node, *daemon;
	size_t i, k;

	*c = (struct collection){ .loop = e->system->loop,
				  .errors = json_array(),
				  .path = pk_strdup(path),
				  .done = done,
				  .owner = owner,
				  .size = -1 };
	STAILQ_INIT(&c->parts);
	part_add_json(c, "daemons.json", e->daemon_list);
	c->inquiries = inquiries_new(c->loop, ANSWER_MS, on_all_answered, c);
	inquiries_limit(c->inquiries, AT_ONCE);
	write_caller(e, &caller);
	json_array_foreach (nodes, i, node)
		json_array_foreach (value_at(node, "daemons"), k, daemon)
			ask_daemon(c, &e->system->cfg, node, daemon, pk_buf_str(&caller));
	pk_buf_release(&caller);
	if (inquiries_are_idle(c->inquiries))
		on_all_answered(c);
	return c;
}
