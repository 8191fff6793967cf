#include "tree/tree_dump.h"

#include "tree/tree_impl.h"

#define NODE_PREFIX_BYTES 9
#define ACL_USES_BYTES    8 /* before the list in its record */

enum part { PART_START, PART_SESSIONS, PART_ACLS, PART_NODES, PART_DONE };

/* The records with one prefix, and how far they were read. */
struct range {
	uint8_t prefix[NODE_PREFIX_BYTES];
	size_t prefix_bytes;
	struct pk_bytes key; /* the last one, in the export; empty at first */
	size_t path_bytes;   /* of the parent, for nodes */
};

struct tree_dump {
	struct kv_export *export;
	enum tree_dump_form form;
	enum part part;
	struct tree_dump_progress progress;
	struct range table;   /* sessions, then ACL lists */
	struct range *levels; /* from the root down */
	size_t depth, levels_cap;
	struct pk_buf path;
	uint32_t acl_id; /* the list that was looked up last */
	struct pk_bytes acl;
};

static struct pk_bytes record_at(struct tree_dump *d, struct pk_bytes key)
{
	struct pk_bytes val;
	bool found = kv_export_get(d->export, key, &val);

	PK_ASSERT(found);
	return val;
}

static struct range table_of(uint8_t kind)
{
	return (struct range){ .prefix = { kind }, .prefix_bytes = 1 };
}

static bool range_next(struct tree_dump *d, struct range *r, struct pk_bytes *val)
{
	struct pk_bytes prefix = pk_bytes(r->prefix, r->prefix_bytes);

	return kv_export_after(d->export, r->key.len > 0 ? r->key : prefix, &r->key, val) &&
	       pk_bytes_starts(r->key, prefix);
}

static void put_snapshot(struct tree_dump *d, struct pk_buf *out, struct zk_snapshot_item item)
{
	if (d->form == TREE_DUMP_SNAPSHOT)
		zk_snapshot_encode(out, &item);
}

static void begin_table(struct tree_dump *d, uint8_t kind, enum zk_snapshot_kind counter,
			struct pk_buf *out)
{
	struct range all = table_of(kind);
	struct pk_bytes val;
	uint32_t count = 0;

	while (d->form == TREE_DUMP_SNAPSHOT && range_next(d, &all, &val))
		count++;
	put_snapshot(d, out, (struct zk_snapshot_item){ .kind = counter, .count = count });
	d->table = table_of(kind);
}

static void put_session(struct tree_dump *d, struct pk_bytes val, struct pk_buf *out)
{
	struct tree_session s;

	session_decode(&s, d->table.key, val);
	if (d->form == TREE_DUMP_ITEMS)
		tree_item_session(out, &s);
	put_snapshot(d, out,
		     (struct zk_snapshot_item){ .kind = ZK_SNAPSHOT_SESSION,
						.session = { (int64_t)s.id, s.timeout_ms } });
}

static struct pk_bytes list_in(struct pk_bytes val)
{
	PK_ASSERT(val.len > ACL_USES_BYTES);
	return pk_bytes(val.data + ACL_USES_BYTES, val.len - ACL_USES_BYTES);
}

static void put_acl(struct tree_dump *d, struct pk_bytes val, struct pk_buf *out)
{
	struct zk_rd in = zk_rd(list_in(val));
	uint32_t id = pk_get_be32(d->table.key.data + 1);

	put_snapshot(d, out,
		     (struct zk_snapshot_item){ .kind = ZK_SNAPSHOT_ACL,
						.acl = { id, zk_rd_acls(&in) } });
}

static struct pk_bytes acl_of(struct tree_dump *d, uint32_t id)
{
	uint8_t key[5] = { 'A' };

	if (id != d->acl_id) {
		pk_put_be32(key + 1, id);
		d->acl = list_in(record_at(d, pk_bytes(key, sizeof(key))));
		d->acl_id = id;
	}
	return d->acl;
}

static struct pk_bytes data_of(struct tree_dump *d, const struct node *n)
{
	uint8_t key[9];

	if (pk_bytes_is(pk_buf_bytes(&d->path), TREE_CONFIG_PATH))
		return pk_bytes("", 0);
	if (n->external)
		return record_at(d, pk_bytes(key, key_u64(key, 'D', n->id)));
	return n->null_data ? PK_BYTES_NONE : n->data;
}

