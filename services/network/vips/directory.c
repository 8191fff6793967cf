#include "vips/directory.h"

#include <ctype.h>
#include <stdio.h>

#include "base/mem.h"

#define FRAMEWORK_BYTES 101

struct reading {
	struct directory *d;
	char framework[FRAMEWORK_BYTES]; /* as it stands in DNS names */
};

static uint16_t port_at(const json_t *v, const char *member)
{
	int64_t port = value_int(v, member);

	return port > 0 && port <= UINT16_MAX ? (uint16_t)port : 0;
}

static void add_claim(const struct reading *r, const json_t *v, uint8_t protocol,
		      struct vip_claims *claims)
{
	struct vip_claim *c = &claims->all[claims->count++];
	const char *label = value_str(v, "label");
	struct vip vip;

	if (!vip_parse(&vip, label, r->framework, r->d->vip_network))
		vip = (struct vip){ .port = 0 };
	*c = (struct vip_claim){
		.vip = { address_parse(vip.ip), vip.port, protocol },
		.label = pk_strdup(label),
		.name = pk_strndup(vip.name, vip.name[0] != '\0' ? strlen(vip.name) - 1 : 0),
		.since = value_int(v, "since"),
		.container_port = port_at(v, "containerPort"),
		.host_port = port_at(v, "hostPort"),
	};
}

static struct vip_claims claims_read(const struct reading *r, const json_t *record)
{
	const json_t *vips = value_at(record, "vips");
	struct vip_claims claims = { 0 };
	json_t *v;
	size_t k;

	if (json_array_size(vips) == 0)
		return claims;
	claims.all = pk_alloc(2 * json_array_size(vips) * sizeof(*claims.all));
	json_array_foreach (vips, k, v) {
		if (strstr(value_str(v, "protocol"), "tcp") != NULL)
			add_claim(r, v, IPPROTO_TCP, &claims);
		if (strstr(value_str(v, "protocol"), "udp") != NULL)
			add_claim(r, v, IPPROTO_UDP, &claims);
	}
	return claims;
}

static void claims_free(struct vip_claims *claims)
{
	for (size_t k = 0; k < claims->count; k++) {
		free(claims->all[k].label);
		free(claims->all[k].name);
	}
	free(claims->all);
}

const struct directory_service *directory_service(const struct directory *d, const char *id)
{
	struct directory_service *s;

	HASH_FIND_STR(d->services, id, s);
	return s;
}

const struct directory_instance *directory_instance(const struct directory *d, const char *id)
{
	struct directory_instance *i;

	HASH_FIND_STR(d->instances, id, i);
	return i;
}

static void service_free(struct directory_service *s)
{
	claims_free(&s->claims);
	json_decref(s->policy);
	free(s->owner);
	free(s->id);
	free(s);
}

static void instance_free(struct directory_instance *i)
{
	claims_free(&i->claims);
	free(i->service);
	free(i->host);
	free(i->id);
	free(i);
}

static void remove_service(struct directory *d, const char *id)
{
	struct directory_service *s;

	HASH_FIND_STR(d->services, id, s);
	if (s == NULL)
		return;
	HASH_DEL(d->services, s);
	service_free(s);
}

static void remove_instance(struct directory *d, const char *id)
{
	struct directory_instance *i;

	HASH_FIND_STR(d->instances, id, i);
	if (i == NULL)
		return;
	HASH_DEL(d->instances, i);
	instance_free(i);
}

/* `before` is the directory as it was before the update. It may be the one that is being changed. */
static void put_service(const struct reading *r, const json_t *v, const struct directory *before)
{
	const char *id = value_str(v, "id");
	const struct directory_service *known = directory_service(before, id);
	struct directory_service *s = pk_alloc(sizeof(*s));

	s->id = pk_strdup(id);
	s->owner = pk_strdup(value_text_or(v, "owner", id));
	s->claims = claims_read(r, v);
	s->policy = json_incref(value_at(v, "policy"));
	s->number = known != NULL ? known->number : ++r->d->numbers;
	remove_service(r->d, id);
	HASH_ADD_KEYPTR(hh, r->d->services, s->id, strlen(s->id), s);
}

