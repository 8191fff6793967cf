#include "flows/bpf_io.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "flows/event.h"

#define PROGRAMS_MAX    8
#define BATCH           256
#define EVENTS_EACH_MAX (HOOK_RING_BYTES / sizeof(struct hook_event))

static_assert(HOOK_NAME_BYTES == FLOW_NAME_BYTES, "names are copied whole");

/* The object file of bpf/hooks.c, which is empty if the build had no clang. */
__asm__(".pushsection .rodata\n"
	".balign 8\n"
	"hooks_object: .incbin \"" FLOWS_BPF_OBJECT "\"\n"
	"hooks_object_end:\n"
	".popsection");
__attribute__((visibility("hidden"))) extern const uint8_t hooks_object[], hooks_object_end[];

struct hooks {
	struct bpf_object *object;
	struct bpf_link *links[PROGRAMS_MAX];
	size_t link_count;
	struct ring_buffer *ring;
	int lost_fd, conversations_fd;
	struct tracker *tracker; /* while events are read */
	size_t events_left;
};

static struct socket_sample sample_of(const struct hook_socket *socket, enum flow_protocol protocol)
{
	struct socket_sample s = { .cookie = socket->cookie,
				   .netns = socket->netns,
				   .tuple.source_port = socket->local_port,
				   .tuple.destination_port = socket->remote_port,
				   .protocol = protocol,
				   .source = SOCKET_FROM_BPF,
				   .sent_limit = UINT64_MAX };

	memcpy(&s.tuple.source, socket->local, sizeof(s.tuple.source));
	memcpy(&s.tuple.destination, socket->remote, sizeof(s.tuple.destination));
	return s;
}

/* Whoever sends first is the client. That is certain only if the probe has seen the socket's whole life. */
static struct socket_sample conversation_of(const struct hook_socket *socket, uint64_t flags)
{
	struct socket_sample s = sample_of(socket, FLOW_UDP);
	bool is_called = (flags & HOOK_FIRST_INBOUND) && !(flags & HOOK_IS_CONNECTED);

	s.state = SOCKET_OPEN;
	s.side = is_called ? SOCKET_SIDE_SERVER : SOCKET_SIDE_CLIENT;
	s.side_is_guess = !(flags & HOOK_FIRST_EVER);
	return s;
}

/* A connect that its process gave up has no error. */
static enum flow_failure failure_of(uint32_t error)
{
	if (error == ECONNREFUSED || error == ECONNRESET)
		return FLOW_REFUSED;
	return error == 0 || error == ETIMEDOUT ? FLOW_TIMEOUT : FLOW_UNREACHABLE;
}

static struct socket_sample tcp_sample_of(const struct hook_event *e)
{
	static const struct {
		uint8_t state, side;
	} meanings[] = {
		[HOOK_ATTEMPT] = { SOCKET_ATTEMPTING, SOCKET_SIDE_CLIENT },
		[HOOK_CONNECT] = { SOCKET_CONNECTING, SOCKET_SIDE_CLIENT },
		[HOOK_CONNECTED] = { SOCKET_OPEN, SOCKET_SIDE_CLIENT },
		[HOOK_ACCEPTED] = { SOCKET_OPEN, SOCKET_SIDE_SERVER },
		[HOOK_FAILED] = { SOCKET_FAILED, SOCKET_SIDE_CLIENT },
		[HOOK_CLOSED] = { SOCKET_CLOSED, SOCKET_SIDE_UNKNOWN },
		[HOOK_RELEASED] = { SOCKET_CLOSED, SOCKET_SIDE_UNKNOWN },
		[HOOK_LISTEN] = { SOCKET_LISTENING, SOCKET_SIDE_SERVER },
	};
	struct socket_sample s = sample_of(&e->socket, FLOW_TCP);

	PK_ASSERT(e->kind < PK_COUNT(meanings));
	s.state = meanings[e->kind].state;
	s.side = meanings[e->kind].side;
	s.failure = failure_of(e->error);
	s.sent = e->sent;
	s.sent_limit = e->sent_limit;
	s.received = e->received;
	s.retransmits = e->retransmits;
	s.rtt_us = e->rtt_us;
	return s;
}

static int on_event(void *owner, void *data, size_t bytes)
{
	struct hooks *h = owner;
	const struct hook_owned_event *e = data;
	struct socket_sample s = e->event.kind == HOOK_CONVERSATION
					 ? conversation_of(&e->event.socket, e->event.flags)
					 : tcp_sample_of(&e->event);
	struct flow_process process = { 0 };

	if (bytes == sizeof(*e) && e->process.pid != 0) {
		process.pid = e->process.pid;
		process.ppid = e->process.ppid;
		memcpy(process.name, e->process.name,
		       strnlen(e->process.name, FLOW_NAME_BYTES - 1));
		memcpy(process.cgroup, e->process.cgroup,
		       strnlen(e->process.cgroup, FLOW_NAME_BYTES - 1));
	}
	tracker_take_event(h->tracker, &s, bytes == sizeof(*e) ? &process : NULL);
	return --h->events_left > 0 ? 0 : -EAGAIN;
}

void hooks_read_events(struct hooks *h, struct tracker *t)
{
	h->tracker = t;
	h->events_left = EVENTS_EACH_MAX;
	pk_ignore(ring_buffer__consume(h->ring), "it fails only when on_event stops it");
}

