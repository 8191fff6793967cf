#include "network/lease.h"

#include <stdio.h>

#include "base/base64.h"
#include "base/mem.h"

/* ---- the stored form ------------------------------------------------------------------------- */

char *lease_path(const struct lease *l)
{
	return pk_asprintf(LEASES_PATH "/%s", ipv4_text(l->subnet.first).text);
}

static int read_subnets(struct lease *l, const char *path, const json_t *v, struct pk_err *err)
{
	if (subnet_parse(&l->subnet, value_str(v, "subnet"), err) != 0 ||
	    subnet_parse(&l->range, value_str(v, "range"), err) != 0)
		return PK_EINVAL;
	char *own_path = lease_path(l);
	bool is_in_place = strcmp(own_path, path) == 0;

	free(own_path);
	if (!is_in_place || !subnet_contains(l->range, l->subnet) ||
	    l->subnet.bits < LEASE_BITS_MIN || l->subnet.bits > LEASE_BITS_MAX)
		return pk_err_set(err, PK_EINVAL,
				  "the subnet %s does not fit its path or its range",
				  subnet_text(l->subnet).text);
	return 0;
}

static int read_encryption(struct lease *l, const json_t *v, struct pk_err *err)
{
	const char *key = value_str(v, "key");
	int64_t port = value_int(v, "key_port");
	struct pk_buf raw = PK_BUF_INIT;

	if (json_is_boolean(value_at(v, "encryption")))
		l->encryption = value_flag(v, "encryption") ? ENCRYPTION_ON : ENCRYPTION_OFF;
	if (key[0] == '\0')
		return 0;
	/* wg(8) refuses its whole configuration for a key whose two spare bits are set. */
	bool is_key = pk_base64_decode(pk_bytes_str(key), &raw, err) == 0 &&
		      raw.len == X25519_KEY_BYTES && strlen(key) == sizeof(l->key) - 1 &&
		      strchr("AEIMQUYcgkosw048", key[sizeof(l->key) - 3]) != NULL;

	pk_buf_release(&raw);
	if (!is_key || port < 1 || port > UINT16_MAX)
		return pk_err_set(err, PK_EINVAL, "its key or key_port is wrong");
	memcpy(l->key, key, sizeof(l->key));
	l->key_port = (uint16_t)port;
	return 0;
}

static int lease_read(struct lease *out, const char *path, const json_t *v, struct pk_err *err)
{
	const char *node = value_str(v, "node"), *node_id = value_str(v, "node_id");
	int64_t port = value_int(v, "port"), mtu = value_int(v, "mtu");
	struct lease l = { .port = (uint16_t)port, .mtu = (unsigned)mtu };
	uint8_t address[16];

	if (read_subnets(&l, path, v, err) != 0 || read_encryption(&l, v, err) != 0)
		return PK_EINVAL;
	l.address = ip_text_of(address, ip_parse(address, value_str(v, "address")));
	if (l.address.text[0] == '\0' || port < 1 || port > UINT16_MAX || mtu < LEASE_MTU_MIN ||
	    mtu > LEASE_MTU_MAX)
		return pk_err_set(err, PK_EINVAL, "its address, port or mtu is missing or wrong");
	if (strlen(node) >= sizeof(l.node) || strlen(node_id) >= sizeof(l.node_id))
		return pk_err_set(err, PK_EINVAL, "its node or node_id is too long");
	memcpy(l.node, node, strlen(node));
	memcpy(l.node_id, node_id, strlen(node_id));
	*out = l;
	return 0;
}

int lease_parse(struct lease *out, const char *path, struct pk_bytes data, struct pk_err *err)
{
	json_auto_t *v = value_parse(data, err);

	return v != NULL ? lease_read(out, path, v, err) : PK_EINVAL;
}

void lease_write(const struct lease *l, struct pk_json *j)
{
	pk_json_str(j, "subnet", subnet_text(l->subnet).text);
	pk_json_str(j, "range", subnet_text(l->range).text);
	pk_json_int(j, "port", l->port);
	pk_json_str(j, "node", l->node);
	pk_json_str(j, "node_id", l->node_id);
	pk_json_str(j, "address", l->address.text);
	pk_json_int(j, "mtu", l->mtu);
	if (l->encryption != ENCRYPTION_AS_OTHERS)
		pk_json_bool(j, "encryption", l->encryption == ENCRYPTION_ON);
	if (lease_has_key(l)) {
		pk_json_str(j, "key", l->key);
		pk_json_int(j, "key_port", l->key_port);
	}
}

