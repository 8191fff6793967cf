#include "sdk/driver_io.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/queue.h>
#include <time.h>

#include "base/log.h"
#include "mesosproto/fields.h"
#include "mesosproto/json.h"
#include "sdk/call_reader.h"

#define CLOSING_TURNS 3 /* streams free their memory in the turns after their close */

struct request {
	STAILQ_ENTRY(request) link;
	enum { REQUEST_CALL, REQUEST_ABORT, REQUEST_RECONNECT } kind;
	void *call; /* in `memory` */
	struct pk_arena memory;
};
STAILQ_HEAD(requests, request);

struct result {
	STAILQ_ENTRY(result) link;
	enum paddock_result kind;
	struct request *acknowledgement; /* owned; may be NULL */
	size_t len;
	char data[];
};

struct paddock_driver {
	const struct driver_role *role;
	unsigned flags;
	pthread_t thread;
	pthread_mutex_t stop_lock; /* is held while the thread is joined */
	bool joined;

	pthread_mutex_t lock; /* guards this group */
	pthread_cond_t changed;
	struct requests requests;
	STAILQ_HEAD(, result) results;
	size_t request_bytes, role_bytes, result_bytes;
	bool started;           /* the role's `open` has returned */
	bool silent;            /* the program gets no more results */
	bool stopping;          /* no more requests are taken */
	struct net_async *wake; /* NULL if `open` has failed; is not used after `stopping` is set */

	struct result *current; /* belongs to the thread that receives */

	/* These belong to the loop's thread. */
	struct net_loop *loop;
	void *state;
	struct net_timer *deadline;
	bool overflowing;
	const void *config; /* these two are borrowed until `started` */
	struct pk_err *err;
};

/* ---- requests -------------------------------------------------------------------------------- */

static size_t request_bytes(const struct request *r)
{
	return sizeof(*r) + r->memory.used;
}

static void request_free(struct request *r)
{
	if (r != NULL)
		pk_arena_release(&r->memory);
	free(r);
}

/* Takes the request. The caller holds the lock. */
static void submit(struct paddock_driver *d, struct request *r)
{
	if (d->stopping) {
		request_free(r);
		return;
	}
	d->request_bytes += request_bytes(r);
	STAILQ_INSERT_TAIL(&d->requests, r, link);
	net_async_send(d->wake);
}

static int submit_call(struct paddock_driver *d, struct request *r, struct pk_err *err)
{
	int rc = 0;

	pthread_mutex_lock(&d->lock);
	if (d->stopping)
		rc = pk_err_set(err, PK_ECLOSED, "the driver is stopped");
	else if (d->request_bytes + d->role_bytes > DRIVER_QUEUE_BYTES_MAX)
		rc = pk_err_set(err, PK_ELIMIT,
				"%u MiB of calls are waiting for delivery: try again later",
				DRIVER_QUEUE_BYTES_MAX >> 20);
	else
		submit(d, r);
	pthread_mutex_unlock(&d->lock);
	return rc;
}

static void copy_error(const struct pk_err *err, struct paddock_error *error)
{
	if (error != NULL)
		snprintf(error->text, sizeof(error->text), "%s", err->text);
}

int paddock_send(struct paddock_driver *d, const void *call, size_t size,
		 struct paddock_error *error)
{
	struct request *r = pk_alloc(sizeof(*r));
	struct pk_err err = PK_ERR_INIT;

	r->memory.limit = CALL_ARENA_BYTES;
	if (call == NULL)
		pk_err_set(&err, PK_EINVAL, "the call is NULL");
	else
		r->call = d->role->read_call(pk_bytes(call, size), d->flags, &r->memory, &err);
	if (r->call != NULL && submit_call(d, r, &err) == 0)
		return 0;
	request_free(r);
	copy_error(&err, error);
	return -1;
}

