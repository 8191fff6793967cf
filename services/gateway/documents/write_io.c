/*
 * Writes and syncs. A write is judged against the mirror, and sent with the version of the znode:
 *
 *     WAITING ──send──> SENT ──any reply──> WAITING for a sync ──> done, or sent again
 *
 * A refusal is final only if the mirror has caught up since the write was made. A znode's version
 * begins at 0 again when it is made anew, so each document has a child that is named after its origin,
 * and each write checks for that child.
 */
#include <inttypes.h>

#include "documents/documents_impl.h"

#include "api/share.h"
#include "api/value.h"
#include "base/mem.h"
#include "base/rng.h"
#include "trust/trust_io.h"

#define SENT_BYTES_PER_TURN (1u << 20)

struct operation {
	TAILQ_ENTRY(operation) next;
	struct documents *all;
	struct table *table; /* NULL: a sync */
	char *key, *path;
	json_t *value; /* NULL: delete */
	int64_t expected, revision;
	int64_t deadline_ms;
	uint64_t sync; /* the round of sync that it waits for; 0: none so far */
	bool sent;
	bool has_share; /* see table_put_shared */
	bool uncertain; /* a reply was lost */
	bool decided;
	struct pk_err result;
	documents_done_f *done;
	void *owner;
};

static void wait_for_round(struct operation *op)
{
	op->sync = op->all->sync_wanted = op->all->sync_sent + 1;
	documents_wake(op->all);
}

static void wait_for_sync(struct operation *op)
{
	op->all->sync_due_ms = 0;
	wait_for_round(op);
}

static struct operation *operation_new(struct documents *d, documents_done_f *done, void *owner)
{
	struct operation *op = pk_alloc(sizeof(*op));

	*op = (struct operation){ .all = d,
				  .deadline_ms = net_now_ms(d->loop) + DOCUMENTS_TIMEOUT_MS,
				  .done = done,
				  .owner = owner };
	if (++d->operation_count > DOCUMENTS_WAITING_MAX)
		pk_err_set(&op->result, PK_ELIMIT, "%d requests wait for the store already",
			   DOCUMENTS_WAITING_MAX);
	TAILQ_INSERT_TAIL(&d->operations, op, next);
	documents_wake(d);
	return op;
}

static void operation_free(struct operation *op)
{
	if (op->sent)
		zkc_forget(op->all->client, op);
	TAILQ_REMOVE(&op->all->operations, op, next);
	op->all->operation_count--;
	json_decref(op->value);
	free(op->key);
	free(op->path);
	free(op);
}

/* ---- judging and sending ---- */

static int judge(const struct operation *op, const struct entry *e, struct pk_err *err)
{
	if (e != NULL && e->fault == PK_EFOREIGN)
		return pk_err_set(err, PK_EFOREIGN, "a later version of Paddock has written '%s'",
				  op->key);
	if (e != NULL && e->fault != 0)
		return pk_err_set(err, PK_ECORRUPT, "the znode %s is damaged: delete it", op->path);
	if (e != NULL && op->expected == REVISION_NONE)
		return pk_err_set(err, PK_EEXIST, "'%s' exists already", op->key);
	if (e == NULL && (op->value == NULL || op->expected > 0))
		return pk_err_set(err, PK_ENOENT, "'%s' does not exist", op->key);
	if (e != NULL && op->expected > 0 && op->expected != e->document.revision)
		return pk_err_set(err, PK_ESTATE, "'%s' was changed meanwhile", op->key);
	return 0;
}

static void on_reply(void *owner, const struct zkc_result *r)
{
	struct operation *op = owner;

	op->sent = false;
	wait_for_sync(op);
	if (r->err == ZK_OK)
		op->decided = true;
	else if (r->err == ZK_ECONNECTIONLOSS || r->err == ZK_ESESSIONEXPIRED)
		op->uncertain = true;
	else if (r->err != ZK_EBADVERSION && r->err != ZK_ENONODE && r->err != ZK_ENODEEXISTS &&
		 r->err != ZK_ETHROTTLEDOP)
		pk_err_set(&op->result, r->err == ZK_ENOAUTH ? PK_EAUTH : PK_EIO,
			   "the store refuses to write %s: %s", op->path, zk_error_text(r->err));
}

static int check_room(const struct table *t, const struct entry *e, size_t bytes,
		      struct pk_err *err)
{
	if (e == NULL && HASH_COUNT(t->entries) >= TABLE_DOCUMENTS_MAX)
		return pk_err_set(err, PK_ELIMIT, "the table %s is full at %d entries: remove some",
				  t->cfg.name, TABLE_DOCUMENTS_MAX);
	if ((e == NULL || bytes > e->stored_bytes) && t->stored_bytes + bytes > TABLE_BYTES_MAX)
		return pk_err_set(err, PK_ELIMIT, "the table %s is full at %u MiB: remove entries",
				  t->cfg.name, TABLE_BYTES_MAX >> 20);
	return 0;
}

