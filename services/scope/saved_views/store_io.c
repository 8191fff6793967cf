/*
 * The collection that apps share: each entry is the znode PATH/KIND/NAME, whose data is its JSON. Nothing is created before the
 * first write.
 */
#include <sys/queue.h>

#include "base/log.h"
#include "base/mem.h"
#include "recipes/acl.h"
#include "recipes/election.h"
#include "recipes/mirror.h"
#include "recipes/session_io.h"
#include "saved_views/saved_views_io.h"
#include "trust/trust_io.h"
#include "zkproto/zk.h"

#define GUARDED_PATH                                                                               \
	"/paddock-map" /* a secure store lets only the apps of the map write below it */

struct batch {
	struct store_saved_views *saved_views;
	json_t *changes;
	void *next; /* the change whose answer comes next; the store answers in order */
	int32_t failure;
	saved_views_done_f *done;
	void *arg;
	LIST_ENTRY(batch) link;
};

struct store_saved_views {
	struct saved_views saved_views;
	struct trust *trust;
	struct election_url url;
	struct store_session *session;
	struct mirror *mirror;
	json_t *loading; /* the entries of a new session, until all are read */
	LIST_HEAD(, batch) batches;
	size_t batch_count;
};

/* `value` is NULL or JSON's null for an entry that has gone. */
static void set_entry(struct store_saved_views *s, const char *key, json_t *value)
{
	json_t *entries = s->loading != NULL ? s->loading : s->saved_views.entries;

	if (json_is_object(value))
		json_object_set(entries, key, value);
	else
		json_object_del(entries, key);
	s->saved_views.revision++;
}

/* ---- writing --------------------------------------------------------------------------------- */

static void batch_end(struct batch *b, const struct pk_err *err)
{
	LIST_REMOVE(b, link);
	b->saved_views->batch_count--;
	b->done(b->arg, err);
	json_decref(b->changes);
	free(b);
}

/* The entry is set at once, so that the writer reads its own write before the mirror has heard of it. */
static void on_written(void *owner, const struct zkc_result *r)
{
	struct batch *b = owner;
	json_t *value = json_object_iter_value(b->next);
	struct pk_err err = PK_ERR_INIT;

	if (r->err == ZK_OK || (r->err == ZK_ENONODE && json_is_null(value)))
		set_entry(b->saved_views, json_object_iter_key(b->next), value);
	else
		b->failure = r->err;
	b->next = json_object_iter_next(b->changes, b->next);
	if (b->next != NULL)
		return;
	pk_err_set(&err, PK_EIO, "the store answered %s%s", zk_error_name(b->failure),
		   b->failure == ZK_ENONODE
			   ? "; the app may lack the right to create the path of --zk"
			   : "");
	batch_end(b, b->failure != ZK_OK ? &err : NULL);
}

static void send_change(struct store_saved_views *s, struct batch *b, const char *key,
			const json_t *value, bool makes_parents)
{
	struct zk_acls acl = s->url.auth != NULL ? zk_acls_creator() : zk_acls_open();
	char *path = pk_asprintf("%s/%s", s->url.path, key);
	struct zkc *client = store_session_client(s->session);
	struct pk_buf text = PK_BUF_INIT;

	if (json_is_null(value)) {
		zkc_delete(client, pk_bytes_str(path), -1, on_written, b);
	} else {
		if (makes_parents)
			acl_make_parents(client, path, acl);
		value_format(value, &text);
		/* The node may exist or not; the answer to the second request tells whether it has the data. */
		zkc_create(client, pk_bytes_str(path), pk_buf_bytes(&text), acl,
			   ZK_CREATE_PERSISTENT, 0, NULL, NULL);
		zkc_set(client, pk_bytes_str(path), pk_buf_bytes(&text), -1, on_written, b);
	}
	pk_buf_release(&text);
	free(path);
}

static bool is_connected(const struct store_saved_views *s)
{
	return s->mirror != NULL && s->loading == NULL && store_session_is_connected(s->session);
}

