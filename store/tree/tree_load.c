/* Clearing the tree, and filling it with exact copies of another's nodes and sessions. */
#include "tree/tree_foreign.h"

#include "tree/tree_impl.h"

#define BUILT_IN_NODES 4
#define PRUNE_COUNT    8192       /* nodes or sessions deleted in one step */
#define PRUNE_BYTES    (1u << 20) /* of their paths */

enum item { ITEM_SESSION = 1, ITEM_NODE = 2 };

bool tree_aside_get(struct tree *t, char name, struct pk_bytes *value)
{
	return tree_get(t, pk_bytes((char[]){ 'X', name }, 2), value) == 1;
}

void tree_aside_put(struct tree *t, char name, struct pk_bytes value)
{
	tree_put(t, pk_bytes((char[]){ 'X', name }, 2), value);
}

void tree_set_zxid(struct tree *t, uint64_t zxid)
{
	t->now.meta.zxid = zxid;
}

bool tree_is_empty(struct tree *t)
{
	struct node root;

	return t->now.meta.nodes == BUILT_IN_NODES && node_find(t, pk_bytes_str("/"), &root) &&
	       root.data_bytes == 0;
}

/* ---- nodes as ZooKeeper stores them ---- */

uint32_t acl_take_foreign(struct tree *t, struct zk_acls list)
{
	pk_buf_clear(&t->acl);
	zk_wr_acls(&t->acl,
		   list.count > 0 ? list : zk_acls_open()); /* no entries: no checks there */
	return acl_take(t, pk_buf_bytes(&t->acl));
}

static void copy_stat(struct node *n, const struct zk_snapshot_node *from)
{
	n->czxid = from->czxid;
	n->mzxid = from->mzxid;
	n->pzxid = from->pzxid;
	n->ctime = from->ctime;
	n->mtime = from->mtime;
	n->version = from->version;
	n->cversion = from->cversion;
	n->aversion = from->aversion;
}

static enum node_kind kind_of(struct tree *t, int64_t owner)
{
	if (owner == 0)
		return NODE_PLAIN;
	if (owner == ZK_OWNER_CONTAINER)
		return NODE_CONTAINER;
	/* A session of server 255 may look like a TTL. */
	if (zk_owner_is_ttl(owner) &&
	    !tree_session_get(t, (uint64_t)owner, &(struct tree_session){ 0 }))
		return NODE_TTL;
	return NODE_EPHEMERAL;
}

static void count_children(struct tree *t, struct node *parent, uint32_t added)
{
	node_change_begin(t, parent);
	parent->children += added;
	node_change_end(t, parent);
}

/* Writes the node under the key that *n has already. The caller counts it in its parent. */
static void insert_copy(struct tree *t, const struct zk_snapshot_node *from, struct zk_acls acl,
			struct node *n)
{
	uint8_t key[17];

	copy_stat(n, from);
	n->id = t->now.node_next++;
	n->children = 0;
	n->owner = (uint64_t)from->owner;
	n->kind = (uint8_t)kind_of(t, from->owner);
	n->acl = acl_take_foreign(t, acl);
	node_insert(t, n, from->path, from->data);
	if (n->kind != NODE_PLAIN)
		tree_put(t, pk_bytes(key, node_index_key(n, key)), from->path);
	if (n->uncounted)
		quota_created(t, from->path);
}

void node_adopt(struct tree *t, struct node *parent, const struct zk_snapshot_node *from,
		struct zk_acls acl, struct node *n)
{
	node_key_new(t, parent->id, zk_path_name(from->path), n);
	count_children(t, parent, 1);
	insert_copy(t, from, acl, n);
}

static void overwrite_built_in(struct tree *t, const struct zk_snapshot_node *from,
			       struct zk_acls acl)
{
	struct node n;
	bool found = node_find(t, from->path, &n);

	PK_ASSERT(found);
	node_change_begin(t, &n);
	acl_give(t, n.acl);
	n.acl = acl_take_foreign(t, acl);
	copy_stat(&n, from);
	node_set_data(t, &n, from->path, from->data);
}

/* ---- clearing ---- */

struct doomed {
	struct pk_buf paths; /* ustrings */
	size_t count;
};

static bool doom(void *arg, struct pk_bytes path)
{
	struct doomed *d = arg;

	if (!path_built_in(path)) {
		zk_wr_ustring(&d->paths, path);
		d->count++;
	}
	return d->count < PRUNE_COUNT && d->paths.len < PRUNE_BYTES;
}

bool tree_prune(struct tree *t, struct pk_bytes top, struct tree_result *r)
{
	struct doomed d = { 0 };
	bool all = walk_children_first(t, top, doom, &d);

	for (struct zk_rd in = zk_rd(pk_buf_bytes(&d.paths)); in.in.len > 0;)
		tree_remove(t, zk_rd_ustring(&in), r);
	pk_buf_release(&d.paths);
	return all;
}