void leases_save(const struct leases *leases, struct pk_json *j, const char *name)
{
	pk_json_object(j, name);
	for (size_t i = 0; i < leases->count; i++) {
		char *path = lease_path(&leases->all[i]);

		pk_json_object(j, path);
		lease_write(&leases->all[i], j);
		pk_json_end(j);
		free(path);
	}
	pk_json_end(j);
}

struct leases leases_restore(json_t *saved)
{
	struct leases leases = { 0 };
	struct lease l;
	const char *path;
	json_t *v;

	json_object_foreach (saved, path, v)
		if (lease_read(&l, path, v, &PK_ERR_INIT) == 0)
			leases_add(&leases, &l);
	return leases;
}

/* ---- comparing and collecting ---------------------------------------------------------------- */

static bool is_ipv6(const struct lease *l)
{
	return strchr(l->address.text, ':') != NULL;
}

bool lease_agrees(const struct lease *a, const struct lease *b)
{
	return subnet_equals(a->range, b->range) && a->subnet.bits == b->subnet.bits &&
	       a->port == b->port && is_ipv6(a) == is_ipv6(b);
}

bool lease_equals(const struct lease *a, const struct lease *b)
{
	return lease_agrees(a, b) && a->subnet.first == b->subnet.first && a->mtu == b->mtu &&
	       strcmp(a->node, b->node) == 0 && strcmp(a->node_id, b->node_id) == 0 &&
	       strcmp(a->address.text, b->address.text) == 0 && a->encryption == b->encryption &&
	       strcmp(a->key, b->key) == 0 && (!lease_has_key(a) || a->key_port == b->key_port);
}

void leases_add(struct leases *leases, const struct lease *l)
{
	if ((leases->count & (leases->count - 1)) == 0) /* the room doubles at each power of two */
		leases->all = pk_realloc(leases->all, (2 * leases->count + 1) * sizeof(*l));
	leases->all[leases->count++] = *l;
}

struct leases leases_copy(const struct leases *leases)
{
	struct leases copy = { 0 };

	for (size_t i = 0; i < leases->count; i++)
		leases_add(&copy, &leases->all[i]);
	return copy;
}

void leases_release(struct leases *leases)
{
	free(leases->all);
	*leases = (struct leases){ 0 };
}

/* ---- this node's next step ------------------------------------------------------------------- */

/* Machines often share a host name, so the name alone does not count. With the bridge's subnet, it
 * identifies a node whose address has changed. After a reboot there is no bridge, and a node id takes its place. */
static bool is_own(const struct lease *l, const struct lease *self, struct occupancy bridge)
{
	if (self->is_known_by_id && *l->node_id != '\0')
		return strcmp(l->node_id, self->node_id) == 0;
	return strcmp(l->address.text, self->address.text) == 0 ||
	       ((subnet_equals(l->subnet, bridge.subnet) || *self->node_id != '\0') &&
		strcmp(l->node, self->node) == 0 && strcmp(l->node_id, self->node_id) == 0);
}

static bool fits(struct subnet s, const struct lease *self)
{
	return s.bits == self->subnet.bits && subnet_contains(self->range, s);
}

static const struct lease *find_holder(const struct leases *leases, struct subnet s)
{
	for (size_t i = 0; i < leases->count; i++) {
		if (subnet_overlaps(leases->all[i].subnet, s))
			return &leases->all[i];
	}
	return NULL;
}

