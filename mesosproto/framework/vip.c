#include "framework/vip.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "api/prefix.h"
#include "base/crc.h"
#include "framework/dns_name.h"

/* The number that fills the text behind `sign`; 0 if there is none. */
static unsigned long number_behind(const char *sign)
{
	char *end;

	if (sign == NULL || !isdigit((unsigned char)sign[1]))
		return 0;
	unsigned long number = strtoul(sign + 1, &end, 10);
	return *end == '\0' ? number : 0;
}

int vip_network_parse(struct vip_network *out, const char *cidr, struct pk_err *err)
{
	uint32_t address;
	unsigned bits;

	if (!prefix_parse_v4(cidr, &address, &bits) || bits < 8 || bits > 24)
		return pk_err_set(
			err, PK_EINVAL,
			"'%.60s' is no IPv4 network of /8 to /24, such as " VIP_NETWORK_DEFAULT,
			cidr);
	out->size = 1u << (32 - bits);
	out->first = address & ~(out->size - 1);
	return 0;
}

static struct in_addr hashed_address(const char *text, struct vip_network network)
{
	uint32_t hash = pk_crc32c(0, text, strlen(text));

	return (struct in_addr){ htonl(network.first + 1 + hash % (network.size - 2)) };
}

struct vip vip_of_service(const char *id, struct vip_network network)
{
	struct in_addr ip = hashed_address(id, network);
	struct vip vip = { .port = 0 };

	inet_ntop(AF_INET, &ip, vip.ip, sizeof(vip.ip));
	return vip;
}

bool vip_is_label(const char *key)
{
	return strncasecmp(key, "VIP_", 4) == 0;
}

bool vip_parse(struct vip *out, const char *value, const char *framework,
	       struct vip_network network)
{
	const char *colon = strrchr(value, ':');
	unsigned long port = number_behind(colon);
	char host[128] = { 0 }, *to = host;
	struct in_addr ip;

	if (port == 0 || port > UINT16_MAX || (size_t)(colon - value) >= sizeof(host))
		return false;
	*out = (struct vip){ .port = (uint16_t)port };
	for (const char *at = value; at < colon; at++)
		if (*at != '/')
			*to++ = (char)tolower((unsigned char)*at);
	if (inet_pton(AF_INET, host, &ip) != 1) {
		snprintf(out->name, sizeof(out->name), "%s.%.100s." VIP_DOMAIN, host, framework);
		if (!dns_name_is_valid(out->name))
			return false;
		ip = hashed_address(out->name, network);
	}
	return inet_ntop(AF_INET, &ip, out->ip, sizeof(out->ip)) != NULL;
}
