#include "trust/kind.h"

#include <stdio.h>

#define KIND_SUFFIX ".paddock"
#define ID_SUFFIX   ".id.paddock"

static const char *const kind_names[TRUST_KIND_COUNT] = { "store",     "master", "agent",
							  "scheduler", "dns",    "lb",
							  "gateway",   "node",   "control",
							  "admin",     "scope",  "net" };

const char *trust_kind_name(enum trust_kind kind)
{
	for (unsigned i = 0; i < TRUST_KIND_COUNT; i++) {
		if ((unsigned)kind == 1u << i)
			return kind_names[i];
	}
	return "none";
}

static enum trust_kind kind_of(struct pk_bytes name)
{
	for (unsigned i = 0; i < TRUST_KIND_COUNT; i++) {
		if (pk_bytes_is(name, kind_names[i]))
			return (enum trust_kind)(1u << i);
	}
	return TRUST_KIND_NONE;
}

enum trust_kind trust_kind_parse(const char *name)
{
	return kind_of(pk_bytes_str(name));
}

const char *trust_kind_subject(enum trust_kind kind, char text[TRUST_SUBJECT_BYTES])
{
	snprintf(text, TRUST_SUBJECT_BYTES, "CN=%s,O=paddock", trust_kind_name(kind));
	return text;
}

void trust_kinds_text(unsigned kinds, struct pk_buf *out)
{
	const char *separator = "";

	for (unsigned i = 0; i < TRUST_KIND_COUNT; i++) {
		if ((kinds & 1u << i) == 0)
			continue;
		pk_buf_printf(out, "%s%s", separator, kind_names[i]);
		separator = " or ";
	}
}

bool trust_node_id_is_valid(struct pk_bytes id)
{
	for (size_t i = 0; i < id.len; i++) {
		uint8_t c = id.data[i];

		if ((c < 'a' || c > 'z') && (c < '0' || c > '9'))
			return false;
	}
	return id.len > 0 && id.len < TRUST_NODE_ID_BYTES;
}

/* Removes the suffix from *name, if the name has it. */
static bool cut_suffix(struct pk_bytes *name, const char *suffix)
{
	size_t len = strlen(suffix);

	if (name->len < len || memcmp(name->data + name->len - len, suffix, len) != 0)
		return false;
	name->len -= len;
	return true;
}

struct trust_peer trust_peer_of_names(const char *names)
{
	const struct trust_peer nobody = { 0 };
	struct trust_peer peer = nobody;
	unsigned kinds = 0;

	for (const char *at = names; *at != '\0'; at += strspn(at, " ")) {
		struct pk_bytes name = pk_bytes(at, strcspn(at, " "));

		at += name.len;
		if (cut_suffix(&name, ID_SUFFIX)) {
			if (peer.node_id[0] != '\0' || !trust_node_id_is_valid(name))
				return nobody;
			memcpy(peer.node_id, name.data, name.len);
		} else if (cut_suffix(&name, KIND_SUFFIX)) {
			kinds |= kind_of(name);
		}
	}
	if (kinds == (TRUST_KIND_CONTROL | TRUST_KIND_NODE))
		kinds = TRUST_KIND_CONTROL;
	if (kinds == 0 || (kinds & (kinds - 1)) != 0)
		return nobody;
	peer.kind = (enum trust_kind)kinds;
	return peer;
}
