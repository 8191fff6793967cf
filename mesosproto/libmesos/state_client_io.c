#include "libmesos/state_client_io.h"

#include <pthread.h>
#include <sys/queue.h>
#include <time.h>

#include "base/log.h"
#include "base/mem.h"
#include "net/backoff.h"
#include "recipes/acl.h"
#include "zkproto/client_io.h"
#include "zkproto/path.h"

#define RETRY_LEAST_MS 50
#define RETRY_MOST_MS  2000

struct state_future {
	struct state_operation op; /* belongs to the client's thread until it is finished */
	STAILQ_ENTRY(state_future) link;
	pthread_mutex_t lock; /* guards these two */
	bool finished, abandoned;
	pthread_cond_t changed;
};

struct state_client {
	char *servers, *znode, *scheme;
	struct pk_buf credentials;
	int32_t timeout_ms;
	pthread_t thread;

	pthread_mutex_t lock; /* guards this group */
	pthread_cond_t started;
	struct net_async *wake; /* NULL until the thread has started, and if it cannot start */
	struct pk_err start_error;
	STAILQ_HEAD(, state_future) waiting;
	size_t waiting_count;
	bool closing;

	/* These belong to the thread. */
	struct net_loop *loop;
	struct net_timer *retry;
	struct pk_backoff backoff;
	struct zkc_io *zk;
	struct state_session session;
	struct state_future *current;
	bool running; /* `current` waits for the server */
};

/* ---- futures --------------------------------------------------------------------------------- */

/* Sets one of the future's two flags. Whoever sets the second one frees the future. */
static void future_let_go(struct state_future *f, bool *flag)
{
	pthread_mutex_lock(&f->lock);
	*flag = true;
	bool unused = f->finished && f->abandoned;
	pthread_cond_broadcast(&f->changed);
	pthread_mutex_unlock(&f->lock);
	if (!unused)
		return;
	state_operation_release(&f->op);
	pthread_cond_destroy(&f->changed);
	pthread_mutex_destroy(&f->lock);
	free(f);
}

static void future_finish(struct state_future *f)
{
	future_let_go(f, &f->finished);
}

void state_future_free(struct state_future *f)
{
	if (f != NULL)
		future_let_go(f, &f->abandoned);
}

const struct state_operation *state_future_wait(struct state_future *f, int64_t timeout_us)
{
	struct timespec end;
	int rc = timeout_us > 0 ? 0 : -1;

	clock_gettime(CLOCK_MONOTONIC, &end);
	int64_t ns = end.tv_nsec + timeout_us % 1000000 * 1000;
	end.tv_sec += timeout_us / 1000000 + ns / 1000000000;
	end.tv_nsec = ns % 1000000000;
	pthread_mutex_lock(&f->lock);
	while (!f->finished && rc == 0)
		rc = pthread_cond_clockwait(&f->changed, &f->lock, CLOCK_MONOTONIC, &end);
	bool finished = f->finished;
	pthread_mutex_unlock(&f->lock);
	return finished ? &f->op : NULL;
}

/* ---- the thread ------------------------------------------------------------------------------ */

static bool session_over(struct state_client *c)
{
	struct zkc_info info;

	if (c->zk == NULL)
		return true;
	zkc_info(zkc_io_client(c->zk), &info);
	return info.state == ZKC_EXPIRED || info.state == ZKC_AUTH_FAILED ||
	       info.state == ZKC_CLOSED;
}

static void on_session_state(void *owner, enum zkc_state state)
{
	struct state_client *c = owner;

	if (state == ZKC_CLOSED)
		net_async_send(c->wake);
}

static bool session_renew(struct state_client *c, struct pk_err *err)
{
	const struct zkc_io_config cfg = {
		.servers = c->servers,
		.client = { .timeout_ms = c->timeout_ms, .on_state = on_session_state, .owner = c },
	};

	zkc_io_free(c->zk);
	c->zk = zkc_io_new(c->loop, &cfg, err);
	if (c->zk == NULL)
		return false;
	c->session.client = zkc_io_client(c->zk);
	if (c->scheme != NULL)
		zkc_add_auth(c->session.client, c->scheme, pk_buf_bytes(&c->credentials), NULL,
			     NULL);
	return true;
}

