#include "cli/backup/znode_plan.h"

#include <sys/param.h>

#include "base/mem.h"
#include "trust/zones.h"
#include "zkproto/path.h"

#define REQUEST_BYTES     (128u << 10) /* a store applies so much within a few milliseconds */
#define REQUEST_BYTES_MAX (16u << 20)
#define EPOCHS_MIN        10000
#define AGE_MAX_S         (INT64_C(3) * 365 * 86400)

static void add_step(struct znode_plan *plan, enum znode_change change, struct zk_restore_item item)
{
	if (plan->count == plan->room) {
		plan->room = 2 * plan->room + 256;
		plan->steps = pk_realloc(plan->steps, plan->room * sizeof(*plan->steps));
	}
	plan->steps[plan->count++] = (struct znode_step){ change, item };
	plan->totals[change]++;
}

static bool is_wanted(const struct znode_wish *wish, struct pk_bytes path)
{
	return zk_path_under(znodes_subject(path), pk_bytes_str(wish->path));
}

/* ---- the saved znodes ---- */

static bool differs(const struct zk_restore_item *a, const struct zk_restore_item *b)
{
	bool has_same_data = pk_bytes_eq(a->node.data, b->node.data) &&
			     (a->node.data.data == NULL) == (b->node.data.data == NULL);

	return a->node.owner != b->node.owner || !pk_bytes_eq(a->acl.raw, b->acl.raw) ||
	       (!has_same_data && !zk_path_is_quota_usage(a->node.path));
}

static bool is_behind(int32_t present, int32_t saved)
{
	return zk_counter_later(present, saved) != present;
}

static void plan_existing(struct znode_plan *plan, struct zk_restore_item item,
			  const struct zk_restore_item *now, bool is_exact)
{
	bool puts = item.action == ZK_RESTORE_PUT;

	/* An export knows neither types nor the difference between empty and null data. */
	if (!is_exact)
		item.node.owner = now->node.owner;
	if (!is_exact && item.node.data.len == 0 && now->node.data.len == 0)
		item.node.data = now->node.data;
	if (puts && differs(&item, now)) {
		add_step(plan, ZNODE_OVERWRITE, item);
	} else if (puts && (is_behind(now->node.version, item.node.version) ||
			    is_behind(now->node.aversion, item.node.aversion))) {
		add_step(plan, ZNODE_RAISE, item);
	} else if (is_behind(now->node.cversion, item.node.cversion)) {
		item.action = ZK_RESTORE_ENSURE;
		add_step(plan, ZNODE_RAISE, item);
	}
}

/* Returns whether the parent exists with another stat than the saved one, which an interrupted restore would have left. */
static bool has_live_parent(const struct znodes *saved, const struct znodes *present,
			    struct pk_bytes path)
{
	const struct zk_restore_item *then = znodes_find(saved, zk_path_parent(path));
	const struct zk_restore_item *now = znodes_find(present, zk_path_parent(path));

	return now != NULL && (then == NULL || now->node.pzxid != then->node.pzxid ||
			       now->node.ctime != then->node.ctime);
}

/* The store deletes an empty container whose counter is not zero, so an unused one keeps its counter. */
static void advance(struct zk_snapshot_node *node, int32_t by)
{
	if (node->cversion > 0 || (node->cversion == 0 && node->owner != ZK_OWNER_CONTAINER))
		node->cversion = (int32_t)MIN((int64_t)node->cversion + by, INT32_MAX);
}

