#include "vips/directory.h"

#include <ctype.h>
#include <stdio.h>

#include "base/mem.h"

static uint16_t port_at(const json_t *v, const char *member)
{
	int64_t port = value_int(v, member);

	return port > 0 && port <= UINT16_MAX ? (uint16_t)port : 0;
}

static void add_claim(struct directory *d, const json_t *v, uint8_t protocol,
		      struct vip_claims *claims)
{
	struct vip_claim *c = &claims->all[claims->count++];
	const char *label = value_str(v, "label");
	struct vip vip;

	if (protocol == PROTOCOL_ALL)
		vip = vip_of_service(label, d->vip_network);
	else if (!vip_parse(&vip, label, d->framework, d->vip_network))
		vip = (struct vip){ .port = 0 };
	*c = (struct vip_claim){
		.vip = { address_parse(vip.ip), vip.port, protocol },
		.label = pk_strdup(label),
		.name = pk_strndup(vip.name, vip.name[0] != '\0' ? strlen(vip.name) - 1 : 0),
		.since = value_int(v, "since"),
		.container_port = port_at(v, "containerPort"),
		.host_port = port_at(v, "hostPort"),
		.node_port = protocol == IPPROTO_UDP ? port_at(v, "nodePort") : 0,
	};
}

static struct vip_claims claims_read(struct directory *d, const json_t *record)
{
	const json_t *vips = value_at(record, "vips");
	struct vip_claims claims = { 0 };
	json_t *v;
	size_t k;