void paddock_reconnect(struct paddock_driver *d)
{
	struct request *r = pk_alloc(sizeof(*r));

	r->kind = REQUEST_RECONNECT;
	pthread_mutex_lock(&d->lock);
	submit(d, r);
	pthread_mutex_unlock(&d->lock);
}

static void carry_out(struct paddock_driver *d, struct request *r)
{
	if (r->kind == REQUEST_CALL)
		d->role->call(d->state, r->call);
	else if (r->kind == REQUEST_ABORT && d->role->abort != NULL)
		d->role->abort(d->state);
	else if (r->kind == REQUEST_RECONNECT && d->role->reconnect != NULL)
		d->role->reconnect(d->state);
}

static void free_requests(struct requests *list)
{
	struct request *r;

	while ((r = STAILQ_FIRST(list)) != NULL) {
		STAILQ_REMOVE_HEAD(list, link);
		request_free(r);
	}
}

/* ---- results --------------------------------------------------------------------------------- */

static void result_free(struct result *r)
{
	if (r != NULL)
		request_free(r->acknowledgement);
	free(r);
}

static struct result *result_new(enum paddock_result kind, struct pk_bytes data)
{
	struct result *r = pk_alloc(sizeof(*r) + data.len + 1);

	r->kind = kind;
	r->len = data.len;
	if (data.len > 0)
		memcpy(r->data, data.data, data.len);
	return r;
}

/* Takes the result. The loop never waits for the program, because masters close a stream that stalls. */
static void publish(struct paddock_driver *d, struct result *r, enum driver_delivery when)
{
	pthread_mutex_lock(&d->lock);
	bool full = d->result_bytes > DRIVER_QUEUE_BYTES_MAX;
	bool dropped = d->silent || (when == DELIVER_IF_ROOM && full) ||
		       (when == DELIVER_IF_IDLE && !STAILQ_EMPTY(&d->results));
	if (!dropped) {
		d->result_bytes += sizeof(*r) + r->len;
		STAILQ_INSERT_TAIL(&d->results, r, link);
		pthread_cond_broadcast(&d->changed);
	}
	pthread_mutex_unlock(&d->lock);
	if (dropped)
		result_free(r);
	if (full && !d->overflowing)
		LOG_WARN(
			"driver.overflow",
			"reason=\"%u MiB of events wait for the program, so messages are dropped\"",
			DRIVER_QUEUE_BYTES_MAX >> 20);
	d->overflowing = full;
}

void sdk_driver_deliver(struct paddock_driver *d, const void *event, const void *acknowledgement,
			enum driver_delivery when)
{
	struct pk_buf data = PK_BUF_INIT;

	if (d->flags & PADDOCK_PROTOBUF)
		message_encode(event, &data);
	else
		message_to_json(event, &(struct pk_json){ .out = &data }, NULL);
	struct result *r = result_new(PADDOCK_EVENT, pk_buf_bytes(&data));
	pk_buf_release(&data);
	if (acknowledgement != NULL) {
		r->acknowledgement = pk_alloc(sizeof(*r->acknowledgement));
		r->acknowledgement->call = message_copy(acknowledgement,
							&r->acknowledgement->memory);
	}
	publish(d, r, when);
}

void sdk_driver_tell(struct paddock_driver *d, enum paddock_result result, const char *text)
{
	publish(d, result_new(result, pk_bytes_str(text)),
		result == PADDOCK_CALL_FAILED ? DELIVER_IF_ROOM : DELIVER_ALWAYS);
}

/* Ends the delivery of results. The caller holds the lock. */
static void silence(struct paddock_driver *d)
{
	struct result *r;

	d->silent = true;
	d->result_bytes = 0;
	while ((r = STAILQ_FIRST(&d->results)) != NULL) {
		STAILQ_REMOVE_HEAD(&d->results, link);
		result_free(r);
	}
	pthread_cond_broadcast(&d->changed);
}

/* Returns the next result, or NULL after the timeout or in silence. The caller holds the lock. */
static struct result *next_result(struct paddock_driver *d, int timeout_ms)
{
	struct timespec until;
	int rc = 0;

