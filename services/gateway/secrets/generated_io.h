/*
 * secrets/generated_io.h - secrets that the gateway makes for an installed package, with the rights of a request's
 * caller. Their documents name the service in the member "service". Call documents_sync first.
 */
#ifndef PK_SECRETS_GENERATED_IO_H
#define PK_SECRETS_GENERATED_IO_H

#include "secrets/secrets_io.h"

bool secrets_has(const struct secrets *s, const char *name);
/* Returns an owned array with the names of the secrets that were made for the service. */
json_t *secrets_generated_for(struct secrets *s, const char *service);
/* Returns an owned array with the ids of the services for which the secret ID`suffix` was made. */
json_t *secrets_services_with(struct secrets *s, const char *suffix);
/* Appends the secret's value. Returns false unless it was made for the service. */
bool secrets_read_generated(const struct secrets *s, const char *name, const char *service,
			    struct pk_buf *value);

/* These two begin a write, whose result goes to `done`, and record it in the audit trail. If they return PK_EAUTH, the
 * caller may not do it, and no callback follows. The value is text. */
PK_CHECKED int secrets_add_generated(struct secrets *s, const struct request *q, const char *name,
				     struct pk_bytes value, const char *service,
				     documents_done_f *done, void *owner, struct pk_err *err);
PK_CHECKED int secrets_remove_generated(struct secrets *s, const struct request *q,
					const char *name, documents_done_f *done, void *owner,
					struct pk_err *err);

#endif
