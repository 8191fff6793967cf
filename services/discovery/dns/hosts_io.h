/*
 * discovery/dns/hosts_io.h - addresses of host names, answered at once from a cache that is filled in the
 * background. A failed look-up keeps the last addresses.
 */
#ifndef PK_DISCOVERY_HOSTS_IO_H
#define PK_DISCOVERY_HOSTS_IO_H

#include "base/opt.h"
#include "net/loop.h"

struct hosts;

/* Returns an owned cache. `changed` is called when look-ups have ended, and at each refresh. The
 * owner then asks for every name that it needs: the others are forgotten. */
struct hosts *hosts_new(struct net_loop *l, int64_t refresh_ms, net_call_f *changed, void *owner);
void hosts_free(struct hosts *h); /* NULL is allowed */

/* Returns the host's addresses as text, IPv4 first, borrowed for this turn of the loop. The list is
 * empty while a new name is looked up. */
const struct pk_strs *hosts_resolve(void *hosts, const char *host);
bool hosts_settled(const struct hosts *h); /* no name waits for its first answer */

#endif
