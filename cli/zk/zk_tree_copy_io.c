#include "cli/zk/zk_tree_copy_io.h"

#include <stdio.h>
#include <stdlib.h>
#include <uthash.h>

#include "base/mem.h"
#include "cli/zk/zk_text.h"
#include "cli/zk/zk_tree_io.h"
#include "zkproto/path.h"

#define RESERVED       "/zookeeper"
#define FLYING_MAX     400 /* nodes being read */
#define FEW            2000
#define FEW_BYTES      (256u << 10) /* of their paths */
#define TRIES_MAX      1000         /* to find a moment */
#define BEGINNINGS_MAX 5            /* after each lost connection one: events may be missing */

struct acl { /* the same for most nodes: kept once */
	char *text;
	UT_hash_handle hh;
};

struct node {
	struct zk_tree_copy *p;
	char *path;
	long at; /* of its data in the spool */
	size_t bytes;
	const struct acl *acl; /* NULL: never read */
	struct zk_stat stat;   /* when it was last read */
	bool gone;             /* it was not there when it was last read */
	bool listed;      /* its children are known: by a list, or by events if it came later */
	int asked;        /* requests under way that come back to it */
	bool waiting;     /* in the queue */
	bool flying;      /* being read */
	bool stale;       /* changed since its last read began */
	bool there;       /* by its last event before the moment */
	bool there_later; /* and behind it */
	bool hot;         /* it changed too soon once: from then on one of the few */
	bool is_few, is_late;
	UT_hash_handle hh;
};

struct nodes { /* borrowed */
	struct node **items;
	size_t count, room;
};

enum phase {
	GATHERING, /* nodes are read one by one; an event puts one back into the queue */
	ASKING,    /* the few are read at once: an event is of a change before the moment */
	CHECKING,  /* the moment is known: an event is of a change behind it */
};

struct zk_tree_copy {
	struct zks *z;
	FILE *spool;
	struct node *nodes; /* by path; owned */
	struct acl *acls;   /* owned */
	struct nodes queue; /* to be read: those from `head` on */
	size_t head, flying;
	size_t unlisted; /* nodes */
	struct nodes few, hot;
	struct nodes late;   /* changed before the moment, and not among the few */
	struct nodes beyond; /* changed behind it */
	enum phase phase;
	int64_t moment;
	bool answered; /* by what is asked once */
	bool broken;   /* the connection was lost */
	int32_t err;
	char *where; /* of err, owned */
	size_t ephemerals;
	struct nodes out; /* once taken: in order */
	size_t next;
};

static void nodes_add(struct nodes *l, struct node *n)
{
	if (l->count == l->room) {
		l->room = l->room == 0 ? 256 : 2 * l->room;
		l->items = pk_realloc(l->items, l->room * sizeof(struct node *));
	}
	l->items[l->count++] = n;
}

static void failed(struct zk_tree_copy *p, const char *path, int32_t err)
{
	if (err == ZK_ECONNECTIONLOSS)
		p->broken = true;
	if (err == ZK_ECONNECTIONLOSS || p->err != ZK_OK)
		return;
	p->err = err;
	p->where = pk_strdup(path);
}

static struct node *node_at(struct zk_tree_copy *p, struct pk_bytes path)
{
	struct node *n = NULL;

	HASH_FIND(hh, p->nodes, path.data, path.len, n);
	if (n != NULL)
		return n;
	n = pk_alloc(sizeof(*n));
	n->p = p;
	n->path = pk_strndup((const char *)path.data, path.len);
	n->there = true;
	p->unlisted++;
	HASH_ADD_KEYPTR(hh, p->nodes, n->path, path.len, n);
	return n;
}

static void set_listed(struct node *n)
{
	n->p->unlisted -= !n->listed;
	n->listed = true;
}

static void enqueue(struct node *n)
{
	n->stale = true;
	if (n->waiting || n->flying)
		return;
	n->waiting = true;
	nodes_add(&n->p->queue, n);
}

static size_t queue_left(const struct zk_tree_copy *p)
{
	return p->queue.count - p->head;
}

static struct node *queue_pop(struct zk_tree_copy *p)
{
	struct node *n = p->queue.items[p->head++];

	if (p->head == p->queue.count)
		p->head = p->queue.count = 0;
	n->waiting = false;
	return n;
}