static void on_finished(void *owner)
{
	struct state_client *c = owner;

	c->running = false;
	if (c->current->op.outcome == STATE_AGAIN) {
		LOG_WARN("state.retrying", "servers=%s reason=\"%s\"", c->servers,
			 c->current->op.error.text);
		net_timer_start(c->retry, net_backoff_next(&c->backoff), 0);
		return;
	}
	pk_backoff_reset(&c->backoff);
	future_finish(c->current);
	c->current = NULL;
	net_async_send(c->wake);
}

static struct state_future *take_waiting(struct state_client *c)
{
	pthread_mutex_lock(&c->lock);
	struct state_future *f = STAILQ_FIRST(&c->waiting);
	if (f != NULL) {
		STAILQ_REMOVE_HEAD(&c->waiting, link);
		c->waiting_count--;
	}
	pthread_mutex_unlock(&c->lock);
	return f;
}

static void step(void *owner)
{
	struct state_client *c = owner;

	pthread_mutex_lock(&c->lock);
	bool closing = c->closing;
	pthread_mutex_unlock(&c->lock);
	if (closing) {
		net_loop_stop(c->loop);
		return;
	}
	if (c->running || net_timer_active(c->retry))
		return;
	if (c->current == NULL)
		c->current = take_waiting(c);
	if (c->current == NULL)
		return;
	c->running = true;
	if (!session_over(c) || session_renew(c, &c->current->op.error)) {
		state_operation_start(&c->current->op, &c->session);
	} else {
		c->current->op.outcome = STATE_FAILED;
		on_finished(c);
	}
}

/* Ends the session, so that the server need not wait for its timeout. It takes ZKC_CLOSE_MS at most. */
static void session_close(struct state_client *c)
{
	if (!session_over(c)) {
		if (c->current != NULL)
			zkc_forget(c->session.client, &c->current->op);
		zkc_close(c->session.client);
	}
	while (!session_over(c))
		net_loop_turn(c->loop, true);
	zkc_io_free(c->zk);
}

static void *client_thread(void *owner)
{
	struct state_client *c = owner;

	net_thread_block_signals();
	pthread_mutex_lock(&c->lock);
	struct net_loop *loop = c->loop = net_loop_new_embedded(&c->start_error);
	if (loop != NULL && session_renew(c, &c->start_error))
		c->wake = net_async_new(loop, step, c);
	pthread_cond_signal(&c->started);
	pthread_mutex_unlock(&c->lock);

	if (c->wake != NULL) {
		c->retry = net_timer_new(loop, step, c);
		net_loop_run(loop);
		session_close(c);
	}
	if (loop != NULL)
		net_loop_free(loop);
	return NULL;
}

/* ---- other threads --------------------------------------------------------------------------- */

struct state_future *state_client_submit(struct state_client *c, enum state_verb verb,
					 const struct state_variable *v)
{
	struct state_future *f = pk_alloc(sizeof(*f));

	pthread_mutex_init(&f->lock, NULL);
	pthread_cond_init(&f->changed, NULL);
	f->op.verb = verb;
	f->op.variable = v != NULL ? state_variable_copy(v) : NULL;
	f->op.outcome = STATE_FAILED;
	if (pk_random_secret(f->op.fresh_uuid, PK_UUID_BYTES, &f->op.error) != 0 ||
	    !state_operation_prepare(&f->op, c->znode)) {
		f->finished = true;
		return f;
	}
	pk_uuid_mark(f->op.fresh_uuid);

	pthread_mutex_lock(&c->lock);
	if (c->waiting_count < STATE_WAITING_MAX) {
		STAILQ_INSERT_TAIL(&c->waiting, f, link);
		c->waiting_count++;
		net_async_send(c->wake);
	} else {
		f->op.outcome = STATE_FAILED;
		pk_err_set(&f->op.error, PK_ELIMIT,
			   "%d operations already wait for the store at %s. Wait for their futures "
			   "first.",
			   STATE_WAITING_MAX, c->servers);
		f->finished = true;
	}
	pthread_mutex_unlock(&c->lock);
	return f;
}

