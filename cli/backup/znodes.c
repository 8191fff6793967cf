#include "cli/backup/znodes.h"

#include "base/base64.h"
#include "base/mem.h"
#include "cli/zk/zk_text.h"
#include "trust/zones.h"
#include "zkproto/path.h"

#define ANY_SESSION 1

/* ---- paths ---- */

struct pk_bytes znodes_subject(struct pk_bytes path)
{
	struct pk_bytes subject;

	return zk_path_strip_chroot(pk_bytes_str(ZNODES_QUOTAS), path, &subject) ? subject : path;
}

static bool is_of_clients(struct pk_bytes path)
{
	struct pk_bytes subject = znodes_subject(path);

	if (zk_path_under(subject, pk_bytes_str("/zookeeper")))
		return !zk_path_under(subject, pk_bytes_str("/zookeeper/config"));
	return zk_path_is_root(subject) || zone_of(subject) == NULL;
}

/* ---- the index ---- */

/* A slash sorts before every other byte, so that a subtree stays together. */
static int by_path(const void *left, const void *right)
{
	struct pk_bytes a = ((const struct zk_restore_item *)left)->node.path;
	struct pk_bytes b = ((const struct zk_restore_item *)right)->node.path;

	for (size_t i = 0; i < a.len && i < b.len; i++)
		if (a.data[i] != b.data[i])
			return a.data[i] == '/' ? -1 : b.data[i] == '/' ? 1 : a.data[i] - b.data[i];
	return (a.len > b.len) - (a.len < b.len);
}

struct zk_restore_item *znodes_find(const struct znodes *z, struct pk_bytes path)
{
	const struct zk_restore_item key = { .node.path = path };

	return z->count > 0 ? bsearch(&key, z->all, z->count, sizeof(key), by_path) : NULL;
}

static int make_index(struct znodes *z, struct pk_err *err)
{
	struct pk_bytes rest = pk_buf_bytes(&z->items);
	struct zk_restore_item item;
	size_t room = 0;
	int rc;

	while ((rc = zk_restore_next(&rest, &item, err)) == 1) {
		if (item.action != ZK_RESTORE_PUT || !is_of_clients(item.node.path))
			return pk_err_set(err, PK_ECORRUPT,
					  "%.*s is not a znode of the store's clients",
					  (int)item.node.path.len, item.node.path.data);
		if (z->count == room) {
			room = 2 * room + 256;
			z->all = pk_realloc(z->all, room * sizeof(item));
		}
		z->all[z->count++] = item;
	}
	if (z->count > 1)
		qsort(z->all, z->count, sizeof(item), by_path);
	return rc;
}

void znodes_release(struct znodes *z)
{
	pk_buf_release(&z->items);
	pk_buf_release(&z->left_out);
	free(z->all);
	json_decref(z->acls);
	json_decref(z->sessions);
	*z = (struct znodes){ 0 };
}

/* ---- from a dump ---- */

/* Takes `value`. */
static void table_put(json_t **table, int64_t key, json_t *value)
{
	if (*table == NULL)
		*table = json_object();
	json_object_setn_new_nocheck(*table, (const char *)&key, sizeof(key), value);
}

static json_t *table_get(const json_t *table, int64_t key)
{
	return json_object_getn(table, (const char *)&key, sizeof(key));
}

static void add_acl(struct znodes *z, int64_t index, struct zk_acls list)
{
	pk_buf_auto_t encoded = PK_BUF_INIT;

	zk_wr_acls(&encoded, list);
	table_put(&z->acls, index, json_stringn_nocheck((const char *)encoded.data, encoded.len));
}

static int add_node(struct znodes *z, const struct zk_snapshot_node *node, struct pk_err *err)
{
	const json_t *acl = table_get(z->acls, node->acl_index);
	struct zk_rd list = zk_rd(pk_bytes(json_string_value(acl), json_string_length(acl)));
	struct zk_restore_item item = { .action = ZK_RESTORE_PUT,
					.acl = zk_rd_acls(&list),
					.node = *node };

	if (acl == NULL)
		return pk_err_set(err, PK_ECORRUPT, "the store sent a znode without its ACL");
	/* A session of server 255 may look like a TTL. */
	if (table_get(z->sessions, node->owner) != NULL)
		item.node.owner = ANY_SESSION;
	zk_restore_encode(&z->items, &item);
	return 0;
}

int znodes_add_dump(struct znodes *z, struct pk_bytes piece, struct pk_err *err)
{
	struct zk_snapshot_item item;
	int rc = 0;

	z->is_exact = true;
	while (rc == 0 && piece.len > 0) {
		if (z->reader.next == ZK_SNAPSHOT_END ||
		    zk_snapshot_next(&z->reader, &piece, &item, err) != 1)
			return pk_err_set(err, PK_ECORRUPT,
					  "the store sent a malformed piece of its tree");
		if (item.kind == ZK_SNAPSHOT_SESSION)
			table_put(&z->sessions, item.session.id, json_true());
		else if (item.kind == ZK_SNAPSHOT_ACL)
			add_acl(z, item.acl.index, item.acl.list);
		else if (item.kind == ZK_SNAPSHOT_NODE && is_of_clients(item.node.path))
			rc = add_node(z, &item.node, err);
		else if (item.kind == ZK_SNAPSHOT_NODE && zk_path_depth(item.node.path) == 1)
			pk_buf_printf(&z->left_out, " %.*s", (int)item.node.path.len,
				      item.node.path.data);
		else if (item.kind == ZK_SNAPSHOT_END)
			rc = make_index(z, err);
	}
	return rc;
}