static const struct acl *acl_kept(struct zk_tree_copy *p, const struct zkc_result *r)
{
	pk_buf_auto_t text = PK_BUF_INIT, one = PK_BUF_INIT;
	struct pk_json j = { .out = &text };
	struct zk_acls list = r->acl;
	struct zk_acl acl;
	struct acl *kept = NULL;

	pk_json_array(&j, NULL);
	while (zk_acls_next(&list, &acl)) {
		pk_buf_clear(&one);
		acl_text(&acl, &one);
		pk_json_bytes(&j, NULL, pk_buf_bytes(&one));
	}
	pk_json_end(&j);
	HASH_FIND_STR(p->acls, pk_buf_str(&text), kept);
	if (kept == NULL) {
		kept = pk_alloc(sizeof(*kept));
		kept->text = pk_strdup(pk_buf_str(&text));
		HASH_ADD_KEYPTR(hh, p->acls, kept->text, text.len, kept);
	}
	return kept;
}

/* ---- reading nodes ---- */

static void node_take(struct node *n, struct pk_bytes data, const struct zk_stat *stat)
{
	n->gone = false;
	n->stat = *stat;
	n->at = ftell(n->p->spool);
	n->bytes = data.len;
	if (data.len > 0 && fwrite(data.data, 1, data.len, n->p->spool) != data.len)
		failed(n->p, "a temporary file", ZK_ESYSTEM);
}

static void on_data(void *owner, const struct zkc_result *r)
{
	struct node *n = owner;

	n->asked--;
	if (r->err == ZK_OK)
		node_take(n, r->data, r->stat);
	else if (r->err == ZK_ENONODE)
		n->gone = true;
	else /* what may not be read cannot be in a backup */
		failed(n->p, n->path, r->err);
}

static void on_children(void *owner, const struct zkc_result *r)
{
	struct node *n = owner;
	struct zk_strings names = r->names;
	struct pk_bytes name;
	pk_buf_auto_t path = PK_BUF_INIT;

	n->p->flying--;
	n->asked--;
	set_listed(n);
	if (r->err != ZK_OK && r->err != ZK_ENONODE)
		failed(n->p, n->path, r->err);
	while (r->err == ZK_OK && zk_strings_next(&names, &name)) {
		pk_buf_clear(&path);
		pk_buf_printf(&path, "%s/%.*s", n->path[1] == '\0' ? "" : n->path, (int)name.len,
			      name.data);
		if (zk_path_under(pk_buf_bytes(&path), pk_bytes_str(RESERVED)))
			continue;
		struct node *child = node_at(n->p, pk_buf_bytes(&path));
		if (!child->listed)
			enqueue(child);
	}
}

/* Comes behind the data: with it the node is read. */
static void on_acl(void *owner, const struct zkc_result *r)
{
	struct node *n = owner;

	n->flying = false;
	n->asked--;
	if (r->err == ZK_OK)
		n->acl = acl_kept(n->p, r);
	else if (r->err == ZK_ENONODE)
		n->gone = true;
	else
		failed(n->p, n->path, r->err);
	if (n->stale && n->p->phase == GATHERING)
		enqueue(n);
	if (!n->listed && !n->gone && n->stat.num_children > 0) {
		n->asked++;
		zkc_children(zks_client(n->p->z), pk_bytes_str(n->path), ZKC_NO_WATCH, on_children,
			     n);
		return;
	}
	set_listed(n);
	n->p->flying--;
}

static void node_read(struct node *n)
{
	struct zkc *k = zks_client(n->p->z);

	n->stale = false;
	n->flying = true;
	n->p->flying++;
	n->asked += 2;
	zkc_get(k, pk_bytes_str(n->path), ZKC_NO_WATCH, on_data, n);
	zkc_get_acl(k, pk_bytes_str(n->path), on_acl, n);
}

/* One turn of the loop. False when there is no point in another. */
static bool turn(struct zk_tree_copy *p)
{
	if (!zks_turn(p->z))
		failed(p, "the session",
		       zks_interrupted(p->z) ? ZK_EREQUESTTIMEOUT : ZK_ESESSIONEXPIRED);
	return p->err == ZK_OK && !p->broken;
}

/* Read until nothing is under way, all that was there is found, and no more than `left` nodes
 * wait. */
static bool read_queue(struct zk_tree_copy *p, size_t left)
{
	bool good = p->err == ZK_OK && !p->broken;

	while (good) {
		while (queue_left(p) > (p->unlisted > 0 ? 0 : left) && p->flying < FLYING_MAX)
			node_read(queue_pop(p));
		if (p->flying == 0)
			break;
		good = turn(p);
	}
	return good;
}

/* ---- the moment ---- */

