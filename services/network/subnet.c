#include "network/subnet.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/prefix.h"
#include "base/bytes.h"

static uint32_t mask_of(unsigned bits)
{
	return bits == 0 ? 0 : UINT32_MAX << (32 - bits);
}

int subnet_parse(struct subnet *out, const char *text, struct pk_err *err)
{
	struct subnet s;

	if (!prefix_parse_v4(text, &s.first, &s.bits))
		return pk_err_set(err, PK_EINVAL,
				  "'%.100s' is not an IPv4 network such as 10.208.0.0/12", text);
	if ((s.first & ~mask_of(s.bits)) != 0)
		return pk_err_set(
			err, PK_EINVAL,
			"%s does not begin with the first address of its network: write %s/%u",
			text, ipv4_text(s.first & mask_of(s.bits)).text, s.bits);
	*out = s;
	return 0;
}

struct ip_text subnet_text(struct subnet s)
{
	struct ip_text out = ipv4_text(s.first);
	size_t len = strlen(out.text);

	snprintf(out.text + len, sizeof(out.text) - len, "/%u", s.bits);
	return out;
}

uint64_t subnet_size(struct subnet s)
{
	return UINT64_C(1) << (32 - s.bits);
}

bool subnet_equals(struct subnet a, struct subnet b)
{
	return a.first == b.first && a.bits == b.bits;
}

bool subnet_contains(struct subnet outer, struct subnet inner)
{
	return outer.bits <= inner.bits && ((outer.first ^ inner.first) & mask_of(outer.bits)) == 0;
}

bool subnet_overlaps(struct subnet a, struct subnet b)
{
	return subnet_contains(a, b) || subnet_contains(b, a);
}

bool subnet_is_private(struct subnet s)
{
	static const struct subnet ranges[] = {
		{ 0x0a000000, 8 },  /* 10.0.0.0 */
		{ 0x64400000, 10 }, /* 100.64.0.0 */
		{ 0xac100000, 12 }, /* 172.16.0.0 */
		{ 0xc0a80000, 16 }, /* 192.168.0.0 */
		{ 0xc6120000, 15 }, /* 198.18.0.0 */
	};

	for (size_t i = 0; i < PK_COUNT(ranges); i++) {
		if (subnet_contains(ranges[i], s))
			return true;
	}
	return false;
}

struct ip_text ipv4_text(uint32_t address)
{
	uint8_t bytes[4];

	pk_put_be32(bytes, address);
	return ip_text_of(bytes, sizeof(bytes));
}

struct ip_text ip_text_of(const void *bytes, size_t len)
{
	struct ip_text out = { "" };

	if (len == 4 || len == 16)
		inet_ntop(len == 4 ? AF_INET : AF_INET6, bytes, out.text, sizeof(out.text));
	return out;
}

size_t ip_parse(uint8_t bytes[16], const char *text)
{
	if (inet_pton(AF_INET, text, bytes) == 1)
		return 4;
	return inet_pton(AF_INET6, text, bytes) == 1 ? 16 : 0;
}
