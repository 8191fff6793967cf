/*
 * After each write the ACL is read again, because another gateway or a client may have been faster:
 *
 *     read the ACL ──> create the znode, or set its ACL ──> read the ACL ──> register ──> read the ACL
 */
#include "packages/store_login_io.h"

#include "base/log.h"
#include "packages/znodes_io.h"
#include "recipes/acl.h"
#include "secrets/generated_io.h"
#include "trust/service_login.h"
#include "universe/render.h"

#define READS_MAX 8
#define LOOK_MS   3000  /* for new secrets */
#define ROUND_MS  60000 /* after which all are checked again */

/* ---- one service ---- */

struct store_login {
	const struct packages *packages;
	enum store_login_mode mode;
	char *id, *znode, *record;
	struct pk_buf digest;
	int reads;
	bool is_registered, is_open;
	struct pk_err result;
	struct net_timer *timer; /* delivers the result; a session that ends drops its callbacks */
	documents_done_f *done;
	void *owner;
};

static struct zkc *client_of(const struct store_login *l)
{
	return documents_client(l->packages->cfg.documents);
}

static void deliver(void *owner)
{
	struct store_login *l = owner;
	const struct pk_err result = l->result;

	if (client_of(l) != NULL)
		zkc_forget(client_of(l), l);
	l->done(l->owner, &result);
}

static void finish(struct store_login *l, int32_t code)
{
	l->result = PK_ERR_INIT;
	if (code == ZK_ENOAUTH)
		pk_err_set(&l->result, PK_EEXIST,
			   "the znode %s is somebody else's: give the service another name, or "
			   "have an admin run paddock zk rm -r on it",
			   l->znode);
	else if (code != ZK_OK)
		pk_err_set(&l->result, PK_EIO, "the znode %s was not prepared: %s", l->znode,
			   zk_error_name(code));
	net_timer_start(l->timer, 0, 0);
}

static zkc_done_f on_acl;

static void read_acl(struct store_login *l)
{
	if (++l->reads > READS_MAX)
		finish(l, ZK_EBADVERSION);
	else
		zkc_get_acl(client_of(l), pk_bytes_str(l->znode), on_acl, l);
}

static void on_written(void *owner, const struct zkc_result *r)
{
	if (r->err == ZK_OK || r->err == ZK_ENODEEXISTS || r->err == ZK_EBADVERSION)
		read_acl(owner);
	else
		finish(owner, r->err);
}

static void on_record(void *owner, const struct zkc_result *r)
{
	struct store_login *l = owner;
	struct pk_bytes path = pk_bytes_str(l->record), digest = pk_buf_bytes(&l->digest);

	l->is_registered = r->err == ZK_OK && pk_bytes_eq(r->data, digest);
	if (r->err == ZK_ENONODE) {
		acl_make_parents(client_of(l), l->record, zk_acls_open());
		zkc_create(client_of(l), path, digest, zk_acls_open(), ZK_CREATE_PERSISTENT, 0,
			   on_written, l);
	} else if (r->err == ZK_OK && !l->is_registered) {
		zkc_set(client_of(l), path, digest, r->stat->version, on_written, l);
	} else {
		on_written(l, r);
	}
}

static void on_acl(void *owner, const struct zkc_result *r)
{
	struct store_login *l = owner;
	const struct store_login_facts facts = { pk_buf_str(&l->digest), l->mode,
						 l->packages->cfg.secure,
						 r->err == ZK_OK ? &r->acl : NULL };
	struct pk_bytes path = pk_bytes_str(l->znode);
	struct pk_buf memory = PK_BUF_INIT;
	struct zk_acls wanted;
	enum store_login_verdict verdict = store_login_judge(&facts, &memory, &wanted);

	l->is_open = facts.is_secure && r->err == ZK_OK && acl_is_open(r->acl);
	if (l->is_open)
		value_set_add(l->packages->open_znodes, l->id);
	else
		json_object_del(l->packages->open_znodes, l->id);
	if (r->err == ZK_ENONODE)
		zkc_create(client_of(l), path, PK_BYTES_NONE, wanted, ZK_CREATE_PERSISTENT, 0,
			   on_written, l);
	else if (r->err != ZK_OK)
		finish(l, r->err);
	else if (verdict == STORE_LOGIN_WRITE)
		zkc_set_acl(client_of(l), path, wanted, r->stat->aversion, on_written, l);
	else if (verdict == STORE_LOGIN_READY && facts.is_secure && !l->is_registered)
		zkc_get(client_of(l), pk_bytes_str(l->record), ZKC_NO_WATCH, on_record, l);
	else
		finish(l, verdict == STORE_LOGIN_READY ? ZK_OK : ZK_ENOAUTH);
	pk_buf_release(&memory);
}