static void write_changes(struct saved_views *saved_views, json_t *changes,
			  saved_views_done_f *done, void *arg)
{
	struct store_saved_views *s = (struct store_saved_views *)saved_views;
	struct batch *b = pk_alloc(sizeof(*b));
	bool makes_parents = true; /* the entries of one write are of one kind */
	const char *key;
	json_t *value;

	*b = (struct batch){ s, changes, json_object_iter(changes), .done = done, .arg = arg };
	LIST_INSERT_HEAD(&s->batches, b, link);
	if (++s->batch_count > SAVED_VIEWS_WRITES_MAX) {
		batch_end(b, &(struct pk_err){ PK_ELIMIT, "too many changes wait for the store" });
	} else if (!is_connected(s)) {
		batch_end(b, &(struct pk_err){ PK_EAGAIN, "the store of --zk cannot be reached" });
	} else if (b->next == NULL) {
		batch_end(b, NULL);
	} else {
		json_object_foreach (changes, key, value) {
			send_change(s, b, key, value, makes_parents);
			makes_parents = makes_parents && json_is_null(value);
		}
	}
}

/* ---- the session ----------------------------------------------------------------------------- */

static void on_node(void *owner, const char *path, struct pk_bytes data, const struct zk_stat *stat)
{
	struct store_saved_views *s = owner;
	size_t root_len = strlen(s->url.path);

	if (strlen(path) <= root_len || strchr(path + root_len + 1, '/') == NULL)
		return;
	json_auto_t *value = stat != NULL ? value_parse(data, NULL) : NULL;

	set_entry(s, path + root_len + 1, value);
}

static void on_current(void *owner)
{
	struct store_saved_views *s = owner;

	if (s->loading == NULL)
		return;
	json_decref(s->saved_views.entries);
	s->saved_views.entries = s->loading;
	s->saved_views.revision++;
	s->loading = NULL;
	store_session_confirm(s->session);
	LOG_INFO("shelf.loaded", "entries=%zu", json_object_size(s->saved_views.entries));
}

static void on_over(void *owner, const char *reason)
{
	store_session_fail(((struct store_saved_views *)owner)->session, reason);
}

static void on_session_failed(void *owner, const char *reason)
{
	pk_ignore(owner, "it is only logged");
	LOG_WARN("shelf.session_over", "reason=\"%s\"", reason);
}

static void stop_mirroring(void *owner)
{
	struct store_saved_views *s = owner;

	mirror_free(s->mirror);
	json_decref(s->loading);
	s->mirror = NULL;
	s->loading = NULL;
	for (struct batch *b = LIST_FIRST(&s->batches), *next; b != NULL; b = next) {
		next = LIST_NEXT(b, link);
		batch_end(b,
			  &(struct pk_err){ PK_ECLOSED, "the session with the store has ended" });
	}
}

static void start_mirroring(void *owner, struct zkc *client)
{
	struct store_saved_views *s = owner;

	s->loading = json_object();
	s->mirror = mirror_new(client, s->url.path, 2,
			       &(struct mirror_owner){ s, on_current, on_over, on_node });
}

static void close_saved_views(struct saved_views *saved_views)
{
	struct store_saved_views *s = (struct store_saved_views *)saved_views;

	stop_mirroring(s);
	store_session_free(s->session);
	election_url_release(&s->url);
	json_decref(saved_views->entries);
	free(s);
}

static int check_path(const struct store_saved_views *s, struct pk_err *err)
{
	if (strcmp(s->url.path, "/") == 0)
		return pk_err_set(err, PK_EINVAL,
				  "name a path too, as in zk://HOST:2181" GUARDED_PATH);
	if (s->trust != NULL && strcmp(s->url.path, GUARDED_PATH) != 0)
		return pk_err_set(err, PK_EINVAL,
				  "a secure store guards only its own paths, so use " GUARDED_PATH
				  " "
				  "in place of %s",
				  s->url.path);
	return 0;
}

struct saved_views *saved_views_open_store(struct net_loop *l, const char *url, struct trust *trust,
					   struct pk_err *err)
{
	struct store_saved_views *s = pk_alloc(sizeof(*s));

	*s = (struct store_saved_views){
		.saved_views = { json_object(), .is_shared = true, .write = write_changes,
				 .close = close_saved_views },
		.trust = trust,
	};
	if (election_url_parse(&s->url, url, err) == 0 && check_path(s, err) == 0)
		s->session = store_session_new(
			l,
			&(struct store_session_config){
				.servers = s->url.servers, .auth = s->url.auth, .trust = trust },
			&(struct store_session_owner){ s, start_mirroring, stop_mirroring,
						       on_session_failed, NULL },
			err);
	if (s->session != NULL)
		return &s->saved_views;
	pk_err_wrap(err, "--zk");
	close_saved_views(&s->saved_views);
	return NULL;
}