static void client_free(struct state_client *c)
{
	pthread_cond_destroy(&c->started);
	pthread_mutex_destroy(&c->lock);
	pk_buf_release(&c->credentials);
	free(c->scheme);
	free(c->znode);
	free(c->servers);
	free(c);
}

static int settings_check(const struct state_client *c, struct pk_err *err)
{
	enum zk_path_fault fault = zk_path_check(pk_bytes_str(c->znode), false);

	/* This text does not quote the servers, because a URL may hold a password. */
	if (strstr(c->servers, "://") != NULL || strchr(c->servers, '@') != NULL)
		return pk_err_set(err, PK_EINVAL,
				  "The servers must be HOST:PORT,HOST:PORT and not a URL");
	if (c->znode[0] != '\0' && fault != ZK_PATH_OK)
		return pk_err_set(err, PK_EINVAL, "'%s' cannot be the path of a znode: %s",
				  c->znode, zk_path_fault_text(fault));
	return 0;
}

static int thread_start(struct state_client *c, struct pk_err *err)
{
	int rc = pthread_create(&c->thread, NULL, client_thread, c);

	if (rc != 0)
		return pk_err_sys(err, rc, "Cannot start a thread");
	pthread_mutex_lock(&c->lock);
	while (c->wake == NULL && c->start_error.code == 0)
		pthread_cond_wait(&c->started, &c->lock);
	pthread_mutex_unlock(&c->lock);
	if (c->wake != NULL)
		return 0;
	pthread_join(c->thread, NULL);
	return pk_err_set(err, c->start_error.code, "%s", c->start_error.text);
}

struct state_client *state_client_open(const struct state_client_config *cfg, struct pk_err *err)
{
	struct state_client *c = pk_alloc(sizeof(*c));
	size_t len = strlen(cfg->znode);

	c->servers = pk_strdup(cfg->servers);
	c->znode = pk_strndup(cfg->znode, len > 0 && cfg->znode[len - 1] == '/' ? len - 1 : len);
	c->scheme = cfg->scheme != NULL ? pk_strdup(cfg->scheme) : NULL;
	pk_buf_add_bytes(&c->credentials, cfg->credentials);
	c->timeout_ms = cfg->timeout_ms;
	c->backoff = (struct pk_backoff){ .least_ms = RETRY_LEAST_MS, .most_ms = RETRY_MOST_MS };
	c->session = (struct state_session){
		.acl = c->scheme != NULL ? acl_public() : zk_acls_open(),
		.finished = on_finished,
		.owner = c,
	};
	STAILQ_INIT(&c->waiting);
	pthread_mutex_init(&c->lock, NULL);
	pthread_cond_init(&c->started, NULL);
	if (settings_check(c, err) == 0 && thread_start(c, err) == 0)
		return c;
	client_free(c);
	return NULL;
}

void state_client_close(struct state_client *c)
{
	if (c == NULL)
		return;
	pthread_mutex_lock(&c->lock);
	c->closing = true;
	net_async_send(c->wake);
	pthread_mutex_unlock(&c->lock);
	pthread_join(c->thread, NULL);
	for (struct state_future *f = c->current != NULL ? c->current : take_waiting(c); f != NULL;
	     f = take_waiting(c)) {
		f->op.outcome = STATE_FAILED;
		pk_err_set(&f->op.error, PK_ECLOSED,
			   "The ZooKeeperState was finalized before the operation had finished");
		future_finish(f);
	}
	client_free(c);
}