static void on_event(void *owner, const struct zkc_event *e)
{
	struct zk_tree_copy *p = owner;

	if (e->type == ZK_EVENT_NONE || zk_path_under(e->path, pk_bytes_str(RESERVED)))
		return;
	struct node *n = node_at(p, e->path);
	bool there = e->type != ZK_EVENT_DELETED;

	if (e->type == ZK_EVENT_CREATED)
		set_listed(n);
	if (p->phase == CHECKING) {
		n->there_later = there;
		nodes_add(&p->beyond, n);
		return;
	}
	n->there = there;
	if (p->phase == GATHERING) {
		enqueue(n);
	} else if (!n->is_few && !n->is_late) {
		n->is_late = true;
		nodes_add(&p->late, n);
	}
}

static void on_few(void *owner, const struct zkc_result *r)
{
	struct zk_tree_copy *p = owner;
	struct zk_rd results = r->multi;
	struct zk_multi_result one;

	p->answered = true;
	p->phase = CHECKING;
	p->moment = r->zxid;
	if (results.in.len == 0)
		failed(p, "all that changed", r->err != ZK_OK ? r->err : ZK_EMARSHALLING);
	for (size_t i = 0; i < p->few.count && zk_multi_result_next(&results, &one) == 1; i++) {
		struct node *n = p->few.items[i];

		if (one.type == ZK_OP_GET_DATA)
			node_take(n, one.u.get_data.data, &one.u.get_data.stat);
		else if (one.err == ZK_ENONODE)
			n->gone = true;
		else
			failed(p, n->path, one.err);
	}
}

/* Chooses the nodes to read at once, from those that are queued and those that kept changing. A
 * node that was never read has no ACL yet, so it is read after the moment. */
static void choose_few(struct zk_tree_copy *p, struct node *root)
{
	size_t bytes = 0;

	p->few.count = p->late.count = 0;
	for (size_t i = 0; i < p->hot.count; i++)
		enqueue(p->hot.items[i]);
	while (queue_left(p) > 0) {
		struct node *n = queue_pop(p);
		bool fits = n->acl != NULL && bytes + strlen(n->path) < FEW_BYTES;

		n->is_few = fits;
		n->is_late = !fits;
		nodes_add(fits ? &p->few : &p->late, n);
		bytes += fits ? strlen(n->path) : 0;
	}
	if (p->few.count == 0) {
		root->is_few = true;
		nodes_add(&p->few, root);
	}
}

/* Is it as it was at the moment? Its last event before that says whether it was there. */
static bool is_settled(struct node *n, int64_t moment)
{
	if (!n->there)
		n->gone = true; /* even if it has come again */
	return !n->there || (!n->gone && n->stat.mzxid <= moment);
}

/* Returns whether all is known as it was at p->moment. */
static bool check_late(struct zk_tree_copy *p)
{
	bool settled = true;

	for (size_t i = 0; i < p->late.count; i++)
		node_read(p->late.items[i]);
	while (p->flying > 0 && turn(p))
		;
	for (size_t i = 0; i < p->few.count; i++)
		p->few.items[i]->is_few = false;
	for (size_t i = 0; i < p->late.count; i++) {
		struct node *n = p->late.items[i];

		n->is_late = false;
		if (is_settled(n, p->moment))
			continue;
		settled = false;
		enqueue(n);
		if (!n->hot && p->hot.count < FEW)
			nodes_add(&p->hot, n);
		n->hot = true;
	}
	return settled && p->err == ZK_OK && !p->broken;
}

static bool find_moment(struct zk_tree_copy *p, struct node *root)
{
	for (int tries = 0; tries < TRIES_MAX && read_queue(p, FEW); tries++) {
		choose_few(p, root);
		struct zkc_multi *multi = zkc_multi_new(zks_client(p->z));
		for (size_t i = 0; i < p->few.count; i++)
			zkc_multi_get(multi, pk_bytes_str(p->few.items[i]->path));
		p->answered = false;
		p->phase = ASKING;
		zkc_multi_send(multi, on_few, p);
		while (!p->answered && turn(p))
			;
		if (check_late(p))
			return true;
		p->phase = GATHERING;
		for (size_t i = 0; i < p->beyond.count; i++) {
			p->beyond.items[i]->there = p->beyond.items[i]->there_later;
			enqueue(p->beyond.items[i]);
		}
		p->beyond.count = 0;
	}
	failed(p, "too much changes", ZK_EREQUESTTIMEOUT);
	return false;
}

/* ---- all of it ---- */

