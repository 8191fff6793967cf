#include "probe/readings_io.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define READ_BYTES 8192

const char *reading_of(struct pk_buf *to, const char *fmt, ...)
{
	char path[PATH_MAX];
	va_list args;
	ssize_t got;

	va_start(args, fmt);
	vsnprintf(path, sizeof(path), fmt, args);
	va_end(args);
	pk_buf_clear(to);
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

	if (fd < 0)
		return NULL;
	do {
		got = read(fd, pk_buf_reserve(to, READ_BYTES), READ_BYTES);
		to->len += got > 0 ? (size_t)got : 0;
	} while (got > 0 && to->len < READING_BYTES_MAX);
	close(fd);
	return got >= 0 ? pk_buf_str(to) : NULL;
}

/* Each network namespace has its own inodes in /proc/PID/net. Unlike /proc/PID/ns, anybody may look at those. */
bool reading_has_own_network(int pid)
{
	struct stat theirs, ours;
	char path[32];

	snprintf(path, sizeof(path), "/proc/%d/net/dev", pid);
	return stat(path, &theirs) == 0 && stat("/proc/self/net/dev", &ours) == 0 &&
	       theirs.st_ino != ours.st_ino;
}

int64_t reading_uptime_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_BOOTTIME, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int64_t reading_ticks_to_ms(uint64_t ticks)
{
	return (int64_t)(ticks * 1000 / (uint64_t)sysconf(_SC_CLK_TCK));
}

double rate_update(struct rate *r, uint64_t total, int64_t now_ms)
{
	double per_second = total > r->total && now_ms > r->at_ms
				    ? (double)(total - r->total) * 1000 /
					      (double)(now_ms - r->at_ms)
				    : 0;

	*r = (struct rate){ total, now_ms };
	return per_second;
}

/* Whole bytes are exact enough, and an idle node then has no change to send. */
static double whole(double bytes)
{
	return (double)(uint64_t)(bytes + 0.5);
}

void traffic_rate_show_network(struct traffic_rate *r, struct traffic total, int64_t now_ms,
			       struct map_node *n)
{
	map_node_set_metric(n, "net_rx_bytes_per_second",
			    whole(rate_update(&r->in, total.in, now_ms)), 0);
	map_node_set_metric(n, "net_tx_bytes_per_second",
			    whole(rate_update(&r->out, total.out, now_ms)), 0);
}

void traffic_show_disk(double read_per_second, double written_per_second, struct map_node *n)
{
	map_node_set_metric(n, "disk_read_bytes_per_second", whole(read_per_second), 0);
	map_node_set_metric(n, "disk_write_bytes_per_second", whole(written_per_second), 0);
}
