#include "cli/zk/zk_tree_io.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "zkproto/path.h"

struct step {
	struct zks_answer a;
	size_t node;
};

/* '/' sorts below every other byte, so that a node's children come right behind it. */
int zks_path_cmp(const char *one, const char *other)
{
	const unsigned char *a = (const unsigned char *)one, *b = (const unsigned char *)other;

	while (*a != '\0' && *a == *b) {
		a++;
		b++;
	}
	if (*a == '\0' || *b == '\0')
		return (*a != '\0') - (*b != '\0');
	return (*a == '/' ? 0 : *a) - (*b == '/' ? 0 : *b);
}

static int by_path(const void *a, const void *b)
{
	return zks_path_cmp(((const struct walk_node *)a)->path,
			    ((const struct walk_node *)b)->path);
}

static void walk_add(struct walk *w, size_t *room, char *path)
{
	if (w->count == *room) {
		*room = *room == 0 ? 64 : *room * 2;
		w->nodes = pk_realloc(w->nodes, *room * sizeof(*w->nodes));
	}
	w->nodes[w->count++] = (struct walk_node){ .path = path };
}

static size_t depth_below(const char *root, const char *path)
{
	return zk_path_depth(pk_bytes_str(path)) - zk_path_depth(pk_bytes_str(root));
}

int32_t zks_walk(struct zks *z, const char *root, size_t depth, struct walk *out)
{
	struct step *steps = pk_alloc(ZKS_WINDOW * sizeof(*steps));
	struct walk w = { 0 };
	size_t room = 0, asked = 0, taken = 0;
	int32_t err = ZK_OK;

	walk_add(&w, &room, pk_strdup(root));
	while (err == ZK_OK && taken < w.count) {
		for (; asked < w.count && asked - taken < ZKS_WINDOW; asked++) {
			struct step *s = &steps[asked % ZKS_WINDOW];
			struct pk_bytes path = pk_bytes_str(w.nodes[asked].path);

			s->a.done = false;
			s->node = asked;
			if (depth > 0 && depth_below(root, w.nodes[asked].path) >= depth)
				zkc_exists(zks_client(z), path, ZKC_NO_WATCH, zks_answer_take,
					   &s->a);
			else
				zkc_children(zks_client(z), path, ZKC_NO_WATCH, zks_answer_take,
					     &s->a);
		}
		struct step *s = &steps[taken % ZKS_WINDOW];
		struct walk_node *n = &w.nodes[taken++];
		n->err = zks_wait(z, &s->a);
		n->stat = s->a.stat;
		if (n->err != ZK_OK && n->err != ZK_ENOAUTH && (n->err != ZK_ENONODE || taken == 1))
			err = n->err;
		if (n->err != ZK_OK || s->a.count == 0)
			continue;
		struct zk_strings names = zks_answer_names(&s->a);
		struct pk_bytes name;
		const char *parent = n->path[1] == '\0' ? "" : n->path;
		pk_text_auto_t *parent_copy = pk_strdup(
			parent); /* nodes move when there are more */
		while (zk_strings_next(&names, &name))
			walk_add(&w, &room,
				 pk_asprintf("%s/%.*s", parent_copy, (int)name.len, name.data));
	}
	if (err != ZK_OK) { /* the answers still to come would land in freed memory */
		for (size_t i = 0; i < ZKS_WINDOW; i++)
			zkc_forget(zks_client(z), &steps[i].a);
	}
	for (size_t i = 0; i < ZKS_WINDOW; i++)
		zks_answer_release(&steps[i].a);
	free(steps);
	size_t kept = 0;
	for (size_t i = 0; i < w.count; i++) {
		if (w.nodes[i].err == ZK_ENONODE)
			free(w.nodes[i].path);
		else
			w.nodes[kept++] = w.nodes[i];
	}
	w.count = kept;
	if (w.count > 1)
		qsort(w.nodes, w.count, sizeof(*w.nodes), by_path);
	*out = w;
	return err;
}

void walk_release(struct walk *w)
{
	for (size_t i = 0; i < w->count; i++)
		free(w->nodes[i].path);
	free(w->nodes);
	*w = (struct walk){ 0 };
}

int32_t zks_delete_all(struct zks *z, const struct walk *w, size_t batch, const char **where)
{
	struct zks_answer *answers = pk_alloc(ZKS_WINDOW * sizeof(*answers));
	size_t asked = 0, taken = 0;
	int32_t err = ZK_OK, one = ZK_OK;

	PK_ASSERT(batch >= 1 && batch <= ZKS_WINDOW);
	for (; (one == ZK_OK || one == ZK_ENOTEMPTY) && taken < w->count; taken++) {
		for (; asked < w->count && asked - taken < batch; asked++) {
			struct zks_answer *a = &answers[asked % ZKS_WINDOW];

			a->done = false;
			zkc_delete(zks_client(z), pk_bytes_str(w->nodes[w->count - 1 - asked].path),
				   ZK_VERSION_ANY, zks_answer_take, a);
		}
		one = zks_wait(z, &answers[taken % ZKS_WINDOW]);
		one = one == ZK_ENONODE ? ZK_OK : one;
		if (one != ZK_OK && err == ZK_OK) {
			err = one;
			if (where != NULL)
				*where = w->nodes[w->count - 1 - taken].path;
		}
	}
	for (size_t i = 0; i < ZKS_WINDOW; i++) {
		if (taken < asked)
			zkc_forget(zks_client(z), &answers[i]);
		zks_answer_release(&answers[i]);
	}
	free(answers);
	return err;
}

int32_t zks_create_parents(struct zks *z, const char *path, struct zk_acls acl)
{
	size_t room = strlen(path) / 2 + 1, count = 0;
	struct zks_answer *answers = pk_alloc(room * sizeof(*answers));
	int32_t err = ZK_OK;

	for (const char *slash = strchr(path + 1, '/'); slash != NULL;
	     slash = strchr(slash + 1, '/'))
		zkc_create(zks_client(z), pk_bytes(path, (size_t)(slash - path)), PK_BYTES_NONE,
			   acl, ZK_CREATE_PERSISTENT, 0, zks_answer_take, &answers[count++]);
	for (size_t i = 0; i < count; i++) {
		int32_t one = zks_wait(z, &answers[i]);

		/* a parent that we may not create under may still have what we need below */
		if (err == ZK_OK && one != ZK_OK && one != ZK_ENODEEXISTS && one != ZK_ENOAUTH)
			err = one;
		zks_answer_release(&answers[i]);
	}
	free(answers);
	return err;
}