static int check_share(const struct operation *op, const struct entry *e, size_t bytes,
		       struct pk_err *err)
{
	const struct table *t = op->table;
	size_t own_count = 0, own_bytes = 0, count = HASH_COUNT(t->entries),
	       before = e != NULL ? e->stored_bytes : 0;

	if (!op->has_share || bytes <= before ||
	    (share_allows(TABLE_DOCUMENTS_MAX, count + 1, 0) &&
	     share_allows(TABLE_BYTES_MAX, t->stored_bytes + bytes, 0)))
		return 0;
	for (const struct entry *other = t->entries; other != NULL; other = other->hh.next) {
		if (share_same_team(other->key, op->key)) {
			own_count++;
			own_bytes += other->stored_bytes;
		}
	}
	if ((e != NULL || share_allows(TABLE_DOCUMENTS_MAX, own_count + 1, count - own_count)) &&
	    share_allows(TABLE_BYTES_MAX, own_bytes + bytes - before, t->stored_bytes - own_bytes))
		return 0;
	return pk_err_set(err, PK_ELIMIT,
			  "its group has used up its share of the table %s, with %zu entries and "
			  "%zu MiB: remove some",
			  t->cfg.name, own_count, own_bytes >> 20);
}

static void send_multi(struct operation *op, const struct entry *e, int64_t origin,
		       struct pk_bytes stored)
{
	char *child = pk_asprintf("%s/%" PRId64, op->path, origin);
	struct pk_bytes path = pk_bytes_str(op->path), marker = pk_bytes_str(child);
	struct zkc_multi *m = zkc_multi_new(op->all->client);
	struct zk_acls acl = documents_acl(op->all);

	if (e == NULL) {
		zkc_multi_create(m, path, stored, acl, ZK_CREATE_PERSISTENT, 0);
		zkc_multi_create(m, marker, PK_BYTES_NONE, acl, ZK_CREATE_PERSISTENT, 0);
	} else if (op->value != NULL) {
		zkc_multi_check(m, marker, ZK_VERSION_ANY);
		zkc_multi_set(m, path, stored, e->version);
	} else {
		zkc_multi_delete(m, marker, ZK_VERSION_ANY);
		zkc_multi_delete(m, path, e->version);
	}
	zkc_multi_send(m, on_reply, op);
	op->sent = true;
	free(child);
}

/* Returns the number of bytes sent. */
static size_t send_write(struct operation *op, const struct entry *e)
{
	struct envelope plain = { .revision = op->revision,
				  .origin = e != NULL ? e->origin : op->revision,
				  .value = op->value };
	struct pk_buf stored = PK_BUF_INIT;

	if (op->value == NULL ||
	    (table_encode(op->table, op->key, &plain, &stored, &op->result) == 0 &&
	     check_room(op->table, e, stored.len, &op->result) == 0 &&
	     check_share(op, e, stored.len, &op->result) == 0))
		send_multi(op, e, plain.origin, pk_buf_bytes(&stored));
	size_t len = stored.len;
	pk_buf_release(&stored);
	return len;
}

static size_t advance_write(struct operation *op)
{
	const struct entry *e = table_entry(op->table, op->key);
	struct pk_err refusal = PK_ERR_INIT;

	if (op->uncertain &&
	    (op->value != NULL ? e != NULL && e->document.revision == op->revision : e == NULL))
		op->decided = true;
	else if (judge(op, e, &refusal) == 0)
		return send_write(op, e);
	else if (op->sync == 0)
		wait_for_sync(op);
	else if (op->uncertain)
		pk_err_set(&op->result, PK_ETIMEDOUT,
			   "the connection to the store was lost, and %s", refusal.text);
	else
		op->result = refusal;
	return 0;
}

/* ---- stepping ---- */

static void repeat_round(struct documents *d)
{
	d->sync_sent = d->sync_answered;
	d->sync_due_ms = 0;
}

static void on_synced(void *owner, const struct zkc_result *r)
{
	struct documents *d = owner;
	bool answered = r->err == ZK_OK || r->err == ZK_ENOAUTH; /* the root may be closed */

	if (answered)
		d->sync_answered = d->sync_sent;
	else
		repeat_round(d);
	if (answered || r->err == ZK_ECONNECTIONLOSS) /* else the upkeep tries again */
		documents_wake(d);
}

static void send_round(struct documents *d)
{
	d->sync_sent++;
	if (net_now_ms(d->loop) < d->sync_due_ms) {
		zkc_exists(d->client, pk_bytes_str("/"), ZKC_NO_WATCH, on_synced, d);
		return;
	}
	d->sync_due_ms = net_now_ms(d->loop) + DOCUMENTS_SYNC_MS;
	zkc_sync(d->client, pk_bytes_str(DOCUMENTS_ROOT), on_synced, d);
}