static void nodes_free(struct zk_tree_copy *p)
{
	struct node *n, *next;
	struct acl *a, *next_acl;

	HASH_ITER (hh, p->nodes, n, next) {
		if (n->asked > 0)
			zkc_forget(zks_client(p->z), n);
		HASH_DEL(p->nodes, n);
		free(n->path);
		free(n);
	}
	HASH_ITER (hh, p->acls, a, next_acl) {
		HASH_DEL(p->acls, a);
		free(a->text);
		free(a);
	}
	p->unlisted = 0;
	p->queue.count = p->head = p->few.count = p->hot.count = p->late.count = 0;
	p->beyond.count = 0;
}

static void on_state(void *owner, enum zkc_state state)
{
	struct zk_tree_copy *p = owner;

	p->broken = p->broken || state == ZKC_CONNECTING;
}

static void on_watching(void *owner, const struct zkc_result *r)
{
	struct zk_tree_copy *p = owner;

	p->answered = true;
	if (r->err != ZK_OK)
		failed(p, "a recursive watch", r->err);
}

static bool begin_anew(struct zk_tree_copy *p, const char *path)
{
	nodes_free(p);
	rewind(p->spool);
	p->flying = 0;
	p->phase = GATHERING;
	p->broken = p->answered = false;
	zkc_add_watch(zks_client(p->z), pk_bytes_str(path), ZK_ADD_WATCH_RECURSIVE,
		      (struct zkc_watch){ on_event, p }, on_watching, p);
	while (!p->answered && turn(p))
		;
	if (p->err != ZK_OK || p->broken)
		return false;
	struct node *root = node_at(p, pk_bytes_str(path));
	enqueue(root);
	if (read_queue(p, FEW) && root->gone)
		failed(p, path, ZK_ENONODE);
	return p->err == ZK_OK && find_moment(p, root);
}

static int by_path(const void *a, const void *b)
{
	return zks_path_cmp((*(struct node *const *)a)->path, (*(struct node *const *)b)->path);
}

static void choose_out(struct zk_tree_copy *p)
{
	struct node *n, *next;

	HASH_ITER (hh, p->nodes, n, next) {
		bool ephemeral = !n->gone && n->stat.ephemeral_owner != 0;

		p->ephemerals += ephemeral;
		if (!n->gone && !ephemeral && n->acl != NULL) /* else it came behind the moment */
			nodes_add(&p->out, n);
	}
	if (p->out.count > 1)
		qsort(p->out.items, p->out.count, sizeof(struct node *), by_path);
}

int32_t zk_tree_copy_take(struct zks *z, const char *root, struct zk_tree_copy **out, char **where)
{
	struct zk_tree_copy *p = pk_alloc(sizeof(*p));
	bool taken = false;

	p->z = z;
	p->spool = tmpfile();
	if (p->spool == NULL)
		failed(p, "a temporary file", ZK_ESYSTEM);
	zks_on_state(z, on_state, p);
	for (int i = 0; i < BEGINNINGS_MAX && !taken && p->err == ZK_OK; i++)
		taken = begin_anew(p, root);
	if (!taken)
		failed(p, "the connection was lost repeatedly", ZK_ESESSIONEXPIRED);
	zks_on_state(z, NULL, NULL);
	zkc_forget(zks_client(z), p);
	if (taken) {
		choose_out(p);
		*out = p;
		return ZK_OK;
	}
	int32_t err = p->err;
	*where = p->where;
	p->where = NULL;
	zk_tree_copy_free(p);
	return err;
}

int64_t zk_tree_copy_zxid(const struct zk_tree_copy *p)
{
	return p->moment;
}

size_t zk_tree_copy_ephemerals(const struct zk_tree_copy *p)
{
	return p->ephemerals;
}

bool zk_tree_copy_next(struct zk_tree_copy *p, const char **path, struct pk_buf *data,
		       const char **acl, int32_t *err)
{
	if (p->next == p->out.count)
		return false;
	const struct node *n = p->out.items[p->next++];
	*path = n->path;
	*acl = n->acl->text;
	*err = ZK_OK;
	if (n->bytes > 0 && (fseek(p->spool, n->at, SEEK_SET) != 0 ||
			     fread(pk_buf_grow(data, n->bytes), 1, n->bytes, p->spool) != n->bytes))
		*err = ZK_ESYSTEM;
	return true;
}

void zk_tree_copy_free(struct zk_tree_copy *p)
{
	struct nodes *const lists[] = {
		&p->queue, &p->few, &p->hot, &p->late, &p->beyond, &p->out
	};

	if (p == NULL)
		return;
	nodes_free(p);
	for (size_t i = 0; i < PK_COUNT(lists); i++)
		free(lists[i]->items);
	if (p->spool != NULL)
		pk_ignore(fclose(p->spool), "nobody needs it any more");
	free(p->where);
	free(p);
}
