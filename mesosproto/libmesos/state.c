#include "libmesos/state.h"

#include "libmesos/state.pb-c.h"
#include "mesosproto/fields.h"
#include "recipes/acl.h"
#include "zkproto/path.h"

/* Covers a request's header and ACL, and the entry's uuid and tags. */
#define REQUEST_OVERHEAD_BYTES 256

struct state_variable *state_variable_copy(const struct state_variable *v)
{
	struct state_variable *copy = pk_alloc(sizeof(*copy) + v->name.len + v->value.len);
	uint8_t *name = (uint8_t *)(copy + 1), *value = name + v->name.len;

	if (v->name.len > 0)
		memcpy(name, v->name.data, v->name.len);
	if (v->value.len > 0)
		memcpy(value, v->value.data, v->value.len);
	copy->name = pk_bytes(name, v->name.len);
	copy->value = pk_bytes(value, v->value.len);
	memcpy(copy->uuid, v->uuid, PK_UUID_BYTES);
	return copy;
}

void state_operation_release(struct state_operation *op)
{
	free(op->variable);
	pk_buf_release(&op->path);
	pk_arena_release(&op->arena);
}

bool state_operation_prepare(struct state_operation *op, const char *znode)
{
	const struct state_variable *v = op->variable;

	pk_buf_add_str(&op->path, znode);
	if (v != NULL || op->path.len == 0)
		pk_buf_add_str(&op->path, "/");
	if (v != NULL)
		pk_buf_add_bytes(&op->path, v->name);

	enum zk_path_fault fault = zk_path_check(pk_buf_bytes(&op->path), false);
	if (v != NULL && v->name.len == 0)
		pk_err_set(&op->error, PK_EINVAL, "The name of a variable must not be empty");
	else if (fault != ZK_PATH_OK)
		pk_err_set(&op->error, PK_EINVAL, "'%s' cannot be the path of a znode: %s",
			   pk_buf_str(&op->path), zk_path_fault_text(fault));
	else if (v != NULL && op->verb == STATE_STORE &&
		 op->path.len + v->name.len + v->value.len + REQUEST_OVERHEAD_BYTES >
			 ZKC_REQUEST_BYTES_MAX)
		pk_err_set(&op->error, PK_ELIMIT,
			   "A value of %zu bytes is too big for %s: a variable, with its name and "
			   "path, must stay below 1 MiB. Split it into several variables.",
			   v->value.len, pk_buf_str(&op->path));
	op->outcome = op->error.code != 0 ? STATE_FAILED : STATE_AGAIN;
	return op->error.code == 0;
}

/* ---- outcomes -------------------------------------------------------------------------------- */

static void finish(struct state_operation *op, enum state_outcome outcome)
{
	op->outcome = outcome;
	op->session->finished(op->session->owner);
}

static void finish_with_error(struct state_operation *op, const char *verb, int32_t code)
{
	bool passing = code == ZK_ECONNECTIONLOSS || code == ZK_ESESSIONEXPIRED ||
		       code == ZK_ESESSIONMOVED || code == ZK_ETHROTTLEDOP || code == ZK_ETIMEOUT ||
		       code == ZK_EREQUESTTIMEOUT || code == ZK_ENOTREADONLY;

	pk_err_set(&op->error, PK_EIO, "Failed to %s the znode %s: %s (%s)", verb,
		   pk_buf_str(&op->path), zk_error_text(code), zk_error_name(code));
	finish(op, passing ? STATE_AGAIN : STATE_FAILED);
}

static void finish_stored(struct state_operation *op)
{
	memcpy(op->variable->uuid, op->fresh_uuid, PK_UUID_BYTES);
	finish(op, STATE_DONE);
}

/* ---- writing --------------------------------------------------------------------------------- */

static void on_stored(void *owner, const struct zkc_result *r)
{
	struct state_operation *op = owner;

	if (r->err == ZK_OK)
		finish_stored(op);
	else if (r->err == ZK_EBADVERSION || r->err == ZK_ENODEEXISTS)
		state_operation_start(op, op->session); /* the uuid tells whose write came first */
	else
		finish_with_error(op, "write", r->err);
}

static void on_replaced(void *owner, const struct zkc_result *r)
{
	if (r->err == ZK_ENONODE)
		finish(owner, STATE_LOST);
	else
		on_stored(owner, r);
}

static void on_created(void *owner, const struct zkc_result *r)
{
	if (r->err == ZK_ENONODE)
		finish_with_error(owner, "create the directories above", ZK_ENOAUTH);
	else
		on_stored(owner, r);
}