/* ---- from an export ---- */

/* The znode counts as created at the moment of the export. */
static int add_line(struct znodes *z, const json_t *line, int64_t time_ms, struct pk_err *err)
{
	pk_buf_auto_t data = PK_BUF_INIT, entries = PK_BUF_INIT;
	struct zk_restore_item item = { .action = ZK_RESTORE_PUT,
					.node = { .path = pk_bytes_str(value_str(line, "path")),
						  .czxid = z->zxid,
						  .mzxid = z->zxid,
						  .pzxid = z->zxid,
						  .ctime = time_ms,
						  .mtime = time_ms } };
	int rc = zk_path_valid(item.node.path)
			 ? node_data_from_json(line, &data, err)
			 : pk_err_set(err, PK_ECORRUPT, "a line has no valid path");

	if (rc == 0)
		rc = node_acl_from_json(value_at(line, "acl"), &entries, &item.acl, err);
	item.node.data = pk_bytes(pk_buf_str(&data), data.len);
	if (rc == 0)
		zk_restore_encode(&z->items, &item);
	return rc;
}

static void derive_counters(struct znodes *z)
{
	for (size_t i = 0; i < z->count; i++) {
		struct zk_restore_item *parent = znodes_find(z,
							     zk_path_parent(z->all[i].node.path));

		if (parent != NULL && parent != &z->all[i])
			parent->node.cversion++;
	}
	for (size_t i = 0; i < z->count; i++) {
		struct pk_bytes path = z->all[i].node.path;
		struct zk_restore_item *parent = znodes_find(z, zk_path_parent(path));

		if (parent != NULL)
			parent->node.cversion = zk_counter_later(parent->node.cversion,
								 zk_path_sequence_number(path) + 1);
	}
}

static int load_export(struct znodes *z, const char *text, struct pk_err *err)
{
	json_auto_t *header = json_loadb(text, strcspn(text, "\n"), 0, NULL);
	const struct zk_restore_item root = { .action = ZK_RESTORE_PUT,
					      .acl = zk_acls_open(),
					      .node.path = pk_bytes_str("/") };

	if (header == NULL)
		return pk_err_set(err, PK_ECORRUPT,
				  "their form is not known to this version of paddock");
	z->zxid = strtoll(value_str(header, "zxid"), NULL, 16);
	zk_restore_encode(&z->items, &root);
	while ((text = strchr(text, '\n')) != NULL && *++text != '\0') {
		json_auto_t *line = json_loadb(text, strcspn(text, "\n"), 0, NULL);

		if (add_line(z, line, value_int(header, "time_ms"), err) != 0)
			return err->code;
	}
	if (make_index(z, err) != 0)
		return err->code;
	z->all[0].action = ZK_RESTORE_ENSURE; /* the export lacks the root's data and ACL */
	derive_counters(z);
	return 0;
}

/* ---- a backup's member ---- */

int znodes_load(struct znodes *z, const json_t *member, struct pk_err *err)
{
	struct pk_err why = PK_ERR_INIT;
	int rc;

	z->is_exact = value_text(member, "items") != NULL;
	z->zxid = value_int(member, "zxid");
	if (!z->is_exact)
		rc = load_export(z, value_str(member, "export"), &why);
	else if ((rc = pk_base64_decode(pk_bytes_str(value_str(member, "items")), &z->items,
					&why)) == 0)
		rc = make_index(z, &why);
	if (rc == 0 && (z->zxid < 0 || z->zxid > ZK_RESTORE_ZXID_MAX))
		rc = pk_err_set(&why, PK_ECORRUPT, "their zxid is out of range");
	return rc == 0 ? 0
		       : pk_err_set(err, PK_ECORRUPT, "the backup's znodes cannot be read: %s",
				    why.text);
}

json_t *znodes_save(const struct znodes *z)
{
	pk_buf_auto_t items = PK_BUF_INIT, text = PK_BUF_INIT;
	json_t *tops = json_array();
	json_int_t count = 0;

	for (size_t i = 0; i < z->count; i++) {
		struct pk_bytes path = z->all[i].node.path;

		if (zk_owner_is_session(z->all[i].node.owner))
			continue;
		zk_restore_encode(&items, &z->all[i]);
		count += zone_of(path) == NULL;
		if (zk_path_depth(path) == 1 && zone_of(path) == NULL)
			json_array_append_new(tops,
					      json_stringn((const char *)path.data, path.len));
	}
	pk_base64_encode(pk_buf_bytes(&items), &text);

	return json_pack("{sI so sI ss}", "count", count, "tops", tops, "zxid", (json_int_t)z->zxid,
			 "items", pk_buf_str(&text));
}
