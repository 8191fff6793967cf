/* flows/translations.h - the address translations that conntrack has lately reported on this host. */
#ifndef PK_FLOWS_TRANSLATIONS_H
#define PK_FLOWS_TRANSLATIONS_H

#include "flows/sample.h"

#define TRANSLATIONS_MAX 32768

struct translations;

/* Returns owned. `host_netns` is the namespace through which the packets of all others leave. */
struct translations *translations_new(uint32_t host_netns);
void translations_free(struct translations *t);

/* Remembers one, in place of an older one with the same addresses. If the table is full, the oldest
 * gives way; the result is false if that one was never used. */
bool translations_add(struct translations *t, const struct translation *one, int64_t now_ms);

/* Returns a client's connection as it leaves the host. `socket` is the tuple that its socket has. */
struct flow_tuple translations_outbound(struct translations *t, uint32_t netns,
					enum flow_protocol protocol,
					const struct flow_tuple *socket, int64_t now_ms);
/* Returns a server's connection as it entered the host. The source of `socket` is the client. */
struct flow_tuple translations_inbound(struct translations *t, uint32_t netns,
				       enum flow_protocol protocol, const struct flow_tuple *socket,
				       int64_t now_ms);

/* These return the one translation in that namespace that begins, or ends, with the tuple, or NULL.
 * The result is borrowed until the table changes. */
const struct translation *translations_from(const struct translations *t, uint32_t netns,
					    enum flow_protocol protocol,
					    const struct flow_tuple *before);
const struct translation *translations_to(const struct translations *t, uint32_t netns,
					  enum flow_protocol protocol,
					  const struct flow_tuple *after);

/* Forgets old ones. Calls `forwarded` once for each that changes the destination, and that no local
 * socket has used soon after it was added. */
typedef void translation_f(void *owner, const struct translation *one);
void translations_step(struct translations *t, int64_t now_ms, translation_f *forwarded,
		       void *owner);

#endif