static void descend(struct tree_dump *d, uint64_t id)
{
	if (d->depth == d->levels_cap) {
		d->levels_cap = 2 * d->levels_cap + 16;
		d->levels = pk_realloc(d->levels, d->levels_cap * sizeof(*d->levels));
	}
	struct range *level = &d->levels[d->depth++];
	*level = (struct range){ .path_bytes = d->path.len };
	level->prefix_bytes = key_u64(level->prefix, 'N', id);
}

/* The node at d->path. */
static void put_node(struct tree_dump *d, struct pk_bytes val, struct pk_buf *out)
{
	struct node n;

	node_decode(&n, val);
	struct zk_snapshot_node node = {
		.path = d->path.len > 0 ? pk_buf_bytes(&d->path) : pk_bytes_str("/"),
		.data = data_of(d, &n),
		.acl_index = n.acl,
		.czxid = n.czxid,
		.mzxid = n.mzxid,
		.pzxid = n.pzxid,
		.ctime = n.ctime,
		.mtime = n.mtime,
		.version = n.version,
		.aversion = n.aversion,
		.cversion = n.cversion,
		.owner = (int64_t)n.owner,
	};
	if (d->form == TREE_DUMP_ITEMS)
		tree_item_node(out, &node, acl_of(d, n.acl));
	put_snapshot(d, out, (struct zk_snapshot_item){ .kind = ZK_SNAPSHOT_NODE, .node = node });
	d->progress.nodes++;
	d->progress.has_ttl |= n.kind == NODE_TTL;
	if (n.children > 0)
		descend(d, n.id);
}

static bool put_next_node(struct tree_dump *d, struct pk_buf *out)
{
	struct pk_bytes val;

	while (d->depth > 0 && !range_next(d, &d->levels[d->depth - 1], &val))
		d->depth--;
	if (d->depth == 0)
		return false;
	const struct range *level = &d->levels[d->depth - 1];
	d->path.len = level->path_bytes;
	pk_buf_add_u8(&d->path, '/');
	pk_buf_add_bytes(&d->path, node_name(level->key, val));
	put_node(d, val, out);
	return true;
}

/* Appends one item at most; returns the part that the next one is of. */
static enum part step(struct tree_dump *d, struct pk_buf *out)
{
	uint8_t root[NODE_PREFIX_BYTES];
	struct pk_bytes val;

	switch (d->part) {
	case PART_START:
		begin_table(d, 'S', ZK_SNAPSHOT_SESSION_COUNT, out);
		return PART_SESSIONS;
	case PART_SESSIONS:
		if (range_next(d, &d->table, &val)) {
			put_session(d, val, out);
			return PART_SESSIONS;
		}
		begin_table(d, 'A', ZK_SNAPSHOT_ACL_COUNT, out);
		return PART_ACLS;
	case PART_ACLS:
		if (d->form == TREE_DUMP_SNAPSHOT && range_next(d, &d->table, &val)) {
			put_acl(d, val, out);
			return PART_ACLS;
		}
		put_node(d, record_at(d, pk_bytes(root, key_u64(root, 'N', 0))), out);
		return PART_NODES;
	case PART_NODES:
		if (put_next_node(d, out))
			return PART_NODES;
		PK_ASSERT(d->progress.nodes == d->progress.meta.nodes);
		put_snapshot(d, out, (struct zk_snapshot_item){ .kind = ZK_SNAPSHOT_END });
		break;
	case PART_DONE:
		break;
	}
	return PART_DONE;
}

bool tree_dump_next(struct tree_dump *d, size_t bytes, struct pk_buf *out)
{
	for (size_t start = out->len; d->part != PART_DONE && out->len - start < bytes;)
		d->part = step(d, out);
	return d->part != PART_DONE;
}

struct tree_dump *tree_dump_open(struct kv *kv, enum tree_dump_form form)
{
	struct kv_export *export = kv_export_open(kv);

	if (export == NULL)
		return NULL;
	struct tree_dump *d = pk_alloc(sizeof(*d));
	d->export = export;
	d->form = form;
	struct pk_bytes meta = record_at(d, pk_bytes_str(TREE_META_KEY));
	PK_ASSERT(meta.len >= META_BYTES);
	int rc = tree_meta_decode(&d->progress.meta, pk_bytes(meta.data, META_BYTES), NULL);
	PK_ASSERT(rc == 0);
	return d;
}

void tree_dump_close(struct tree_dump *d)
{
	if (d == NULL)
		return;
	kv_export_close(d->export);
	pk_buf_release(&d->path);
	free(d->levels);
	free(d);
}

const struct tree_dump_progress *tree_dump_progress(const struct tree_dump *d)
{
	return &d->progress;
}
