/*
 * talk - makes traffic whose graph and sizes are known. It is linked statically, so it runs in any image.
 *
 *   talk serve PORT...                              answers on TCP and UDP, by IPv4 and IPv6
 *   talk call ADDRESS PORT COUNT SEND RECEIVE [US]  makes COUNT connections, one in each US microseconds
 *   talk hold ADDRESS PORT COUNT SEND RECEIVE       keeps COUNT connections, and uses each for each input line
 *   talk udp ADDRESS PORT COUNT SEND RECEIVE        exchanges COUNT datagrams on an unconnected socket
 *   talk dial ADDRESS PORT COUNT SEND RECEIVE       does the same on a connected socket
 *   talk fail ADDRESS PORT COUNT MS                 makes COUNT connects, which must fail within MS each
 *
 * A request begins with its own length and that of the answer, so SEND is at least 8. `call` prints the
 * nanoseconds that one connection has taken.
 */
#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#define MESSAGE_BYTES_MAX (1 << 20)

enum kind { LISTENER, DATAGRAMS, STREAM, KINDS };

struct peer {
	union {
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	};
	socklen_t bytes;
};

static union {
	struct {
		uint32_t request_bytes, answer_bytes;
	};
	char bytes[MESSAGE_BYTES_MAX];
} message;

static long must(long result, const char *what)
{
	if (result < 0)
		err(1, "%s", what);
	return result;
}

static bool receive_all(int fd, char *to, size_t bytes)
{
	return bytes == 0 || recv(fd, to, bytes, MSG_WAITALL) == (ssize_t)bytes;
}

static bool answer_stream(int fd)
{
	return receive_all(fd, message.bytes, 8) && message.request_bytes >= 8 &&
	       message.request_bytes <= MESSAGE_BYTES_MAX &&
	       message.answer_bytes <= MESSAGE_BYTES_MAX &&
	       receive_all(fd, message.bytes + 8, message.request_bytes - 8) &&
	       send(fd, message.bytes, message.answer_bytes, MSG_NOSIGNAL) >= 0;
}

static void answer_datagram(int fd)
{
	struct peer from = { .bytes = sizeof(from.v6) };

	if (recvfrom(fd, message.bytes, sizeof(message), 0, &from.any, &from.bytes) >= 8)
		must(sendto(fd, message.bytes, message.answer_bytes, 0, &from.any, from.bytes),
		     "sendto");
}

static void watch(int epoll_fd, int fd, enum kind kind)
{
	must(epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd,
		       &(struct epoll_event){ EPOLLIN, { .u64 = (uint64_t)fd * KINDS + kind } }),
	     "epoll_ctl");
}

static int bound_socket(int type, int port)
{
	struct peer own = { .v6 = { .sin6_family = AF_INET6, .sin6_port = htons(port) } };
	int fd = must(socket(AF_INET6, type, 0), "socket");

	must(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int)), "setsockopt");
	must(bind(fd, &own.any, sizeof(own.v6)), "bind");
	return fd;
}

static _Noreturn void serve(char **ports)
{
	int epoll_fd = must(epoll_create1(0), "epoll_create1");

	for (; *ports; ports++) {
		int listener = bound_socket(SOCK_STREAM, atoi(*ports));

		must(listen(listener, 4096), "listen");
		watch(epoll_fd, listener, LISTENER);
		watch(epoll_fd, bound_socket(SOCK_DGRAM, atoi(*ports)), DATAGRAMS);
	}
	puts("serving");
	fflush(stdout);
	for (;;) {
		struct epoll_event ready;

		if (epoll_wait(epoll_fd, &ready, 1, -1) != 1)
			continue;

		int fd = (int)(ready.data.u64 / KINDS);

		if (ready.data.u64 % KINDS == LISTENER)
			watch(epoll_fd, must(accept(fd, NULL, NULL), "accept"), STREAM);
		else if (ready.data.u64 % KINDS == DATAGRAMS)
			answer_datagram(fd);
		else if (!answer_stream(fd))
			close(fd);
	}
}

static struct peer peer_of(const char *address, int port)
{
	struct peer p = { .v4 = { .sin_family = AF_INET, .sin_port = htons(port) },
			  .bytes = sizeof(p.v4) };

