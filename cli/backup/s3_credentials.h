/*
 * cli/backup/s3_credentials.h - the keys for S3, from a file of variables or one like ~/.aws/credentials. Pure.
 */
#ifndef PK_CLI_S3_CREDENTIALS_H
#define PK_CLI_S3_CREDENTIALS_H

#include "api/value.h"

#define S3_CREDENTIALS_BYTES_MAX 65536

/* The variables that restic gets. The list ends with NULL. */
extern const char *const s3_variables[];

/* Reads lines NAME=VALUE, and returns an owned object with members of s3_variables. Returns NULL with PK_EINVAL,
 * whose text quotes no value. */
json_t *s3_credentials_parse(struct pk_bytes text, struct pk_err *err);

#endif