	clock_gettime(CLOCK_MONOTONIC, &until);
	if (timeout_ms > 0) {
		int64_t ns = until.tv_nsec + (int64_t)timeout_ms * 1000000;

		until.tv_sec += ns / 1000000000;
		until.tv_nsec = ns % 1000000000;
	}
	while (!d->silent && STAILQ_EMPTY(&d->results) && rc != ETIMEDOUT)
		rc = timeout_ms < 0 ? pthread_cond_wait(&d->changed, &d->lock)
				    : pthread_cond_timedwait(&d->changed, &d->lock, &until);
	struct result *r = STAILQ_FIRST(&d->results);
	if (r != NULL) {
		STAILQ_REMOVE_HEAD(&d->results, link);
		d->result_bytes -= sizeof(*r) + r->len;
	}
	return r;
}

enum paddock_result paddock_receive(struct paddock_driver *d, const char **data, size_t *size,
				    int timeout_ms)
{
	struct result *handled = d->current;

	pthread_mutex_lock(&d->lock);
	if (handled != NULL && handled->acknowledgement != NULL && !d->silent) {
		submit(d, handled->acknowledgement);
		handled->acknowledgement = NULL;
	}
	struct result *r = d->current = next_result(d, timeout_ms);
	enum paddock_result kind = r != NULL   ? r->kind
				   : d->silent ? PADDOCK_STOPPED
					       : PADDOCK_TIMEOUT;
	if (kind == PADDOCK_STOPPED)
		silence(d);
	pthread_mutex_unlock(&d->lock);
	result_free(handled);
	*data = r != NULL ? r->data : "";
	if (size != NULL)
		*size = r != NULL ? r->len : 0;
	return kind;
}

void paddock_abort(struct paddock_driver *d)
{
	struct request *r = pk_alloc(sizeof(*r));

	r->kind = REQUEST_ABORT;
	pthread_mutex_lock(&d->lock);
	silence(d);
	submit(d, r);
	pthread_mutex_unlock(&d->lock);
}

/* ---- the loop's thread ----------------------------------------------------------------------- */

/* Runs at the end of each turn, so the calls that it makes are written in the same turn. */
static void on_turn(void *owner)
{
	struct paddock_driver *d = owner;
	struct requests taken = STAILQ_HEAD_INITIALIZER(taken);
	bool ready = d->role->is_ready == NULL || d->role->is_ready(d->state);
	struct request *r;

	pthread_mutex_lock(&d->lock);
	if (ready) {
		STAILQ_CONCAT(&taken, &d->requests);
		d->role_bytes += d->request_bytes;
		d->request_bytes = 0;
	}
	bool stopping = d->stopping, none_left = STAILQ_EMPTY(&d->requests);
	pthread_mutex_unlock(&d->lock);

	STAILQ_FOREACH(r, &taken, link)
	carry_out(d, r);
	free_requests(&taken);
	size_t waiting = d->role->waiting_bytes(d->state);
	pthread_mutex_lock(&d->lock);
	d->role_bytes = waiting;
	pthread_mutex_unlock(&d->lock);

	if (stopping && none_left && waiting == 0)
		net_loop_stop(d->loop);
	else if (stopping && !net_timer_active(d->deadline))
		net_timer_start(d->deadline, DRIVER_FLUSH_MS, DRIVER_FLUSH_MS);
}

static void on_wake(void *owner)
{
	pk_ignore(owner, "on_turn follows, and takes the requests");
}

static void on_deadline(void *owner)
{
	struct paddock_driver *d = owner;

	LOG_WARN("driver.undelivered",
		 "reason=\"the driver stops, and its last calls got no answer in %d s\"",
		 DRIVER_FLUSH_MS / 1000);
	net_loop_stop(d->loop);
}

