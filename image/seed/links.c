#include "seed/links.h"

#include <ctype.h>
#include <fnmatch.h>

#include "base/mem.h"
#include "seed/form.h"

#define VLAN_ID_MAX 4094
#define MAC_DIGITS  12

bool link_mac_parse(struct link_mac *out, const char *text)
{
	struct link_mac mac = { "00:00:00:00:00:00" };
	size_t digits = 0;

	for (const char *c = text; *c != '\0'; c++) {
		if (digits > 0 && digits % 2 == 0 && strchr(":-.", *c) != NULL)
			continue;
		if (!isxdigit((unsigned char)*c) || digits == MAC_DIGITS)
			return false;
		mac.text[digits + digits / 2] = (char)tolower((unsigned char)*c);
		digits++;
	}
	if (digits != MAC_DIGITS || strchr("13579bdf", mac.text[1]) != NULL ||
	    strcmp(mac.text, "00:00:00:00:00:00") == 0)
		return false;
	*out = mac;
	return true;
}

static bool read_route_option(struct link_route *route, const char *word, const char *value)
{
	if (strcmp(word, "via") == 0 && !route->has_via)
		return route->has_via = strchr(value, '/') == NULL &&
					prefix_parse(&route->via, value);
	if (strcmp(word, "metric") != 0 || !form_spelled(value, "0123456789", 9))
		return false;
	route->metric = (unsigned)strtoul(value, NULL, 10);
	return true;
}

bool link_route_parse(struct link_route *out, const char *text)
{
	struct pk_strs words = pk_strs_split(text, " \t");
	struct link_route route = { 0 };
	bool valid = words.count % 2 == 1;

	for (size_t i = 1; valid && i < words.count; i += 2)
		valid = read_route_option(&route, words.items[i], words.items[i + 1]);
	if (valid && strcmp(words.items[0], "default") == 0 && route.has_via)
		route.to.is_v6 = route.via.is_v6;
	else if (valid)
		valid = prefix_parse(&route.to, words.items[0]);
	pk_strs_release(&words);
	if (!valid || (route.has_via && route.via.is_v6 != route.to.is_v6))
		return false;
	route.to = prefix_network(&route.to);
	*out = route;
	return true;
}

const char *link_text(const json_t *seed, const char *link, const char *field)
{
	char *key = pk_asprintf("net.%s.%s", link, field);
	const char *text = json_string_value(json_object_get(seed, key));

	free(key);
	return text;
}

struct pk_strs link_list(const json_t *seed, const char *link, const char *field)
{
	/* A route has several words. */
	return pk_strs_split(link_text(seed, link, field),
			     strcmp(field, "routes") == 0 ? "," : FORM_SEPARATORS);
}

unsigned link_vlan_id(const char *link)
{
	const char *dot = strrchr(link, '.');

	if (dot == NULL || dot == link || dot[1] == '0' || !form_spelled(dot + 1, "0123456789", 4))
		return 0;
	unsigned id = (unsigned)strtoul(dot + 1, NULL, 10);
	return id <= VLAN_ID_MAX ? id : 0;
}

char *link_parent(const char *vlan)
{
	return pk_strndup(vlan, (size_t)(strrchr(vlan, '.') - vlan));
}

/* Returns owned: LINK of the key net.LINK.FIELD. */
static char *link_of_key(const char *key)
{
	return link_parent(seed_suffix(key, "net."));
}

static struct pk_strs members_of(const json_t *list)
{
	struct pk_strs members = pk_strs_split(json_string_value(list), FORM_SEPARATORS);
	struct link_mac mac;

	for (size_t i = 0; i < members.count; i++) {
		if (!link_mac_parse(&mac, members.items[i]))
			continue;
		free(members.items[i]);
		members.items[i] = pk_strdup(mac.text);
	}
	return members;
}

/* Adds a link and the links that carry it. */
static void add_link(struct pk_strs *links, const char *link)
{
	char *name = pk_strdup(link);

	while (!pk_strs_has(links, name)) {
		pk_strs_add(links, pk_bytes_str(name));
		if (link_vlan_id(name) != 0)
			*strrchr(name, '.') = '\0';
	}
	free(name);
}

struct pk_strs seed_links(const json_t *seed)
{
	struct pk_strs links = PK_STRS_INIT;
	const char *key;
	json_t *value;

	json_object_foreach ((json_t *)seed, key, value) {
		if (fnmatch("net.*.*", key, 0) != 0)
			continue;
		char *link = link_of_key(key);
		struct pk_strs members = members_of(fnmatch("net.*.bond", key, 0) == 0 ? value
										       : NULL);

		add_link(&links, link);
		for (size_t i = 0; i < members.count; i++)
			add_link(&links, members.items[i]);
		pk_strs_release(&members);
		free(link);
	}
	return links;
}

char *link_bond(const json_t *seed, const char *link)
{
	const char *key;
	json_t *value;

	json_object_foreach ((json_t *)seed, key, value) {
		if (fnmatch("net.*.bond", key, 0) != 0)
			continue;
		struct pk_strs members = members_of(value);
		bool listed = pk_strs_has(&members, link);

		pk_strs_release(&members);
		if (listed)
			return link_of_key(key);
	}
	return NULL;
}

bool link_mac(const json_t *seed, const char *link, struct link_mac *out)
{
	const char *text = strchr(link, ':') != NULL ? link : link_text(seed, link, "mac");

	return text != NULL && link_mac_parse(out, text);
}

unsigned link_mtu(const json_t *seed, const char *link)
{
	char *name = pk_strdup(link);
	const char *text;

	while ((text = link_text(seed, name, "mtu")) == NULL && link_vlan_id(name) != 0)
		*strrchr(name, '.') = '\0';
	free(name);
	return text != NULL ? (unsigned)form_number(FORM_MTU, text) : 0;
}

bool link_uses_dhcp(const json_t *seed, const char *link)
{
	const char *chosen = link_text(seed, link, "dhcp");

	return chosen != NULL ? form_number(FORM_FLAG, chosen) == 1
			      : link_text(seed, link, "address") == NULL;
}
