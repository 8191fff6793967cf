/*
 * secrets/vault.h - the settings for HashiCorp Vault, its paths, and its answers. A core.
 *
 *     {"format": 1, "address": "https://vault.example.com:8200", "ca": "PEM",
 *      "token": "..." or "approle": {"role_id": "...", "secret_id": "...", "mount": "approle"},
 *      "allow": [{"path": "secret/shop", "group": "/shop"}], "refresh_s": 30,
 *      "namespace": "admin", "proxy": "http://proxy.example.com:3128"}
 *
 * Source: the HTTP API of Vault 2.0, as observed.
 */
#ifndef PK_SECRETS_VAULT_H
#define PK_SECRETS_VAULT_H

#include "secrets/external.h"

#define VAULT_FORMAT 1

/* Checks settings that a user sent, and returns them owned, with the defaults filled in. NULL with
 * PK_EINVAL, or PK_EFOREIGN for a later format. */
json_t *vault_settings_read(const json_t *in, struct pk_err *err);
/* Returns owned: the settings without token and secret id. */
json_t *vault_settings_view(const json_t *settings);

/* Reads "MOUNT/PATH" or "MOUNT/PATH#FIELD". Without a field, the secret's only field is meant, or else the field
 * "value". PK_EINVAL. Release *out after a success. */
PK_CHECKED int vault_reference_parse(struct external_reference *out, const char *text,
				     struct pk_err *err);
/* PK_EAUTH unless the rules give the path to the app or job `user`. */
PK_CHECKED int vault_check_user(const json_t *settings, const char *path, const char *user,
				struct pk_err *err);

/* Turns an answer other than 200 into an error: PK_EAUTH, PK_ENOENT, PK_EAGAIN (sealed, or not active)
 * or PK_EPROTO. */
int vault_refusal(unsigned status, const json_t *body, struct pk_err *err);

/* Adds the cause and the cure to the error of an AppRole login that Vault has answered with `status`. */
void vault_explain_login(unsigned status, struct pk_err *err);

/* Appends the target that tells the mount of a path. */
void vault_mount_target(const char *path, struct pk_buf *out);
/* Appends the target that reads the path, given the answer about its mount, and returns the version of
 * that key-value engine. PK_EINVAL for another kind of engine, or PK_EPROTO. */
PK_CHECKED int vault_read_target(const json_t *mount, const char *path, struct pk_buf *out,
				 struct pk_err *err);
/* Appends the field's value from the answer to a read: a text as it is, and anything else as JSON.
 * PK_ENOENT or PK_ELIMIT. */
PK_CHECKED int vault_read_value(const json_t *answer, int version, const char *field,
				struct pk_buf *out, struct pk_err *err);

struct vault_lease {
	const char *token; /* borrows from the answer; NULL after a lookup */
	int64_t life_ms;   /* 0: the token does not expire */
	bool renewable;
};
/* Reads the answer to a login, a renewal or a token's lookup. PK_EPROTO. */
PK_CHECKED int vault_lease_read(const json_t *answer, struct vault_lease *out, struct pk_err *err);

#endif