void hooks_read_conversations(struct hooks *h, struct tracker *t)
{
	struct hook_conversation_key keys[BATCH];
	struct hook_conversation values[BATCH];
	uint64_t position = 0;
	int rc = 0;

	for (bool is_first = true; rc == 0; is_first = false) {
		uint32_t count = BATCH;

		rc = bpf_map_lookup_batch(h->conversations_fd, is_first ? NULL : &position,
					  &position, keys, values, &count, NULL);
		if (rc != 0 && rc != -ENOENT) /* which marks the last batch */
			return;
		for (uint32_t i = 0; i < count; i++) {
			struct socket_sample s = conversation_of(&values[i].socket,
								 values[i].flags);

			s.datagrams = values[i].datagrams;
			s.sent = values[i].sent;
			s.received = values[i].received;
			if (!tracker_take_conversation(t, &s))
				pk_ignore(bpf_map_delete_elem(h->conversations_fd, &keys[i]),
					  "only the probe removes entries, so it is there");
		}
	}
}

uint64_t hooks_lost(const struct hooks *h)
{
	uint32_t first = 0;
	uint64_t count = 0;

	pk_ignore(bpf_map_lookup_elem(h->lost_fd, &first, &count), "an array has all its entries");
	return count;
}

int hooks_fd(const struct hooks *h)
{
	return ring_buffer__epoll_fd(h->ring);
}

/* Returns a descriptor of the root of cgroup v2, or -1. A hybrid machine has it in the second place. */
static int open_root_cgroup(void)
{
	static const char *const places[] = { "/sys/fs/cgroup", "/sys/fs/cgroup/unified" };

	for (size_t i = 0; i < PK_COUNT(places); i++) {
		struct statfs fs;

		if (statfs(places[i], &fs) == 0 && fs.f_type == CGROUP2_SUPER_MAGIC)
			return open(places[i], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	return -1;
}

static PK_PRINTF(2, 0) int on_libbpf_message(enum libbpf_print_level level, const char *fmt,
					     va_list args)
{
	struct pk_buf text = PK_BUF_INIT;

	if (level != LIBBPF_WARN)
		return 0;
	pk_buf_vprintf(&text, fmt, args);
	LOG_DEBUG("flows.libbpf", "message=\"%s\"", pk_buf_str(&text));
	pk_buf_release(&text);
	return 0;
}

/* Returns 0 or a negative errno value. */
static int load(struct hooks *h, size_t object_bytes, uint32_t pid_namespace, int cgroup_fd)
{
	struct bpf_program *program;

	libbpf_set_print(on_libbpf_message);
	h->object = bpf_object__open_mem(
		hooks_object, object_bytes,
		&(struct bpf_object_open_opts){ .sz = sizeof(struct bpf_object_open_opts),
						.object_name = "paddock" });
	if (!h->object)
		return -errno;

	int rc = bpf_map__set_initial_value(bpf_object__find_map_by_name(h->object, ".rodata"),
					    &pid_namespace, sizeof(pid_namespace));

	if (rc == 0)
		rc = bpf_object__load(h->object);
	if (rc != 0)
		return rc;
	h->lost_fd = bpf_object__find_map_fd_by_name(h->object, "lost");
	h->conversations_fd = bpf_object__find_map_fd_by_name(h->object, "conversations");
	h->ring = ring_buffer__new(bpf_object__find_map_fd_by_name(h->object, "events"), on_event,
				   h, NULL);
	if (!h->ring)
		return -errno;
	/* on_tcp comes first in the object, so no attempt is seen whose connect could be missed. */
	for (program = bpf_object__next_program(h->object, NULL); program;
	     program = bpf_object__next_program(h->object, program)) {
		PK_ASSERT(h->link_count < PROGRAMS_MAX);
		if (!(h->links[h->link_count] = bpf_program__attach_cgroup(program, cgroup_fd)))
			return -errno;
		h->link_count++;
	}
	return 0;
}

struct hooks *hooks_open(uint32_t pid_namespace, enum bpf_obstacle *why_not, struct pk_err *err)
{
	size_t object_bytes = (uintptr_t)hooks_object_end - (uintptr_t)hooks_object;
	int cgroup_fd = object_bytes > 0 ? open_root_cgroup() : -1;

	if (cgroup_fd < 0) {
		*why_not = object_bytes > 0 ? BPF_LACKS_CGROUP : BPF_NOT_BUILT;
		return NULL;
	}

	struct hooks *h = pk_alloc(sizeof(*h));
	int rc = load(h, object_bytes, pid_namespace, cgroup_fd);

	close(cgroup_fd);
	pk_mem_give_back(); /* libbpf has read the kernel's BTF, which takes several MiB */
	if (rc == 0)
		return h;
	*why_not = rc == -EPERM ? BPF_NOT_PERMITTED : BPF_REFUSED;
	pk_err_set(err, PK_EIO, "%s", strerror(-rc));
	hooks_close(h);
	return NULL;
}

void hooks_close(struct hooks *h)
{
	if (!h)
		return;
	while (h->link_count > 0)
		bpf_link__destroy(h->links[--h->link_count]);
	ring_buffer__free(h->ring);
	bpf_object__close(h->object);
	free(h);
}