static void serve(struct paddock_driver *d)
{
	struct net_hook *hook = net_loop_on_turn(d->loop, on_turn, d);

	d->deadline = net_timer_new(d->loop, on_deadline, d);
	net_loop_run(d->loop);
	net_hook_free(hook);
	net_timer_free(d->deadline);
	net_async_free(d->wake);
	d->role->close(d->state);
}

static void *run(void *driver)
{
	struct paddock_driver *d = driver;

	net_thread_block_signals();
	pk_ignore(pthread_setname_np(pthread_self(), "paddock-driver"), "only debuggers show it");
	d->loop = net_loop_new_embedded(d->err);
	if (d->loop != NULL)
		d->state = d->role->open(d, d->loop, d->config, d->err);
	pthread_mutex_lock(&d->lock);
	if (d->state != NULL)
		d->wake = net_async_new(d->loop, on_wake, d);
	d->started = true;
	pthread_cond_broadcast(&d->changed);
	pthread_mutex_unlock(&d->lock);
	if (d->state != NULL)
		serve(d);
	for (int i = 0; d->loop != NULL && i < CLOSING_TURNS; i++)
		net_loop_turn(d->loop, false);
	net_loop_free(d->loop);
	return NULL;
}

/* ---- life ------------------------------------------------------------------------------------ */

static struct paddock_driver *driver_new(const struct driver_role *role, unsigned flags)
{
	struct paddock_driver *d = pk_alloc(sizeof(*d));
	pthread_condattr_t monotonic;

	d->role = role;
	d->flags = flags;
	STAILQ_INIT(&d->requests);
	STAILQ_INIT(&d->results);
	pthread_mutex_init(&d->lock, NULL);
	pthread_mutex_init(&d->stop_lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&d->changed, &monotonic);
	pthread_condattr_destroy(&monotonic);
	return d;
}

struct paddock_driver *sdk_driver_open(const struct driver_role *role, unsigned flags,
				       const void *config, struct pk_err *err)
{
	struct paddock_driver *d = driver_new(role, flags);

	d->config = config;
	d->err = err;
	int rc = pthread_create(&d->thread, NULL, run, d);
	if (rc != 0) {
		pk_err_sys(err, rc, "the driver's thread");
		d->joined = true;
	}
	pthread_mutex_lock(&d->lock);
	while (rc == 0 && !d->started)
		pthread_cond_wait(&d->changed, &d->lock);
	bool failed = d->stopping = d->wake == NULL;
	pthread_mutex_unlock(&d->lock);
	if (!failed)
		return d;
	paddock_close(d);
	return NULL;
}

struct paddock_driver *sdk_driver_or_error(struct paddock_driver *d, const struct pk_err *err,
					   struct paddock_error *error)
{
	if (d == NULL)
		copy_error(err, error);
	return d;
}

/* Lets the loop deliver the queued calls, and waits for the end of its thread. */
static void end_thread(struct paddock_driver *d)
{
	pthread_mutex_lock(&d->lock);
	if (!d->stopping)
		net_async_send(d->wake);
	d->stopping = true;
	pthread_mutex_unlock(&d->lock);

	pthread_mutex_lock(&d->stop_lock);
	if (!d->joined)
		pthread_join(d->thread, NULL);
	d->joined = true;
	pthread_mutex_unlock(&d->stop_lock);
}

void sdk_driver_finish(struct paddock_driver *d)
{
	end_thread(d);
	sdk_driver_tell(d, PADDOCK_STOPPED, "");
}

void paddock_stop(struct paddock_driver *d)
{
	pthread_mutex_lock(&d->lock);
	silence(d);
	pthread_mutex_unlock(&d->lock);
	end_thread(d);
}

void paddock_close(struct paddock_driver *d)
{
	if (d == NULL)
		return;
	paddock_stop(d);
	free_requests(&d->requests);
	result_free(d->current);
	pthread_cond_destroy(&d->changed);
	pthread_mutex_destroy(&d->lock);
	pthread_mutex_destroy(&d->stop_lock);
	free(d);
}
