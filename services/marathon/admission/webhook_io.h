/*
 * admission/webhook_io.h - asks the admission policy's outside service, over HTTPS.
 */
#ifndef PK_ADMISSION_WEBHOOK_IO_H
#define PK_ADMISSION_WEBHOOK_IO_H

#include "auth/admission.h"
#include "net/loop.h"

#define WEBHOOK_ANSWER_BYTES_MAX 65536

struct webhook;

/* `why` is borrowed for the call, and is "" if the service allows. The callback may ask again. */
typedef void webhook_f(void *owner, enum admission_verdict verdict, const char *why);

struct webhook *webhook_new(struct net_loop *l); /* returns owned */
void webhook_free(struct webhook *w);            /* no callback follows */
/* Sends the question to `service`, the member `webhook` of a policy. Both are copied. `done` is
 * called once, in a later turn. */
void webhook_ask(struct webhook *w, const json_t *service, const json_t *question, webhook_f *done,
		 void *owner);

#endif
