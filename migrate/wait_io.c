#include "migrate/wait_io.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define QUIET_MS    300 /* shorter work shows nothing */
#define BAR_MS      100
#define LINE_MS     3000
#define BAR_COLUMNS 20

int64_t mig_now_ms(void)
{
	return net_now_fresh_us() / 1000;
}

static void on_time(void *owner)
{
	*(bool *)owner = true;
}

bool mig_wait(struct net_loop *loop, const bool *flag, int64_t timeout_ms)
{
	bool late = false;
	struct net_timer *timer = net_timer_new(loop, on_time, &late);

	net_loop_turn(loop, false); /* the loop's clock has stood still since its last turn */
	net_timer_start(timer, timeout_ms, 1);
	while (!*flag && !late)
		net_loop_turn(loop, true);
	net_timer_free(timer);
	return *flag;
}

void mig_sleep(struct net_loop *loop, int64_t ms)
{
	mig_wait(loop, &(bool){ false }, ms);
}

void mig_progress_show(struct mig_progress *p, int64_t done, int64_t total, const char *fmt, ...)
{
	int64_t now = mig_now_ms();
	va_list args;

	if (p->began_ms == 0) {
		p->began_ms = now;
		p->done_before = done;
	}
	if (now - p->began_ms < QUIET_MS || now - p->shown_ms < BAR_MS)
		return;
	bool terminal = isatty(STDERR_FILENO), measured = done > 0 && done < total;
	if (!terminal && now - p->shown_ms < LINE_MS)
		return;
	p->shown_ms = now;
	if (terminal)
		fputs("\r\033[K\033[?7l", stderr); /* erase the line, and do not wrap */
	if (terminal && measured)
		fprintf(stderr, "[%-*.*s] ", BAR_COLUMNS, (int)(done * BAR_COLUMNS / total),
			"####################");
	va_start(args, fmt);
	vfprintf(stderr, fmt, args);
	va_end(args);
	/* The first few items say little about the rate. */
	if (measured && done - p->done_before > total / 100)
		fprintf(stderr, ", about %.0f s left",
			(double)(now - p->began_ms) * (double)(total - done) /
				(double)(done - p->done_before) / 1000);
	fputs(terminal ? "\033[?7h" : "\n", stderr);
}

void mig_progress_end(struct mig_progress *p)
{
	if (p->shown_ms != 0 && isatty(STDERR_FILENO))
		fputs("\r\033[K", stderr);
	*p = (struct mig_progress){ 0 };
}

int mig_walk_run(struct net_loop *loop, struct mig_walk *walk, int64_t total, struct pk_err *err)
{
	struct mig_progress progress = { 0 };

	while (!mig_walk_done(walk)) {
		net_loop_turn(loop, true);
		mig_progress_show(&progress, (int64_t)walk->nodes, total,
				  "read %" PRIu64 " znodes, %" PRIu64 " bytes", walk->nodes,
				  walk->bytes);
	}
	mig_progress_end(&progress);
	if (walk->error != ZK_OK)
		return pk_err_set(err, PK_EIO, "reading the tree failed: %s",
				  zk_error_text(walk->error));
	return 0;
}
