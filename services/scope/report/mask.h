/*
 * report/mask.h - replaces secrets in environments and arguments before they leave the host. Pure.
 *
 * A value is masked if its name suggests a secret (DB_PASSWORD, --api-key), or as far as it looks like one: the
 * password in a URL, a private key, a token with a well-known prefix, a long random word. A value that was masked
 * by its name is remembered, and is then also masked wherever else it appears.
 */
#ifndef PK_REPORT_MASK_H
#define PK_REPORT_MASK_H

#include "api/value.h"

#define MASK_TEXT              "********"
/* A shorter secret is masked in its own variable only, since it would match in too many other places. */
#define MASK_KNOWN_BYTES_LEAST 4
#define MASK_KNOWN_BYTES_MAX   (1u << 20) /* of all remembered secrets of one container */

struct mask { /* zero at first; set `hides_all` and add the names before learning variables */
	bool hides_all;        /* any variable may hold a secret, and nobody can tell which */
	json_t *names, *known; /* private */
	size_t known_bytes;    /* private */
};

void mask_release(struct mask *m);
/* Declares that a variable holds a secret, whatever its name suggests. */
void mask_add_name(struct mask *m, const char *name);
/* Remembers the value of "NAME=value" if the variable holds a secret. */
void mask_learn_variable(struct mask *m, const char *variable);

bool mask_name_is_secret(struct pk_bytes name);

/* These append the masked form of their input. `m` may be NULL. */
void mask_variable(const struct mask *m, struct pk_bytes name, struct pk_bytes value,
		   struct pk_buf *out);
/* Masks a named value that is not a variable, such as a label. */
void mask_value(const struct mask *m, struct pk_bytes name, struct pk_bytes value,
		struct pk_buf *out);
/* Takes arguments that each end with a NUL, as /proc/PID/cmdline holds them, and keeps that form. */
void mask_arguments(const struct mask *m, struct pk_bytes arguments, struct pk_buf *out);

#endif
