/*
 * secrets/vault_io.h - a gateway's connection to HashiCorp Vault: its token, and reads with that token.
 *
 * The token is renewed when half of its life is over. With an AppRole, the gateway logs in again when the
 * token cannot be renewed any further, or is refused. Values are never cached here.
 *
 * Vault locks a role after five failed logins, and forgets the failures after 15 minutes without one. So when it
 * refuses the secret id, all gateways make no login for VAULT_PAUSE_MS.
 */
#ifndef PK_SECRETS_VAULT_IO_H
#define PK_SECRETS_VAULT_IO_H

#include "net/loop.h"
#include "secrets/vault.h"

#define VAULT_READS_MAX  4096 /* that wait for Vault */
#define VAULT_TIMEOUT_MS 5000 /* of each request to Vault */
#define VAULT_PAUSE_MS   (INT64_C(16) * 60 * 1000)

struct vault;

/* Begins to log in. `settings` come from vault_settings_read, and a reference is kept. Returns owned, or
 * NULL with PK_EINVAL if the certificate authority is unusable. */
struct vault *vault_open(struct net_loop *l, json_t *settings, struct pk_err *err);
/* Calls `refused` whenever Vault refuses the secret id, so that the owner can tell the other gateways. */
void vault_on_refusal(struct vault *v, net_call_f *refused, void *owner);
/* Makes no login for `pause_ms`. A token that the gateway has stays in use. */
void vault_pause_logins(struct vault *v, int64_t pause_ms);
/* Ends the reads that are under way: their callbacks get PK_EAGAIN before it returns. NULL is allowed. */
void vault_close(struct vault *v);
const json_t *vault_settings(const struct vault *v);

/* Reads a secret. Copies the reference. `done` is called once, and never from inside this call. */
void vault_read(struct vault *v, const struct external_reference *reference, external_done_f *done,
		void *owner);
/* Checks that Vault accepts the token now. `done` is called as by vault_read, with an empty value. */
void vault_probe(struct vault *v, external_done_f *done, void *owner);

#endif