	if (inet_pton(AF_INET, address, &p.v4.sin_addr) == 1)
		return p;
	p = (struct peer){ .v6 = { .sin6_family = AF_INET6, .sin6_port = htons(port) },
			   .bytes = sizeof(p.v6) };
	if (inet_pton(AF_INET6, address, &p.v6.sin6_addr) != 1)
		errx(2, "%s is no address", address);
	return p;
}

static int connected_socket(const struct peer *p, int type)
{
	int fd = must(socket(p->any.sa_family, type, 0), "socket");

	must(connect(fd, &p->any, p->bytes), "connect");
	return fd;
}

/* `to` is NULL for a connected socket. */
static void exchange(int fd, const struct peer *to, long request_bytes, long answer_bytes)
{
	message.request_bytes = request_bytes;
	message.answer_bytes = answer_bytes;
	must(sendto(fd, message.bytes, request_bytes, 0, to ? &to->any : NULL, to ? to->bytes : 0),
	     "send");
	if (!receive_all(fd, message.bytes, answer_bytes))
		errx(1, "the answer is short");
}

static long now_ns(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec * 1000000000 + t.tv_nsec;
}

static void call(const struct peer *p, long count, long request_bytes, long answer_bytes,
		 long pace_us)
{
	long begin_ns = now_ns();

	for (long i = 0; i < count; i++) {
		long due_ns = begin_ns + i * pace_us * 1000;

		if (pace_us > 0)
			clock_nanosleep(
				CLOCK_MONOTONIC, TIMER_ABSTIME,
				&(struct timespec){ due_ns / 1000000000, due_ns % 1000000000 },
				NULL);

		int fd = connected_socket(p, SOCK_STREAM);

		exchange(fd, NULL, request_bytes, answer_bytes);
		close(fd);
	}
	printf("%ld\n", (now_ns() - begin_ns) / count);
}

static void hold(const struct peer *p, long count, long request_bytes, long answer_bytes)
{
	int first = connected_socket(p, SOCK_STREAM); /* the others get the following descriptors */

	for (long i = 1; i < count; i++)
		connected_socket(p, SOCK_STREAM);
	for (int c = '\n'; c != EOF; c = getchar()) {
		if (c != '\n')
			continue;
		for (int fd = first; fd < first + count; fd++)
			exchange(fd, NULL, request_bytes, answer_bytes);
		puts("exchanged");
		fflush(stdout);
	}
}

static void fail(const struct peer *p, long count, int patience_ms)
{
	for (long i = 0; i < count; i++) {
		struct pollfd one = { must(socket(p->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK, 0),
					   "socket"),
				      POLLOUT, 0 };

		if (connect(one.fd, &p->any, p->bytes) == 0 ||
		    (poll(&one, 1, patience_ms) == 1 && !(one.revents & (POLLERR | POLLHUP))))
			errx(1, "a connect has succeeded");
		close(one.fd);
	}
}

int main(int argc, char **argv)
{
	struct rlimit files;

	must(getrlimit(RLIMIT_NOFILE, &files), "getrlimit");
	files.rlim_cur = files.rlim_max;
	must(setrlimit(RLIMIT_NOFILE, &files), "setrlimit");
	if (argc >= 3 && strcmp(argv[1], "serve") == 0)
		serve(argv + 2);
	if (argc < 6)
		errx(2, "talk.c describes the arguments");

	const char *mode = argv[1];
	struct peer p = peer_of(argv[2], atoi(argv[3]));
	long count = atol(argv[4]), request_bytes = atol(argv[5]),
	     answer_bytes = argc > 6 ? atol(argv[6]) : 0;

	if (strcmp(mode, "call") == 0) {
		call(&p, count, request_bytes, answer_bytes, argc > 7 ? atol(argv[7]) : 0);
	} else if (strcmp(mode, "hold") == 0) {
		hold(&p, count, request_bytes, answer_bytes);
	} else if (strcmp(mode, "fail") == 0) {
		fail(&p, count, (int)request_bytes);
	} else {
		bool is_connected = strcmp(mode, "dial") == 0;
		int fd = is_connected ? connected_socket(&p, SOCK_DGRAM)
				      : must(socket(p.any.sa_family, SOCK_DGRAM, 0), "socket");

		for (long i = 0; i < count; i++)
			exchange(fd, is_connected ? NULL : &p, request_bytes, answer_bytes);
	}
	return 0;
}