static void expire(struct operation *op)
{
	if (op->all->refusal != ZK_OK)
		pk_err_set(&op->result, PK_EAUTH, "the store refuses the gateway: %s",
			   zk_error_text(op->all->refusal));
	else
		pk_err_set(&op->result, PK_ETIMEDOUT, "the store has not answered for %d s",
			   DOCUMENTS_TIMEOUT_MS / 1000);
}

/*
 * The store sends the events of all earlier writes ahead of the reply to a sync. So the mirrors have
 * those writes as soon as the reply is here and they have no read under way.
 */
void operations_step(void *documents)
{
	struct documents *d = documents;
	json_auto_t *busy = json_object(); /* writes of one document keep their order */
	bool current = documents_are_current(d);
	struct operation *op, *next;
	size_t sent_bytes = 0;

	for (op = TAILQ_FIRST(&d->operations); op != NULL; op = next) {
		bool ready = current && !op->sent && op->sync <= d->sync_answered &&
			     (op->path == NULL || json_object_get(busy, op->path) == NULL);

		if (ready && !op->decided && op->result.code == 0) {
			if (sent_bytes < SENT_BYTES_PER_TURN)
				sent_bytes += advance_write(op);
			else
				documents_wake(d);
		}
		bool finished = op->result.code != 0 || (ready && op->decided);
		if (!finished && op->deadline_ms <= net_now_ms(d->loop))
			expire(op);
		if ((finished || op->result.code != 0) && op->done != NULL)
			op->done(op->owner, &op->result);
		next = TAILQ_NEXT(op, next);
		if (finished || op->result.code != 0)
			operation_free(op);
		else if (op->path != NULL)
			value_set_add(busy, op->path);
		current = current && documents_are_current(d); /* a callback may open a table */
	}
	if (d->client != NULL && d->sync_wanted > d->sync_sent && d->sync_sent == d->sync_answered)
		send_round(d);
}

void operations_session_lost(struct documents *d)
{
	struct operation *op;

	zkc_forget(d->client, d);
	repeat_round(d);
	TAILQ_FOREACH (op, &d->operations, next) {
		if (!op->sent)
			continue;
		zkc_forget(d->client, op);
		on_reply(op, &(struct zkc_result){ .err = ZK_ESESSIONEXPIRED });
	}
}

void operations_free(struct documents *d)
{
	for (struct operation *op = TAILQ_FIRST(&d->operations), *next; op != NULL; op = next) {
		next = TAILQ_NEXT(op, next);
		operation_free(op);
	}
}

/* ---- the interface ---- */

static struct operation *write_new(struct table *t, const char *key, int64_t expected,
				   documents_done_f *done, void *owner)
{
	struct operation *op = operation_new(t->all, done, owner);
	struct pk_buf path = PK_BUF_INIT;
	uint64_t chance = 0;

	if (envelope_check_key(key, DOCUMENT_KEY_BYTES_MAX, &op->result) != 0 ||
	    pk_random_secret(&chance, sizeof(chance), &op->result) != 0)
		return op;
	pk_buf_printf(&path, "%s/", t->path);
	envelope_node_name(key, &path);
	op->table = t;
	op->key = pk_strdup(key);
	op->path = pk_strdup(pk_buf_str(&path));
	op->expected = expected;
	op->revision = (int64_t)(chance % REVISION_MAX) + 1;
	pk_buf_release(&path);
	return op;
}

void table_put(struct table *t, const char *key, const json_t *value, int64_t revision,
	       documents_done_f *done, void *owner)
{
	PK_ASSERT(value != NULL);
	write_new(t, key, revision, done, owner)->value = json_deep_copy(value);
}

void table_put_shared(struct table *t, const char *key, const json_t *value, int64_t revision,
		      documents_done_f *done, void *owner)
{
	struct operation *op = write_new(t, key, revision, done, owner);

	PK_ASSERT(value != NULL);
	op->value = json_deep_copy(value);
	op->has_share = trust_enforces(t->all->trust) && share_team(key).len > 0;
}

void table_delete(struct table *t, const char *key, int64_t revision, documents_done_f *done,
		  void *owner)
{
	write_new(t, key, revision, done, owner);
}

void table_reseal(struct table *t, const struct document *document, documents_done_f *done,
		  void *owner)
{
	struct operation *op = write_new(t, document->key, document->revision, done, owner);

	op->value = json_incref(document->value);
	op->revision = document->revision;
}

void documents_poll(struct documents *d, documents_done_f *done, void *owner)
{
	struct operation *op = operation_new(d, done, owner);

	op->decided = true;
	wait_for_round(op);
}

void documents_sync(struct documents *d, documents_done_f *done, void *owner)
{
	d->sync_due_ms = 0;
	documents_poll(d, done, owner);
}

void documents_forget(struct documents *d, const void *owner)
{
	struct operation *op;

	TAILQ_FOREACH (op, &d->operations, next)
		if (op->owner == owner)
			op->done = NULL;
	loads_forget(d, owner);
}
