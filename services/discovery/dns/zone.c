#include "discovery/dns/zone.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>

#include <uthash.h>

#include "base/mem.h"

struct node {
	UT_hash_handle hh;
	struct zone_set sets[ZONE_TYPES];
	char name[];
};

struct entry {
	struct zone_record record;
	UT_hash_handle hh;
	struct node *node;
	uint32_t index; /* in its node's set */
	uint32_t claims;
	char key[]; /* "name port target" */
};

/* A name with other names below it. */
struct parent {
	UT_hash_handle hh;
	size_t names;
	char name[];
};

struct zone {
	struct parent *parents;
	struct node *nodes;
	struct entry *entries;
	uint32_t changes;
};

char *zone_name(const char *asked)
{
	char *name = pk_alloc(strlen(asked) + 2), *to = name;

	for (const char *at = asked; *at != '\0'; at++) {
		if (at[0] == '.' && at[1] == '*')
			at++;
		else
			*to++ = (char)tolower((unsigned char)*at);
	}
	if (to == name || to[-1] != '.')
		*to = '.';
	return name;
}

bool zone_name_within(const char *name, const char *domain)
{
	size_t len = strlen(name), tail = strlen(domain);

	return len >= tail && strcmp(name + len - tail, domain) == 0 &&
	       (len == tail || name[len - tail - 1] == '.');
}

static void set_add(struct zone_set *set, struct zone_record *r)
{
	if (set->count == set->cap) {
		set->cap = set->cap * 2 + 1;
		set->records = pk_realloc(set->records, set->cap * sizeof(struct zone_record *));
	}
	set->records[set->count++] = r;
}

/* Raises (`adding`) or lowers the count of every name above `name`. */
static void count_at_parents(struct zone *z, const char *name, bool adding)
{
	for (const char *above = name; *(above = strchr(above, '.') + 1) != '\0';) {
		struct parent *p;

		HASH_FIND_STR(z->parents, above, p);
		if (p == NULL) {
			PK_ASSERT(adding);
			p = pk_alloc(sizeof(*p) + strlen(above) + 1);
			memcpy(p->name, above, strlen(above) + 1);
			HASH_ADD_STR(z->parents, name, p);
		}
		p->names = adding ? p->names + 1 : p->names - 1;
		if (p->names == 0) {
			HASH_DEL(z->parents, p);
			free(p);
		}
	}
}

bool zone_has_names_below(const struct zone *z, const char *name)
{
	const struct parent *p;

	HASH_FIND_STR(z->parents, name, p);
	return p != NULL;
}

static struct node *node_enter(struct zone *z, const char *name)
{
	struct node *n;

	HASH_FIND_STR(z->nodes, name, n);
	if (n == NULL) {
		n = pk_alloc(sizeof(*n) + strlen(name) + 1);
		memcpy(n->name, name, strlen(name) + 1);
		HASH_ADD_STR(z->nodes, name, n);
		count_at_parents(z, name, true);
	}
	return n;
}

static void claim(struct zone *z, struct zone_set *claims, struct zone_record r)
{
	char key[2 * DNS_NAME_BYTES_MAX + 16];
	struct entry *e;

	if (!dns_name_is_valid(r.name))
		return;
	size_t len = (size_t)snprintf(key, sizeof(key), "%s %u %s", r.name, r.port, r.target);
	PK_ASSERT(len < sizeof(key));
	HASH_FIND(hh, z->entries, key, len, e);
	if (e == NULL) {
		e = pk_alloc(sizeof(*e) + len + 1);
		memcpy(e->key, key, len);
		HASH_ADD(hh, z->entries, key, len, e);
		e->node = node_enter(z, r.name);
		e->record = (struct zone_record){ e->node->name, e->key + len - strlen(r.target),
						  r.type, r.port };
		e->index = (uint32_t)e->node->sets[r.type].count;
		set_add(&e->node->sets[r.type], &e->record);
		z->changes++;
	}
	e->claims++;
	set_add(claims, &e->record);
}

void zone_add_address(struct zone *z, struct zone_set *claims, const char *name, const char *ip)
{
	int family = strchr(ip, ':') != NULL ? AF_INET6 : AF_INET;
	char canonical[INET6_ADDRSTRLEN];
	struct in6_addr bytes;

	if (inet_pton(family, ip, &bytes) == 1 &&
	    inet_ntop(family, &bytes, canonical, sizeof(canonical)) != NULL)
		claim(z, claims,
		      (struct zone_record){ name, canonical, family == AF_INET ? ZONE_A : ZONE_AAAA,
					    0 });
}

void zone_add_service(struct zone *z, struct zone_set *claims, const char *name, const char *host,
		      uint16_t port)
{
	if (dns_name_is_valid(host))
		claim(z, claims, (struct zone_record){ name, host, ZONE_SRV, port });
}

static void entry_remove(struct zone *z, struct entry *e)
{
	struct node *n = e->node;
	struct zone_set *set = &n->sets[e->record.type];
	struct zone_record *last = set->records[--set->count];

	set->records[e->index] = last;
	PK_CONTAINER(last, struct entry, record)->index = e->index;
	HASH_DEL(z->entries, e);
	free(e);
	z->changes++;
	if (n->sets[ZONE_A].count + n->sets[ZONE_AAAA].count + n->sets[ZONE_SRV].count > 0)
		return;
	HASH_DEL(z->nodes, n);
	count_at_parents(z, n->name, false);
	for (int type = 0; type < ZONE_TYPES; type++)
		free(n->sets[type].records);
	free(n);
}

void zone_release(struct zone *z, struct zone_set *claims)
{
	for (size_t i = 0; i < claims->count; i++) {
		struct entry *e = PK_CONTAINER(claims->records[i], struct entry, record);

		if (--e->claims == 0)
			entry_remove(z, e);
	}
	free(claims->records);
	*claims = (struct zone_set){ 0 };
}

const struct zone_set *zone_find(const struct zone *z, const char *name)
{
	const struct node *n;

	HASH_FIND_STR(z->nodes, name, n);
	return n != NULL ? n->sets : NULL;
}

void zone_each(const struct zone *z, enum zone_type type,
	       void (*visit)(void *arg, const struct zone_set *set), void *arg)
{
	for (const struct node *n = z->nodes; n != NULL; n = n->hh.next)
		if (n->sets[type].count > 0)
			visit(arg, &n->sets[type]);
}

uint32_t zone_changes(const struct zone *z)
{
	return z->changes;
}

size_t zone_count(const struct zone *z)
{
	return HASH_COUNT(z->entries);
}

struct zone *zone_new(void)
{
	return pk_alloc(sizeof(struct zone));
}

void zone_free(struct zone *z)
{
	PK_ASSERT(z == NULL || z->nodes == NULL);
	free(z);
}
