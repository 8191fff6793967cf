#include "container/network/resolver.h"

#include <resolv.h>

#define ID_BYTES          2
#define QUESTION_COUNT_AT 4
#define ANSWER_COUNT_AT   6

static unsigned number_at(const uint8_t *at)
{
	return (unsigned)at[0] << 8 | at[1];
}

bool resolver_read_question(struct pk_bytes message, struct resolver_question *q)
{
	if (message.len <= NS_HFIXEDSZ || number_at(message.data + QUESTION_COUNT_AT) != 1)
		return false;
	int len = dn_expand(message.data, message.data + message.len, message.data + NS_HFIXEDSZ,
			    q->name, sizeof(q->name));

	if (len < 0 || message.len < NS_HFIXEDSZ + (size_t)len + NS_QFIXEDSZ)
		return false;
	q->wants_address = number_at(message.data + NS_HFIXEDSZ + len) == ns_t_a;
	q->head = pk_bytes(message.data, NS_HFIXEDSZ + (size_t)len + NS_QFIXEDSZ);
	return true;
}

/* Returns the first record after its name, or NULL if it is no whole IPv4 address. */
static const uint8_t *first_address(struct pk_bytes answer)
{
	struct resolver_question q;

	if (!resolver_read_question(answer, &q) || number_at(answer.data + ANSWER_COUNT_AT) == 0)
		return NULL;
	const uint8_t *at = answer.data + q.head.len, *end = answer.data + answer.len;
	int len = dn_skipname(at, end);

	return len > 0 && end - at >= len + NS_RRFIXEDSZ + NS_INADDRSZ &&
			       number_at(at + len) == ns_t_a
		       ? at + len
		       : NULL;
}

bool resolver_write_answer(const struct resolver_question *q, struct pk_bytes found,
			   struct pk_buf *out)
{
	/* These are the flags QR, RD and RA, and the counts of the four sections. */
	const uint8_t header[] = { 0x81, 0x80, 0, 1, 0, q->wants_address, 0, 0, 0, 0 };
	static const uint8_t name_of_question[] = { NS_CMPRSFLGS, NS_HFIXEDSZ };
	const uint8_t *address = first_address(found);

	if (address == NULL)
		return false;
	pk_buf_add(out, q->head.data, ID_BYTES);
	pk_buf_add(out, header, sizeof(header));
	pk_buf_add(out, q->head.data + NS_HFIXEDSZ, q->head.len - NS_HFIXEDSZ);
	if (q->wants_address) {
		pk_buf_add(out, name_of_question, sizeof(name_of_question));
		pk_buf_add(out, address, NS_RRFIXEDSZ + NS_INADDRSZ);
	}
	return true;
}