static int choose_free(struct subnet *out, const struct leases *leases, const struct lease *self,
		       uint32_t skip, struct pk_err *err)
{
	uint64_t size = subnet_size(self->subnet), count = subnet_size(self->range) / size;
	bool taken[LEASES_MAX] = { false };
	uint32_t unused[LEASES_MAX], unused_count = 0;

	PK_ASSERT(count <= LEASES_MAX);
	for (size_t i = 0; i < leases->count; i++) {
		struct subnet s = leases->all[i].subnet;

		if (subnet_contains(s, self->range))
			s = self->range;
		for (uint64_t at = 0; subnet_contains(self->range, s) && at < subnet_size(s);
		     at += size)
			taken[(s.first - self->range.first + at) / size] = true;
	}
	for (uint32_t i = 0; i < count; i++) {
		if (!taken[i])
			unused[unused_count++] = self->range.first + (uint32_t)(i * size);
	}
	if (unused_count == 0)
		return pk_err_set(
			err, PK_ELIMIT,
			"all %u subnets of %s are taken: give back those of removed nodes, or "
			"set a larger --overlay_range",
			(unsigned)count, subnet_text(self->range).text);
	*out = (struct subnet){ unused[skip % unused_count], self->subnet.bits };
	return 0;
}

static int check_agreement(const struct leases *leases, const struct lease *self,
			   struct pk_err *err)
{
	for (size_t i = 0; i < leases->count; i++) {
		if (lease_agrees(&leases->all[i], self))
			return 0;
	}
	if (leases->count == 0)
		return 0;
	const struct lease *other = &leases->all[0];

	return pk_err_set(
		err, PK_EINVAL,
		"this node has the range %s, prefix %u and port %u over IPv%d, but the node "
		"%.64s has the range %s, prefix %u and port %u over IPv%d: give all nodes the "
		"same --overlay_range, --overlay_prefix, --overlay_port and kind of --node_ip",
		subnet_text(self->range).text, self->subnet.bits, self->port, is_ipv6(self) ? 6 : 4,
		other->node, subnet_text(other->range).text, other->subnet.bits, other->port,
		is_ipv6(other) ? 6 : 4);
}

static int refuse_move(const struct leases *leases, const struct lease *self,
		       struct occupancy bridge, struct pk_err *err)
{
	const struct lease *holder = find_holder(leases, bridge.subnet);

	if (holder != NULL && fits(bridge.subnet, self))
		return pk_err_set(
			err, PK_ESTATE,
			"%zu containers of this node use %s, which now belongs to the node "
			"%.64s: drain this node, and it takes another subnet",
			bridge.containers, subnet_text(bridge.subnet).text, holder->node);
	return pk_err_set(
		err, PK_ESTATE,
		"%zu containers of this node use %s, which is not a /%u of %s: drain this "
		"node, or restore --overlay_range and --overlay_prefix",
		bridge.containers, subnet_text(bridge.subnet).text, self->subnet.bits,
		subnet_text(self->range).text);
}

int lease_next_step(struct lease_step *out, const struct leases *leases, const struct lease *self,
		    struct occupancy bridge, uint32_t skip, struct pk_err *err)
{
	const struct lease *kept = NULL, *spare = NULL;
	struct lease_step step = { LEASE_CREATE, *self };
	bool is_pinned = bridge.containers > 0 && bridge.subnet.bits > 0;

	for (size_t i = 0; i < leases->count; i++) {
		const struct lease *l = &leases->all[i];
		bool is_on_bridge = subnet_equals(l->subnet, bridge.subnet);

		if (!is_own(l, self, bridge))
			continue;
		if (fits(l->subnet, self) && (is_on_bridge || (kept == NULL && !is_pinned))) {
			spare = kept != NULL ? kept : spare;
			kept = l;
		} else {
			spare = l;
		}
	}
	if (kept != NULL && spare != NULL) {
		step = (struct lease_step){ LEASE_DELETE, *spare };
	} else if (kept != NULL) {
		step.lease.subnet = kept->subnet;
		step.action = lease_equals(kept, &step.lease) ? LEASE_KEEP : LEASE_UPDATE;
	} else if (spare == NULL && bridge.subnet.bits == 0 &&
		   check_agreement(leases, self, err) != 0) {
		return PK_EINVAL; /* only a member of the overlay may begin a change of its settings */
	} else if (fits(bridge.subnet, self) && find_holder(leases, bridge.subnet) == NULL) {
		step.lease.subnet = bridge.subnet;
	} else if (is_pinned) {
		return refuse_move(leases, self, bridge, err);
	} else if (choose_free(&step.lease.subnet, leases, self, skip, err) != 0) {
		if (spare == NULL)
			return PK_ELIMIT;
		step = (struct lease_step){ LEASE_DELETE, *spare }; /* this may make room */
	}
	*out = step;
	return 0;
}