bool tree_clear_some(struct tree *t)
{
	static const char *const reset[] = { "/", "/zookeeper", "/zookeeper/quota" };
	struct tree_result unheard = { 0 };

	result_begin(t, &unheard);
	bool all = tree_prune(t, pk_bytes_str("/"), &unheard) && sessions_prune(t, PRUNE_COUNT);
	for (size_t i = 0; all && i < PK_COUNT(reset); i++) {
		struct zk_snapshot_node blank = { .path = pk_bytes_str(reset[i]),
						  .data = pk_bytes("", 0) };

		overwrite_built_in(t, &blank, zk_acls_open());
	}
	result_end(t, &unheard);
	tree_result_release(&unheard);
	return all;
}

/* ---- loading ---- */

void tree_item_session(struct pk_buf *items, const struct tree_session *session)
{
	zk_wr_int(items, ITEM_SESSION);
	zk_wr_long(items, (int64_t)session->id);
	zk_wr_long(items, (int64_t)session->gen);
	zk_wr_int(items, session->timeout_ms);
	zk_wr_buffer(items, pk_bytes(session->password, sizeof(session->password)));
}

void tree_item_node(struct pk_buf *items, const struct zk_snapshot_node *node, struct pk_bytes acl)
{
	zk_wr_int(items, ITEM_NODE);
	pk_buf_add_bytes(items, acl);
	zk_snapshot_encode(items,
			   &(struct zk_snapshot_item){ .kind = ZK_SNAPSHOT_NODE, .node = *node });
}

static int load_session(struct tree *t, struct zk_rd *in, struct pk_err *err)
{
	struct tree_session session = { 0 };

	session.id = (uint64_t)zk_rd_long(in);
	session.gen = (uint64_t)zk_rd_long(in);
	session.timeout_ms = zk_rd_int(in);
	struct pk_bytes password = zk_rd_buffer(in);
	if (password.len != sizeof(session.password))
		return pk_err_set(err, PK_ECORRUPT, "a malformed session");
	memcpy(session.password, password.data, password.len);
	session_adopt(t, &session);
	return 0;
}

/* Siblings that follow each other in the items. Their parent is looked up once before them, and
 * written once after them. */
struct siblings {
	struct pk_bytes parent_path; /* borrows from the items; empty before the first node */
	uint64_t parent_id;
	uint32_t count; /* not yet in the parent's record */
};

static void siblings_end(struct tree *t, struct siblings *s)
{
	struct node parent;

	if (s->count > 0) {
		bool found = node_find(t, s->parent_path, &parent);

		PK_ASSERT(found);
		count_children(t, &parent, s->count);
	}
	*s = (struct siblings){ 0 };
}

/* Returns false if there is no such parent, or it cannot have children. */
static bool siblings_below(struct tree *t, struct siblings *s, struct pk_bytes parent_path)
{
	struct node parent;

	if (pk_bytes_eq(s->parent_path, parent_path))
		return true;
	siblings_end(t, s);
	if (!node_find(t, parent_path, &parent) || parent.kind == NODE_EPHEMERAL)
		return false;
	*s = (struct siblings){ .parent_path = parent_path, .parent_id = parent.id };
	return true;
}

static int load_node(struct tree *t, struct siblings *siblings, struct zk_rd *in,
		     struct pk_err *err)
{
	struct zk_snapshot_reader reader = { .next = ZK_SNAPSHOT_NODE };
	struct zk_acls acl = zk_rd_acls(in);
	struct zk_snapshot_item item;
	struct node n;

	if (in->bad || zk_snapshot_next(&reader, &in->in, &item, err) != 1 ||
	    item.kind != ZK_SNAPSHOT_NODE)
		return pk_err_set(err, PK_ECORRUPT, "a malformed node");
	struct pk_bytes path = item.node.path;
	if (path_built_in(path)) {
		if (!pk_bytes_is(path, TREE_CONFIG_PATH))
			overwrite_built_in(t, &item.node, acl);
		return 0;
	}
	if (!siblings_below(t, siblings, zk_path_parent(path)))
		return pk_err_set(err, PK_ECORRUPT, "no parent for %.*s", (int)path.len, path.data);
	if (!node_key_free(t, siblings->parent_id, zk_path_name(path), &n))
		return pk_err_set(err, PK_ECORRUPT, "a second %.*s", (int)path.len, path.data);
	insert_copy(t, &item.node, acl, &n);
	siblings->count++;
	return 0;
}

int tree_load(struct tree *t, struct pk_bytes items, struct pk_err *err)
{
	struct zk_rd in = zk_rd(items);
	struct siblings siblings = { 0 };
	int rc = 0;

	while (rc == 0 && in.in.len > 0) {
		int32_t kind = zk_rd_int(&in);

		if (kind == ITEM_SESSION)
			rc = load_session(t, &in, err);
		else if (kind == ITEM_NODE)
			rc = load_node(t, &siblings, &in, err);
		else
			rc = pk_err_set(err, PK_ECORRUPT, "an item of kind %d", kind);
	}
	siblings_end(t, &siblings);
	acl_settle(t);
	pk_buf_clear(&t->quota_recount); /* usage comes with the copy */
	t->quota_dirty = false;
	return rc;
}

static void note_quota(void *arg, struct pk_bytes path)
{
	quota_created(arg, path);
}

void tree_recount_quotas(struct tree *t)
{
	tree_walk(t, pk_bytes_str("/zookeeper/quota"), note_quota, t);
	quota_settle(t);
}