static int plan_saved(struct znode_plan *plan, const struct znodes *saved,
		      const struct znodes *present, const struct znode_wish *wish,
		      struct pk_err *err)
{
	pk_text_auto_t *quota = pk_asprintf(ZNODES_QUOTAS "%s", wish->path);
	bool has_quota = znodes_find(saved, pk_bytes_str(quota)) != NULL;
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < saved->count; i++) {
		struct zk_restore_item item = saved->all[i];
		struct pk_bytes path = item.node.path;

		if (is_wanted(wish, path))
			advance(&item.node, wish->advance);
		else if (zk_path_under(pk_bytes_str(wish->path), path) ||
			 (has_quota && zk_path_under(pk_bytes_str(quota), path)))
			item.action = ZK_RESTORE_ENSURE;
		else
			continue;
		const struct zk_restore_item *now = znodes_find(present, path);

		item.counts = has_live_parent(saved, present, path);
		if (now == NULL)
			add_step(plan, ZNODE_CREATE, item);
		else if (!zk_owner_is_session(now->node.owner))
			plan_existing(plan, item, now, saved->is_exact);
		else
			rc = pk_err_set(err, PK_ESTATE,
					"%.*s is ephemeral now: stop the client that owns it",
					(int)path.len, path.data);
	}
	return rc;
}

/* ---- the later znodes ---- */

/* An application that the backup does not know is none of its business, and an export knows no quotas. */
static bool is_covered(const struct znodes *saved, struct pk_bytes path)
{
	struct pk_bytes top = saved->is_exact ? znodes_subject(path) : path;

	while (zk_path_depth(top) > 1)
		top = zk_path_parent(top);
	return zone_of(top) == NULL && znodes_find(saved, top) != NULL;
}

/* Children come before their parents. An ephemeral znode stays, and so do those above it. */
static void plan_later(struct znode_plan *plan, const struct znodes *saved,
		       const struct znodes *present, const struct znode_wish *wish)
{
	struct pk_bytes last_ephemeral = pk_bytes_str("/");

	for (size_t i = present->count; i-- > 0;) {
		struct pk_bytes path = present->all[i].node.path;

		if (zk_owner_is_session(present->all[i].node.owner))
			last_ephemeral = path;
		else if (is_wanted(wish, path) && znodes_find(saved, path) == NULL &&
			 is_covered(saved, path))
			add_step(plan,
				 wish->prunes && !zk_path_under(last_ephemeral, path) ? ZNODE_DELETE
										      : ZNODE_KEEP,
				 (struct zk_restore_item){ .action = ZK_RESTORE_DELETE,
							   .node.path = path });
	}
}

/* ---- the plan ---- */

int znode_plan_make(struct znode_plan *plan, const struct znodes *saved,
		    const struct znodes *present, const struct znode_wish *wish, struct pk_err *err)
{
	if (znodes_find(saved, pk_bytes_str(wish->path)) == NULL)
		return pk_err_set(err, PK_ENOENT, "the backup has no znode %s", wish->path);
	if (plan_saved(plan, saved, present, wish, err) != 0)
		return err->code;
	plan_later(plan, saved, present, wish);
	return 0;
}

/* Between two requests, the store could delete a container or a TTL znode that still waits for its first child. */
static bool awaits_child(const struct znode_step *step)
{
	return step->item.node.owner != 0 &&
	       zk_path_under(step[1].item.node.path, step->item.node.path);
}

size_t znode_plan_encode(const struct znode_plan *plan, size_t first, struct pk_buf *out)
{
	for (size_t i = first; i < plan->count; i++) {
		if (i > first && out->len >= (awaits_child(&plan->steps[i - 1]) ? REQUEST_BYTES_MAX
										: REQUEST_BYTES))
			return i;
		if (plan->steps[i].change != ZNODE_KEEP)
			zk_restore_encode(out, &plan->steps[i].item);
	}
	return plan->count;
}

void znode_plan_release(struct znode_plan *plan)
{
	free(plan->steps);
	*plan = (struct znode_plan){ 0 };
}

/* Each election takes an epoch. The margin grows with the age, so that a second restore of the same backup also lies
 * beyond the cluster of the first. */
int64_t znode_plan_zxid(const struct znodes *saved, int64_t age_ms)
{
	int64_t age_s = MIN(MAX(age_ms / 1000, 0), AGE_MAX_S);
	int64_t epochs = EPOCHS_MIN + MIN(age_s, 3600) + age_s / 60;

	return MIN(saved->zxid + (epochs << 32), ZK_RESTORE_ZXID_MAX);
}