static void put_instance(const struct reading *r, const json_t *v, const struct directory *before)
{
	const char *id = value_str(v, "id");
	const struct directory_instance *known = directory_instance(before, id);
	struct directory_instance *i = pk_alloc(sizeof(*i));

	i->id = pk_strdup(id);
	i->service = pk_strdup(value_str(v, "service"));
	i->host = pk_strdup(value_str(v, "host"));
	i->mode = value_is(v, "mode", "host")        ? NETWORK_MODE_HOST
		  : value_is(v, "mode", "container") ? NETWORK_MODE_CONTAINER
						     : NETWORK_MODE_BRIDGE;
	i->address = address_parse(value_text(v, "address"));
	/* An instance that an older scheduler launched has no hostAddress. */
	i->host_address = address_parse(value_text_or(v, "hostAddress", i->host));
	if (i->host_address == 0 && i->mode == NETWORK_MODE_HOST)
		i->host_address = i->address;
	/* A task on Docker's bridge has the agent's address until its container has started. */
	if (i->mode == NETWORK_MODE_BRIDGE && i->address == i->host_address)
		i->address = 0;
	/* An instance stays as it was while a new leader has not yet checked it. */
	i->serving = value_is(v, "state", "serving") ||
		     (value_is(v, "state", "unchecked") && (known == NULL || known->serving));
	i->leaving = value_is(v, "state", "leaving");
	i->claims = claims_read(r, v);
	remove_instance(r->d, id);
	HASH_ADD_KEYPTR(hh, r->d->instances, i->id, strlen(i->id), i);
}

static void apply_lists(struct directory *d, const json_t *update, const struct directory *before)
{
	const json_t *deleted = value_at(update, "deletedServices");
	const json_t *gone = value_at(update, "goneInstances");
	const json_t *services = value_at(update, "services");
	const json_t *instances = value_at(update, "instances");
	struct reading r = { .d = d };
	json_t *v;
	size_t k;

	snprintf(r.framework, sizeof(r.framework), "%s", value_str(update, "framework"));
	for (char *c = r.framework; *c != '\0'; c++)
		*c = *c == '_' ? '-' : (char)tolower((unsigned char)*c);
	json_array_foreach (deleted, k, v)
		if (json_is_string(v))
			remove_service(d, json_string_value(v));
	json_array_foreach (gone, k, v)
		if (json_is_string(v))
			remove_instance(d, json_string_value(v));
	json_array_foreach (services, k, v)
		put_service(&r, v, before);
	json_array_foreach (instances, k, v)
		put_instance(&r, v, before);
	d->sequence = value_int(update, "sequence");
}

bool directory_apply(struct directory *d, const json_t *update, bool whole)
{
	if (value_int(update, "sequence") <= 0)
		return false;
	if (whole) {
		struct directory before = *d;

		d->services = NULL;
		d->instances = NULL;
		apply_lists(d, update, &before);
		directory_release(&before);
	} else if (value_int(update, "sequence") > d->sequence) {
		apply_lists(d, update, d);
	}
	return true;
}

void directory_release(struct directory *d)
{
	struct directory_service *s = d->services, *next_service;
	struct directory_instance *i = d->instances, *next_instance;

	HASH_CLEAR(hh, d->services);
	HASH_CLEAR(hh, d->instances);
	for (; s != NULL; s = next_service) {
		next_service = s->hh.next;
		service_free(s);
	}
	for (; i != NULL; i = next_instance) {
		next_instance = i->hh.next;
		instance_free(i);
	}
}

bool directory_id_is_within(const char *id, const char *group)
{
	size_t len = strcmp(group, "/") == 0 ? 0 : strlen(group);

	return strncmp(id, group, len) == 0 && (id[len] == '\0' || id[len] == '/');
}

bool directory_allows(const struct directory_service *to, const char *from)
{
	const json_t *sources = value_at(to->policy, "from");
	json_t *source;
	size_t k;

	json_array_foreach (sources, k, source)
		if (json_is_string(source) &&
		    directory_id_is_within(from, json_string_value(source)))
			return true;
	return to->policy == NULL || strcmp(to->id, from) == 0;
}
