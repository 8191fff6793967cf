#include "output/job_io.h"

#include <pthread.h>

#include "base/mem.h"

struct output_job {
	pthread_t thread;
	output_work_f *work;
	net_call_f *done;
	void *owner;
	struct net_async *finished;
	atomic_bool cancelled;
	bool is_joined;
};

static void *run(void *job)
{
	struct output_job *j = job;

	net_thread_block_signals();
	j->work(j->owner, &j->cancelled);
	net_async_send(j->finished);
	return NULL;
}

static void join(struct output_job *j)
{
	if (!j->is_joined)
		pthread_join(j->thread, NULL);
	j->is_joined = true;
}

static void on_finished(void *job)
{
	struct output_job *j = job;

	join(j);
	j->done(j->owner);
}

struct output_job *output_job_start(struct net_loop *loop, output_work_f *work, net_call_f *done,
				    void *owner)
{
	struct output_job *j = pk_alloc(sizeof(*j));

	j->work = work;
	j->done = done;
	j->owner = owner;
	j->finished = net_async_new(loop, on_finished, j);
	if (pthread_create(&j->thread, NULL, run, j) == 0)
		return j;
	net_async_free(j->finished);
	free(j);
	return NULL;
}

void output_job_free(struct output_job *j)
{
	if (j == NULL)
		return;
	atomic_store(&j->cancelled, true);
	join(j);
	net_async_free(j->finished);
	free(j);
}
