#include "zkproto/restore.h"

#include "zkproto/path.h"

void zk_restore_encode(struct pk_buf *out, const struct zk_restore_item *item)
{
	zk_wr_int(out, (int32_t)item->action);
	zk_wr_bool(out, item->counts);
	zk_wr_acls(out, item->acl);
	zk_snapshot_encode(
		out, &(struct zk_snapshot_item){ .kind = ZK_SNAPSHOT_NODE, .node = item->node });
}

int zk_restore_next(struct pk_bytes *in, struct zk_restore_item *item, struct pk_err *err)
{
	struct zk_snapshot_reader reader = { .next = ZK_SNAPSHOT_NODE };
	struct zk_snapshot_item stored;
	struct zk_rd r = zk_rd(*in);

	if (in->len == 0)
		return 0;
	int32_t action = zk_rd_int(&r);
	item->counts = zk_rd_bool(&r);
	item->acl = zk_rd_acls(&r);
	if (r.bad || action < ZK_RESTORE_PUT || action > ZK_RESTORE_DELETE ||
	    zk_snapshot_next(&reader, &r.in, &stored, err) != 1 ||
	    stored.kind != ZK_SNAPSHOT_NODE) {
		pk_err_set(err, PK_ECORRUPT, "a saved znode is malformed");
		return PK_ECORRUPT;
	}
	item->action = (enum zk_restore_action)action;
	item->node = stored.node;
	*in = r.in;
	return 1;
}

bool zk_owner_is_session(int64_t owner)
{
	return owner != 0 && owner != ZK_OWNER_CONTAINER && !zk_owner_is_ttl(owner);
}

int32_t zk_counter_later(int32_t a, int32_t b)
{
	return (uint32_t)a > (uint32_t)b ? a : b;
}

bool zk_path_is_quota_usage(struct pk_bytes path)
{
	return zk_path_under(path, pk_bytes_str("/zookeeper/quota")) &&
	       pk_bytes_is(zk_path_name(path), "zookeeper_stats");
}
