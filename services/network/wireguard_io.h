/*
 * network/wireguard_io.h - this node's WireGuard key, and the peers of its link. Blocks, and may be used by one thread at a
 * time.
 *
 * The program wg(8) configures the link, so that the kernel's module and wireguard-go serve alike.
 */
#ifndef PK_NETWORK_WIREGUARD_IO_H
#define PK_NETWORK_WIREGUARD_IO_H

#include "network/kernel.h"

struct wireguard;

/* Returns owned. The private key is kept in `dir`, and replaced when it is `key_lifetime_ms` old. */
struct wireguard *wireguard_new(const char *dir, int64_t key_lifetime_ms);
void wireguard_free(struct wireguard *w); /* the link stays; NULL is allowed */

/* Makes sure that wg, the link and a key exist, and copies the public key. An old key is replaced only if `may_replace`,
 * which says that the new one can be published. PK_ENOENT names what the machine lacks. */
PK_CHECKED int wireguard_prepare(struct wireguard *w, bool may_replace, char key[X25519_TEXT_BYTES],
				 struct pk_err *err);
/* Gives the link its key and peers, unless it has them. It does nothing while `self` has another key than the present one. */
PK_CHECKED int wireguard_configure(struct wireguard *w, const struct lease *self,
				   const struct leases *leases, struct pk_err *err);
/* Removes the key and the kernel's link. A link of wireguard-go stays, without peers. */
PK_CHECKED int wireguard_retire(struct wireguard *w, struct pk_err *err);

#endif
