#include "past/worker_io.h"

#include <pthread.h>

#include "base/mem.h"

struct worker {
	TAILQ_HEAD(, job) waiting;
	struct job *current; /* handed to the thread, until the loop has taken it back */
	struct net_async *wake;
	pthread_t thread;

	pthread_mutex_t lock; /* guards the members below */
	pthread_cond_t changed;
	struct job *todo;
	bool finished, ending;
};

static void *run(void *owner)
{
	struct worker *w = owner;

	net_thread_block_signals();
	pthread_mutex_lock(&w->lock);
	while (w->todo != NULL || !w->ending) {
		struct job *job = w->todo;

		if (job == NULL) {
			pthread_cond_wait(&w->changed, &w->lock);
			continue;
		}
		pthread_mutex_unlock(&w->lock);
		job->work(job);
		pthread_mutex_lock(&w->lock);
		w->todo = NULL;
		w->finished = true;
		net_async_send(w->wake);
	}
	pthread_mutex_unlock(&w->lock);
	return NULL;
}

static void start_next(struct worker *w)
{
	if (w->current != NULL || TAILQ_EMPTY(&w->waiting))
		return;
	w->current = TAILQ_FIRST(&w->waiting);
	TAILQ_REMOVE(&w->waiting, w->current, link);
	if (w->current->begin != NULL)
		w->current->begin(w->current);
	pthread_mutex_lock(&w->lock);
	w->todo = w->current;
	pthread_cond_signal(&w->changed);
	pthread_mutex_unlock(&w->lock);
}

static void on_wake(void *owner)
{
	struct worker *w = owner;

	pthread_mutex_lock(&w->lock);
	bool finished = w->finished;
	w->finished = false;
	pthread_mutex_unlock(&w->lock);
	if (!finished)
		return;
	w->current->done(w->current);
	w->current->free(w->current);
	w->current = NULL;
	start_next(w);
}

static void release(struct worker *w)
{
	net_async_free(w->wake);
	pthread_cond_destroy(&w->changed);
	pthread_mutex_destroy(&w->lock);
	free(w);
}

struct worker *worker_new(struct net_loop *l, struct pk_err *err)
{
	struct worker *w = pk_alloc(sizeof(*w));

	TAILQ_INIT(&w->waiting);
	w->wake = net_async_new(l, on_wake, w);
	pthread_mutex_init(&w->lock, NULL);
	pthread_cond_init(&w->changed, NULL);
	int rc = pthread_create(&w->thread, NULL, run, w);
	if (rc == 0)
		return w;
	pk_err_sys(err, rc, "the thread that writes the past cannot start");
	release(w);
	return NULL;
}

void worker_free(struct worker *w)
{
	if (w == NULL)
		return;
	pthread_mutex_lock(&w->lock);
	w->ending = true;
	pthread_cond_signal(&w->changed);
	pthread_mutex_unlock(&w->lock);
	pthread_join(w->thread, NULL);
	if (w->current != NULL)
		w->current->free(w->current);
	for (struct job *job = TAILQ_FIRST(&w->waiting), *next; job != NULL; job = next) {
		next = TAILQ_NEXT(job, link);
		job->free(job);
	}
	release(w);
}

void worker_add(struct worker *w, struct job *job)
{
	TAILQ_INSERT_TAIL(&w->waiting, job, link);
	start_next(w);
}
