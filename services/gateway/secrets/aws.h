/*
 * secrets/aws.h - the settings for AWS Secrets Manager, its requests and its answers. A core.
 *
 *     {"format": 1, "region": "eu-central-1", "access_key_id": "AKIA...", "secret_access_key": "...",
 *      "allow": [{"path": "paddock/shop", "group": "/shop"}], "refresh_s": 30,
 *      "address": "https://vpce-....amazonaws.com", "proxy": "http://proxy.example.com:3128"}
 *
 * Source: AWS's API reference for GetSecretValue, and its description of Signature Version 4.
 */
#ifndef PK_SECRETS_AWS_H
#define PK_SECRETS_AWS_H

#include "secrets/external.h"

#define AWS_FORMAT     1
#define AWS_SERVICE    "secretsmanager"
#define AWS_MEDIA      "application/x-amz-json-1.1"
#define AWS_TARGET     "secretsmanager.GetSecretValue"
#define AWS_DATE_BYTES sizeof("20260131T080000Z")

/* Checks settings that a user sent, and returns them owned, with the defaults filled in. NULL with PK_EINVAL, or
 * PK_EFOREIGN for a later format. */
json_t *aws_settings_read(const json_t *in, struct pk_err *err);
json_t *aws_settings_view(
	const json_t *settings);           /* returns owned: the settings without the secret key */
char *aws_address(const json_t *settings); /* returns owned: the given one, or the region's */

/* Reads "NAME" or "NAME#FIELD". PK_EINVAL. Release *out after a success. */
PK_CHECKED int aws_reference_parse(struct external_reference *out, const char *text,
				   struct pk_err *err);
/* PK_EAUTH unless the rules give the secret to the app or job `user`. */
PK_CHECKED int aws_check_user(const json_t *settings, const char *path, const char *user,
			      struct pk_err *err);

struct aws_request { /* a POST to "/"; its texts are the values of header fields, but for the body */
	struct pk_buf body, host, authorization;
	char date[AWS_DATE_BYTES];
};
/* aws_request_io.c. Fills the zeroed *out with the signed request for a secret. `now_ms` counts from 1970. */
void aws_request_make(struct aws_request *out, const json_t *settings, const char *name,
		      int64_t now_ms);
void aws_request_release(struct aws_request *q);

/* Turns an answer other than 200 into an error: PK_ENOENT, PK_EAUTH, PK_EAGAIN or PK_EPROTO. `body` may be NULL. */
int aws_refusal(unsigned status, const json_t *body, struct pk_err *err);
/* Returns whether such an answer proves that AWS has accepted the key. */
bool aws_accepts_key(const json_t *body);
/* Appends the secret's text or bytes, or with `field` that member of its JSON object. PK_ENOENT, PK_EPROTO or PK_ELIMIT. */
PK_CHECKED int aws_read_value(const json_t *answer, const char *field, struct pk_buf *out,
			      struct pk_err *err);

#endif