/* `stat` is NULL if the znode is missing. */
static void entry_write(struct state_operation *op, const struct zk_stat *stat)
{
	const struct state_session *s = op->session;
	Mesos__State__Entry entry = MESOS__STATE__ENTRY__INIT;
	struct pk_buf data = PK_BUF_INIT;

	entry.name = field_binary(op->variable->name);
	entry.uuid = field_binary(pk_bytes(op->fresh_uuid, PK_UUID_BYTES));
	entry.value = field_binary(op->variable->value);
	message_encode(&entry, &data);
	if (stat != NULL) {
		zkc_set(s->client, pk_buf_bytes(&op->path), pk_buf_bytes(&data), stat->version,
			on_replaced, op);
	} else {
		acl_make_parents(s->client, pk_buf_str(&op->path), s->acl);
		zkc_create(s->client, pk_buf_bytes(&op->path), pk_buf_bytes(&data), s->acl,
			   ZK_CREATE_PERSISTENT, 0, on_created, op);
	}
	pk_buf_release(&data);
}

static void on_deleted(void *owner, const struct zkc_result *r)
{
	struct state_operation *op = owner;

	if (r->err == ZK_OK) {
		finish(op, STATE_DONE);
	} else if (r->err == ZK_EBADVERSION || r->err == ZK_ENONODE) {
		finish(op, STATE_LOST);
	} else {
		op->may_have_deleted = true;
		finish_with_error(op, "delete", r->err);
	}
}

/* ---- reading --------------------------------------------------------------------------------- */

static void on_missing(struct state_operation *op)
{
	if (op->verb == STATE_STORE) {
		entry_write(op, NULL);
	} else if (op->verb == STATE_EXPUNGE) {
		finish(op, op->may_have_deleted ? STATE_DONE : STATE_LOST);
	} else {
		memcpy(op->variable->uuid, op->fresh_uuid, PK_UUID_BYTES);
		finish(op, STATE_DONE);
	}
}

static void on_entry(struct state_operation *op, const Mesos__State__Entry *entry,
		     const struct zk_stat *stat)
{
	if (op->verb == STATE_FETCH) {
		struct state_variable found = { .name = op->variable->name,
						.value = field_bytes(entry->value) };
		struct state_variable *asked = op->variable;

		memcpy(found.uuid, entry->uuid.data, PK_UUID_BYTES);
		op->variable = state_variable_copy(&found);
		free(asked);
		finish(op, STATE_DONE);
	} else if (op->verb == STATE_STORE &&
		   memcmp(entry->uuid.data, op->fresh_uuid, PK_UUID_BYTES) == 0) {
		finish_stored(op); /* the answer to our write was lost */
	} else if (memcmp(entry->uuid.data, op->variable->uuid, PK_UUID_BYTES) != 0) {
		finish(op, STATE_LOST);
	} else if (op->verb == STATE_STORE) {
		entry_write(op, stat);
	} else {
		zkc_delete(op->session->client, pk_buf_bytes(&op->path), stat->version, on_deleted,
			   op);
	}
}

static void on_read(void *owner, const struct zkc_result *r)
{
	struct state_operation *op = owner;
	struct pk_arena a = { 0 };

	if (r->err == ZK_ENONODE) {
		on_missing(op);
		return;
	}
	if (r->err != ZK_OK) {
		finish_with_error(op, "read", r->err);
		return;
	}
	const Mesos__State__Entry *entry = message_decode(&mesos__state__entry__descriptor, r->data,
							  &a, NULL);
	if (entry != NULL && entry->uuid.len == PK_UUID_BYTES) {
		on_entry(op, entry, r->stat);
	} else {
		pk_err_set(
			&op->error, PK_EFOREIGN,
			"The znode %s holds data that ZooKeeperState did not write. Give the state "
			"a znode of its own, or use another name.",
			pk_buf_str(&op->path));
		finish(op, STATE_FAILED);
	}
	pk_arena_release(&a);
}

static int by_bytes(const void *a, const void *b)
{
	return pk_bytes_cmp(*(const struct pk_bytes *)a, *(const struct pk_bytes *)b);
}

static void on_listed(void *owner, const struct zkc_result *r)
{
	struct state_operation *op = owner;
	struct zk_strings left = r->names;
	struct pk_bytes name;

	if (r->err != ZK_OK) {
		finish_with_error(op, "list", r->err);
		return;
	}
	op->names = pk_arena_alloc(&op->arena, ((size_t)left.count + 1) * sizeof(*op->names));
	while (zk_strings_next(&left, &name))
		op->names[op->name_count++] = pk_bytes(pk_arena_text(&op->arena, name), name.len);
	qsort(op->names, op->name_count, sizeof(*op->names), by_bytes);
	finish(op, STATE_DONE);
}

void state_operation_start(struct state_operation *op, const struct state_session *session)
{
	struct pk_bytes path = pk_buf_bytes(&op->path);

	op->session = session;
	/* A scheduler that takes over must see the last write of the one before, on any server. */
	zkc_sync(session->client, path, NULL, NULL);
	if (op->verb == STATE_NAMES)
		zkc_children(session->client, path, ZKC_NO_WATCH, on_listed, op);
	else
		zkc_get(session->client, path, ZKC_NO_WATCH, on_read, op);
}
