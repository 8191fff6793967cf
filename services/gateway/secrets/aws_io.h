/*
 * secrets/aws_io.h - a gateway's connection to AWS Secrets Manager. Each request is signed by itself, and values are
 * never cached here.
 */
#ifndef PK_SECRETS_AWS_IO_H
#define PK_SECRETS_AWS_IO_H

#include "net/loop.h"
#include "secrets/aws.h"

#define AWS_READS_MAX  4096 /* that wait for AWS */
#define AWS_TIMEOUT_MS 5000

struct aws;

/* `settings` come from aws_settings_read, and a reference is kept. Returns owned, or NULL with PK_EINVAL. */
struct aws *aws_open(struct net_loop *l, json_t *settings, struct pk_err *err);
/* Ends the reads that are under way: their callbacks get PK_EAGAIN before it returns. NULL is allowed. */
void aws_close(struct aws *a);
const json_t *aws_settings(const struct aws *a);

/* Begins to read a secret, and copies the reference. `done` is called once, and never from inside this call.
 * It returns PK_EAGAIN instead if too many reads wait. */
PK_CHECKED int aws_read(struct aws *a, const struct external_reference *reference,
			external_done_f *done, void *owner, struct pk_err *err);
/* Checks that AWS accepts the key now. `done` gets an empty value. */
PK_CHECKED int aws_probe(struct aws *a, external_done_f *done, void *owner, struct pk_err *err);

#endif
