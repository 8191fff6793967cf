/*
 * logs/relp.h - the client's side of RELP, rsyslog's protocol in which the receiver confirms each message. Pure.
 *
 *     NUMBER COMMAND LENGTH [DATA] LF        1 open 30 ...      2 syslog 87 <14>1 ...      2 rsp 6 200 OK
 *
 * librelp is not used, because its client blocks and has a TLS layer of its own.
 */
#ifndef PK_LOGS_RELP_H
#define PK_LOGS_RELP_H

#include "base/bytes.h"
#include "base/err.h"

#define RELP_ANSWER_BYTES_MAX 4096

struct relp {                     /* one connection; zero at first */
	uint64_t sent, confirmed; /* commands */
	struct pk_buf unread;     /* the beginning of an answer */
};

/* Appends the first command. No other may follow until it is confirmed. */
void relp_open(struct relp *r, struct pk_buf *out);
/* Appends a command for each syslog message. Each has its length in front, as format_record writes it. */
void relp_send(struct relp *r, struct pk_bytes messages, struct pk_buf *out);
/* Counts the receipts in the receiver's bytes. After a failure, the connection must be closed. */
PK_CHECKED int relp_receive(struct relp *r, struct pk_bytes in, struct pk_err *err);
void relp_release(struct relp *r); /* makes it zero again */

#endif