	if (json_array_size(vips) == 0)
		return claims;
	claims.all = pk_alloc(2 * json_array_size(vips) * sizeof(*claims.all));
	json_array_foreach (vips, k, v) {
		if (value_is(v, "protocol", "all"))
			add_claim(d, v, PROTOCOL_ALL, &claims);
		if (strstr(value_str(v, "protocol"), "tcp") != NULL)
			add_claim(d, v, IPPROTO_TCP, &claims);
		if (strstr(value_str(v, "protocol"), "udp") != NULL)
			add_claim(d, v, IPPROTO_UDP, &claims);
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
	json_decref(s->names);
	free(s->owner);
	free(s->id);
	free(s);
}

static void instance_free(struct directory_instance *i)
{
	claims_free(&i->claims);
	free(i->service);
	free(i->host);
	free(i->name);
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
static void put_service(struct directory *d, const json_t *v, const struct directory *before)
{
	const char *id = value_str(v, "id");
	const struct directory_service *known = directory_service(before, id);
	struct directory_service *s = pk_alloc(sizeof(*s));

	s->id = pk_strdup(id);
	s->owner = pk_strdup(value_text_or(v, "owner", id));
	s->claims = claims_read(d, v);
	s->names = json_incref(value_at(v, "names"));
	s->policy = json_incref(value_at(v, "policy"));
	s->is_other = value_flag(v, "other");
	s->number = known != NULL ? known->number : ++d->numbers;
	remove_service(d, id);
	HASH_ADD_KEYPTR(hh, d->services, s->id, strlen(s->id), s);
}

static void put_instance(struct directory *d, const json_t *v, const struct directory *before)
{
	const char *id = value_str(v, "id");
	const struct directory_instance *known = directory_instance(before, id);
	struct directory_instance *i = pk_alloc(sizeof(*i));

	i->id = pk_strdup(id);
	i->name = pk_strdup(value_str(v, "name"));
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
	i->is_other = value_flag(v, "other");
	i->claims = claims_read(d, v);
	remove_instance(d, id);
	HASH_ADD_KEYPTR(hh, d->instances, i->id, strlen(i->id), i);
}

static void apply_lists(struct directory *d, const json_t *update, const struct directory *before)
{
	const json_t *deleted = value_at(update, "deletedServices");
	const json_t *gone = value_at(update, "goneInstances");
	const json_t *services = value_at(update, "services");
	const json_t *instances = value_at(update, "instances");
	json_t *v;
	size_t k;

	snprintf(d->framework, sizeof(d->framework), "%s", value_str(update, "framework"));
	for (char *c = d->framework; *c != '\0'; c++)
		*c = *c == '_' ? '-' : (char)tolower((unsigned char)*c);
	json_array_foreach (deleted, k, v)
		if (json_is_string(v))
			remove_service(d, json_string_value(v));
	json_array_foreach (gone, k, v)
		if (json_is_string(v))
			remove_instance(d, json_string_value(v));
	json_array_foreach (services, k, v)
		put_service(d, v, before);
	json_array_foreach (instances, k, v)
		put_instance(d, v, before);
	d->sequence = value_int(update, "sequence");
}

static void move_other_services(struct directory *from, struct directory *to)
{
	struct directory_service *s, *next;

	HASH_ITER (hh, from->services, s, next) {
		if (!s->is_other)
			continue;
		HASH_DEL(from->services, s);
		HASH_ADD_KEYPTR(hh, to->services, s->id, strlen(s->id), s);
	}
}

/* Moves the records of jobs and of other frameworks into an empty directory. */
static void move_others(struct directory *from, struct directory *to)
{
	struct directory_instance *i, *next;

	move_other_services(from, to);
	HASH_ITER (hh, from->instances, i, next) {
		if (!i->is_other)
			continue;
		HASH_DEL(from->instances, i);
		HASH_ADD_KEYPTR(hh, to->instances, i->id, strlen(i->id), i);
	}
}

bool directory_apply(struct directory *d, const json_t *update, bool whole)
{
	if (value_int(update, "sequence") <= 0)
		return false;
	if (whole) {
		struct directory before = *d;

		d->services = NULL;
		d->instances = NULL;
		if (value_flag(update, "lacksOthers"))
			move_others(&before, d);
		apply_lists(d, update, &before);
		directory_release(&before);
	} else if (value_int(update, "sequence") > d->sequence) {
		struct directory replaced = { 0 };

		if (value_flag(update, "listsOthers"))
			move_others(d, &replaced);
		directory_release(&replaced);
		apply_lists(d, update, d);
	}
	return true;
}

static void claims_write(const struct vip_claims *claims, struct pk_json *j)
{
	pk_json_array(j, "vips");
	for (size_t k = 0; k < claims->count; k++) {
		const struct vip_claim *c = &claims->all[k];

		pk_json_object(j, NULL);
		pk_json_str(j, "label", c->label);
		pk_json_str(j, "protocol", endpoint_protocol(c->vip));
		pk_json_int(j, "since", c->since);
		pk_json_int(j, "containerPort", c->container_port);
		pk_json_int(j, "hostPort", c->host_port);
		if (c->node_port != 0)
			pk_json_int(j, "nodePort", c->node_port);
		pk_json_end(j);
	}
	pk_json_end(j);
}

static void instance_write(const struct directory_instance *i, struct pk_json *j)
{
	static const char *const modes[] = { [NETWORK_MODE_HOST] = "host",
					     [NETWORK_MODE_BRIDGE] = "container/bridge",
					     [NETWORK_MODE_CONTAINER] = "container" };

	pk_json_object(j, NULL);
	pk_json_str(j, "id", i->id);
	if (i->name[0] != '\0')
		pk_json_str(j, "name", i->name);
	pk_json_str(j, "service", i->service);
	pk_json_str(j, "state", i->serving ? "serving" : i->leaving ? "leaving" : "unfit");
	pk_json_str(j, "mode", modes[i->mode]);
	pk_json_str(j, "host", i->host);
	pk_json_str(j, "hostAddress", address_text(i->host_address).text);
	pk_json_str(j, "address", address_text(i->address).text);
	if (i->is_other)
		pk_json_bool(j, "other", true);
	claims_write(&i->claims, j);
	pk_json_end(j);
}

void directory_write(const struct directory *d, struct pk_json *j, const char *name)
{
	pk_json_object(j, name);
	pk_json_int(j, "sequence", d->sequence);
	pk_json_str(j, "framework", d->framework);
	pk_json_array(j, "services");
	for (const struct directory_service *s = d->services; s != NULL; s = s->hh.next) {
		pk_json_object(j, NULL);
		pk_json_str(j, "id", s->id);
		pk_json_str(j, "owner", s->owner);
		if (s->names != NULL)
			value_write(j, "names", s->names);
		if (s->policy != NULL)
			value_write(j, "policy", s->policy);
		if (s->is_other)
			pk_json_bool(j, "other", true);
		claims_write(&s->claims, j);
		pk_json_end(j);
	}
	pk_json_end(j);
	pk_json_array(j, "instances");
	for (const struct directory_instance *i = d->instances; i != NULL; i = i->hh.next)
		instance_write(i, j);
	pk_json_end(j);
	pk_json_end(j);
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