static bool read_login(struct store_login *l, const char *id)
{
	char *name = pk_asprintf("%s" RENDER_LOGIN_SUFFIX, id + 1),
	     *user = pk_asprintf("%s:", l->znode + 1);
	struct pk_buf login = PK_BUF_INIT;
	int rc;

	if (secrets_read_generated(l->packages->cfg.secrets, name, id, &login) &&
	    pk_bytes_starts(pk_buf_bytes(&login), pk_bytes_str(user)))
		rc = service_login_id(pk_buf_str(&login), &l->digest, &l->result);
	else
		rc = pk_err_set(
			&l->result, PK_EINVAL,
			"the secret %s is not the login that was generated for %s: remove it", name,
			id);
	pk_buf_release(&login);
	free(name);
	free(user);
	return rc == 0;
}

struct store_login *store_login_provide(const struct packages *p, const char *id,
					enum store_login_mode mode, documents_done_f *done,
					void *owner)
{
	struct store_login *l = pk_alloc(sizeof(*l));

	*l = (struct store_login){ .packages = p,
				   .mode = mode,
				   .id = pk_strdup(id),
				   .znode = render_znode(id),
				   .timer = net_timer_new(p->loop, deliver, l),
				   .done = done,
				   .owner = owner };
	l->record = pk_asprintf(SERVICE_LOGINS "%s", l->znode);
	pk_err_set(&l->result, PK_ETIMEDOUT, "the store does not answer");
	bool begins = read_login(l, id) && client_of(l) != NULL;

	net_timer_start(l->timer, begins ? ZNODES_SILENCE_MS : 0, 0);
	if (begins)
		read_acl(l);
	return l;
}

bool store_login_is_open(const struct store_login *l)
{
	return l->is_open;
}

void store_login_free(struct store_login *l)
{
	if (l == NULL)
		return;
	if (client_of(l) != NULL)
		zkc_forget(client_of(l), l);
	net_timer_free(l->timer);
	pk_buf_release(&l->digest);
	free(l->id);
	free(l->znode);
	free(l->record);
	free(l);
}

/* ---- all services ---- */

struct store_logins {
	const struct packages *packages;
	struct net_timer *timer;
	struct store_login *current;
	json_t *checked; /* a set of ids, in this round */
	int64_t round_ends_ms;
};

static void on_provided(void *owner, const struct pk_err *result)
{
	struct store_logins *all = owner;

	if (result->code != 0)
		LOG_WARN("packages.store_login", "error=\"%s\"", result->text);
	store_login_free(all->current);
	all->current = NULL;
	net_timer_start(all->timer, 1, 0);
}

static void provide_next(void *owner)
{
	struct store_logins *all = owner;
	const struct packages *p = all->packages;
	bool can_tell = documents_are_connected(p->cfg.documents) && table_is_loaded(p->uninstalls);
	json_auto_t *ids = can_tell ? secrets_services_with(p->cfg.secrets, RENDER_LOGIN_SUFFIX)
				    : NULL;

	for (size_t i = 0; i < json_array_size(ids); i++) {
		const char *id = json_string_value(json_array_get(ids, i));

		if (table_get(p->uninstalls, id) == NULL && value_set_add(all->checked, id)) {
			all->current = store_login_provide(p, id, STORE_LOGIN_CHECK, on_provided,
							   all);
			return;
		}
	}
	if (net_now_ms(p->loop) >= all->round_ends_ms) {
		json_object_clear(all->checked);
		all->round_ends_ms = net_now_ms(p->loop) + ROUND_MS;
	}
	net_timer_start(all->timer, LOOK_MS, 0);
}

struct store_logins *store_logins_open(const struct packages *p)
{
	struct store_logins *all = pk_alloc(sizeof(*all));

	*all = (struct store_logins){ .packages = p,
				      .timer = net_timer_new(p->loop, provide_next, all),
				      .checked = json_object() };
	net_timer_start(all->timer, LOOK_MS, 0);
	return all;
}

void store_logins_close(struct store_logins *all)
{
	store_login_free(all->current);
	net_timer_free(all->timer);
	json_decref(all->checked);
	free(all);
}
