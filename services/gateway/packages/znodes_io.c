#include "packages/znodes_io.h"

#include "base/mem.h"
#include "base/opt.h"
#include "zkproto/client.h"
#include "zkproto/zk.h"

struct znode_removal {
	struct documents *documents;
	documents_done_f *done;
	void *owner;
	struct net_timer *timer; /* a session that ends drops its callbacks */
	struct pk_strs stack;    /* the paths to remove; the last one is being worked on */
	size_t requests;
	char *fenced; /* the znode whose ACL has last refused a request */
};

static const char *top(const struct znode_removal *r)
{
	return r->stack.items[r->stack.count - 1];
}

static void forget(struct znode_removal *r)
{
	struct zkc *client = documents_client(r->documents);

	if (client != NULL)
		zkc_forget(client, r);
}

static void finish(struct znode_removal *r, int code, const char *why)
{
	struct pk_err result = PK_ERR_INIT;

	if (code != 0)
		pk_err_set(&result, code, "the znode %.300s stays, because %s", top(r), why);
	net_timer_stop(r->timer);
	r->done(r->owner, &result);
}

static void on_silence(void *owner)
{
	forget(owner);
	finish(owner, PK_ETIMEDOUT, "the store does not answer");
}

static void delete_top(struct znode_removal *r);

static void fail(struct znode_removal *r, int32_t code)
{
	char *why = pk_asprintf("an ACL does not let the gateway remove it: have an admin run "
				"paddock zk rm -r %.300s",
				r->stack.items[0]);

	if (code == ZK_ENOAUTH)
		finish(r, PK_EAUTH, why);
	else
		finish(r, PK_EIO, zk_error_name(code));
	free(why);
}

static void on_acl_set(void *owner, const struct zkc_result *result)
{
	if (result->err == ZK_OK || result->err == ZK_ENONODE || result->err == ZK_EBADVERSION)
		delete_top(owner);
	else
		fail(owner, result->err);
}

/* Gives all rights to those who may change the ACL, which admits nobody who could not have done the same. */
static void on_acl(void *owner, const struct zkc_result *result)
{
	struct znode_removal *r = owner;
	struct zk_acls rest = result->acl;
	struct pk_buf items = PK_BUF_INIT;
	bool is_changed = false;

	if (result->err != ZK_OK) {
		on_acl_set(r, result);
		return;
	}
	for (struct zk_acl entry; zk_acls_next(&rest, &entry);) {
		if ((entry.perms & ZK_PERM_ADMIN) != 0 && entry.perms != ZK_PERM_ALL) {
			entry.perms = ZK_PERM_ALL;
			is_changed = true;
		}
		zk_acl_encode(&items, &entry);
	}
	if (is_changed)
		zkc_set_acl(
			documents_client(r->documents), pk_bytes_str(r->fenced),
			(struct zk_acls){ .count = result->acl.count, .raw = pk_buf_bytes(&items) },
			result->stat->aversion, on_acl_set, r);
	else
		fail(r, ZK_ENOAUTH);
	pk_buf_release(&items);
}

/* A leader such as YARN's fences a znode: it keeps some rights for itself, but lets its successor change the ACL. */
static void lift_fence(struct znode_removal *r, const char *path, size_t path_bytes)
{
	free(r->fenced);
	r->fenced = pk_asprintf("%.*s", (int)path_bytes, path);
	zkc_get_acl(documents_client(r->documents), pk_bytes_str(r->fenced), on_acl, r);
}

static void on_children(void *owner, const struct zkc_result *result)
{
	struct znode_removal *r = owner;
	size_t parent = r->stack.count - 1;
	struct zk_strings names = result->names;
	struct pk_bytes name;

	if (result->err == ZK_ENOAUTH) {
		lift_fence(r, top(r), strlen(top(r)));
		return;
	}
	if (result->err != ZK_OK && result->err != ZK_ENONODE) {
		fail(r, result->err);
		return;
	}
	while (result->err == ZK_OK && zk_strings_next(&names, &name)) {
		char *path = pk_asprintf("%s/%.*s", r->stack.items[parent], (int)name.len,
					 (const char *)name.data);

		pk_strs_add(&r->stack, pk_bytes_str(path));
		free(path);
	}
	delete_top(r);
}

static void on_deleted(void *owner, const struct zkc_result *result)
{
	struct znode_removal *r = owner;

	if (result->err == ZK_ENOTEMPTY) {
		zkc_children(documents_client(r->documents), pk_bytes_str(top(r)), ZKC_NO_WATCH,
			     on_children, r);
	} else if (result->err == ZK_ENOAUTH && r->stack.count > 1) {
		lift_fence(r, top(r), (size_t)(strrchr(top(r), '/') - top(r)));
	} else if (result->err != ZK_OK && result->err != ZK_ENONODE) {
		fail(r, result->err);
	} else if (r->stack.count == 1) {
		finish(r, 0, NULL);
	} else {
		free(r->stack.items[--r->stack.count]);
		delete_top(r);
	}
}

static void delete_top(struct znode_removal *r)
{
	struct zkc *client = documents_client(r->documents);

	net_timer_start(r->timer, client != NULL ? ZNODES_SILENCE_MS : 0, 0);
	if (++r->requests > ZNODES_REQUESTS_MAX)
		finish(r, PK_ELIMIT, "there are too many at once");
	else if (client != NULL)
		zkc_delete(client, pk_bytes_str(top(r)), -1, on_deleted, r);
}

struct znode_removal *znodes_remove(struct net_loop *l, struct documents *d, const char *path,
				    documents_done_f *done, void *owner)
{
	struct znode_removal *r = pk_alloc(sizeof(*r));

	*r = (struct znode_removal){ .documents = d,
				     .done = done,
				     .owner = owner,
				     .timer = net_timer_new(l, on_silence, r) };
	pk_strs_add(&r->stack, pk_bytes_str(path));
	delete_top(r);
	return r;
}

void znode_removal_free(struct znode_removal *r)
{
	if (r == NULL)
		return;
	forget(r);
	net_timer_free(r->timer);
	pk_strs_release(&r->stack);
	free(r->fenced);
	free(r);
}
