#include "logs/relp.h"

#include <stdio.h>
#include <stdlib.h>

#define NUMBER_MAX 999999999 /* 1 follows it */
#define OFFERS     "relp_version=0\nrelp_software=paddock\ncommands=syslog"

static unsigned number_after(uint64_t count)
{
	return (unsigned)(count % NUMBER_MAX) + 1;
}

void relp_open(struct relp *r, struct pk_buf *out)
{
	pk_buf_printf(out, "%u open %zu " OFFERS "\n", number_after(r->sent++), strlen(OFFERS));
}

void relp_send(struct relp *r, struct pk_bytes messages, struct pk_buf *out)
{
	for (size_t at = 0, len; at < messages.len; at += len) {
		const char *message = (const char *)messages.data + at;
		char *blank;

		len = strtoul(message, &blank, 10);
		len += (size_t)(blank + 1 - message);
		PK_ASSERT(len <= messages.len - at);
		pk_buf_printf(out, "%u syslog ", number_after(r->sent++));
		pk_buf_add(out, message, len);
		pk_buf_add_u8(out, '\n');
	}
}

static int not_relp(struct pk_err *err)
{
	return pk_err_set(
		err, PK_EPROTO,
		"the answer is no receipt of RELP: check the port, and relp+tls:// or relp://");
}

/* Returns the length of the receipt at the start of `text`, which has a NUL at `len`; 0 if it is incomplete. */
static int read_receipt(const struct relp *r, const char *text, size_t len, struct pk_err *err)
{
	char head[sizeof("4294967295 rsp ")], *blank;

	if (memchr(text, '\n', len) == NULL)
		return len < RELP_ANSWER_BYTES_MAX ? 0 : not_relp(err);
	if (pk_bytes_starts(pk_bytes(text, len), pk_bytes_str("0 serverclose")))
		return pk_err_set(err, PK_ECLOSED, "the receiver has ended the session");
	snprintf(head, sizeof(head), "%u rsp ", number_after(r->confirmed));
	if (r->confirmed == r->sent || strncmp(text, head, strlen(head)) != 0)
		return not_relp(err);
	size_t data_len = strtoul(text + strlen(head), &blank, 10);

	if (*blank != ' ' || data_len < strlen("200") || data_len > RELP_ANSWER_BYTES_MAX ||
	    blank - text > RELP_ANSWER_BYTES_MAX)
		return not_relp(err);
	size_t end = (size_t)(blank + 1 - text) + data_len;
	long status = strtol(blank, NULL, 10);

	if (end >= len)
		return 0;
	if (text[end] != '\n')
		return not_relp(err);
	return status == 200
		       ? (int)end + 1
		       : pk_err_set(err, PK_EPROTO, "the receiver answers with status %ld", status);
}

int relp_receive(struct relp *r, struct pk_bytes in, struct pk_err *err)
{
	size_t at = 0;
	int len;

	pk_buf_add_bytes(&r->unread, in);
	const char *text = pk_buf_str(&r->unread);

	while ((len = read_receipt(r, text + at, r->unread.len - at, err)) > 0) {
		at += (size_t)len;
		r->confirmed++;
	}
	if (at > 0)
		memmove(r->unread.data, text + at, r->unread.len -= at);
	return len;
}

void relp_release(struct relp *r)
{
	pk_buf_release(&r->unread);
	*r = (struct relp){ 0 };
}
