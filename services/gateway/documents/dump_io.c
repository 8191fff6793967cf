/* All tables as one JSON value, for backups. */
#include "documents/documents_impl.h"

#include "api/value.h"
#include "base/mem.h"

#define DUMP_FORMAT 1
#define LOAD_WINDOW 64 /* writes under way */

struct load {
	LIST_ENTRY(load) next;
	struct documents *all;
	json_t *tables;
	void *table, *document; /* jansson's iterators: the last document that was sent */
	size_t pending;
	struct pk_err result;
	documents_done_f *done;
	void *owner;
};

json_t *documents_dump(struct documents *d, struct pk_err *err)
{
	json_auto_t *tables = json_object();
	struct table *t;

	STAILQ_FOREACH(t, &d->tables, next)
	{
		if (t->cfg.transient)
			continue;
		if (!t->loaded) {
			pk_err_set(err, PK_EAGAIN, "the table %s has not been read yet",
				   t->cfg.name);
			return NULL;
		}
		if (t->unreadable > 0) {
			pk_err_set(err, PK_ECORRUPT,
				   "%zu documents of the table %s are unreadable: see "
				   "document.unreadable in the gateway's log",
				   t->unreadable, t->cfg.name);
			return NULL;
		}
		json_t *all = value_ensure(tables, t->cfg.name, json_object());
		for (const struct document *at = table_first(t); at != NULL; at = table_next(at))
			json_object_set(all, at->key, at->value);
	}
	return json_pack("{si sO}", "format", DUMP_FORMAT, "tables", tables);
}

static struct table *table_named(struct documents *d, const char *name)
{
	struct table *t;

	STAILQ_FOREACH(t, &d->tables, next)
	if (strcmp(t->cfg.name, name) == 0)
		break;
	return t;
}

static int check_dump(struct documents *d, const json_t *dump, struct pk_err *err)
{
	json_t *tables = value_at(dump, "tables"), *documents, *value;
	const char *name, *key;

	if (value_int(dump, "format") > DUMP_FORMAT)
		return pk_err_set(err, PK_EFOREIGN,
				  "the dump has format %lld, and this version reads format %d",
				  (long long)value_int(dump, "format"), DUMP_FORMAT);
	if (value_int(dump, "format") != DUMP_FORMAT || !json_is_object(tables))
		return pk_err_set(err, PK_EINVAL, "this is not a dump of the gateway's tables");
	json_object_foreach (tables, name, documents) {
		if (table_named(d, name) == NULL || !json_is_object(documents))
			return pk_err_set(err, PK_EINVAL, "this gateway has no table '%.60s'",
					  name);
		json_object_foreach (documents, key, value)
			if (envelope_check_key(key, DOCUMENT_KEY_BYTES_MAX, err) != 0)
				return pk_err_wrap(err, "table %s", name);
	}
	return 0;
}

static void load_free(struct load *l)
{
	LIST_REMOVE(l, next);
	json_decref(l->tables);
	free(l);
}

static void on_written(void *owner, const struct pk_err *result)
{
	struct load *l = owner;

	l->pending--;
	if (l->result.code == 0)
		l->result = *result;
	while (l->result.code == 0 && l->pending < LOAD_WINDOW && l->table != NULL) {
		json_t *documents = json_object_iter_value(l->table);

		l->document = l->document != NULL ? json_object_iter_next(documents, l->document)
						  : json_object_iter(documents);
		if (l->document == NULL) {
			l->table = json_object_iter_next(l->tables, l->table);
			continue;
		}
		l->pending++;
		table_put(table_named(l->all, json_object_iter_key(l->table)),
			  json_object_iter_key(l->document), json_object_iter_value(l->document),
			  REVISION_ANY, on_written, l);
	}
	if (l->pending > 0)
		return;
	if (l->done != NULL)
		l->done(l->owner, &l->result);
	load_free(l);
}

void documents_load(struct documents *d, json_t *dump, documents_done_f *done, void *owner)
{
	struct load *l = pk_alloc(sizeof(*l));

	*l = (struct load){ .all = d, .pending = 1, .done = done, .owner = owner };
	if (check_dump(d, dump, &l->result) == 0) {
		l->tables = json_incref(value_at(dump, "tables"));
		l->table = json_object_iter(l->tables);
	}
	LIST_INSERT_HEAD(&d->loads, l, next);
	documents_sync(d, on_written, l);
}

void loads_forget(struct documents *d, const void *owner)
{
	struct load *l;

	LIST_FOREACH (l, &d->loads, next)
		if (l->owner == owner)
			l->done = NULL;
}

void loads_free(struct documents *d)
{
	for (struct load *l = LIST_FIRST(&d->loads), *next; l != NULL; l = next) {
		next = LIST_NEXT(l, next);
		load_free(l);
	}
}
