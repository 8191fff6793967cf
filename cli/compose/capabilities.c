/* Lets a service keep some of Docker's default capabilities without a grant. */
#include <linux/capability.h>
#include <strings.h>

#include "cli/compose/adapt.h"
#include "mesosproto/mesos.pb-c.h"

#define BIT(name) (UINT64_C(1) << CAP_##name)
#define UNKNOWN   (UINT64_C(1) << 63)

static const uint64_t defaults = BIT(AUDIT_WRITE) | BIT(CHOWN) | BIT(DAC_OVERRIDE) | BIT(FOWNER) |
				 BIT(FSETID) | BIT(KILL) | BIT(MKNOD) | BIT(NET_BIND_SERVICE) |
				 BIT(NET_RAW) | BIT(SETFCAP) | BIT(SETGID) | BIT(SETPCAP) |
				 BIT(SETUID) | BIT(SYS_CHROOT);

/* Returns NULL after the last capability. Mesos numbers them in the kernel's order. */
static const char *name_of(int number)
{
	const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(
		&mesos__capability_info__capability__descriptor,
		MESOS__CAPABILITY_INFO__CAPABILITY__CHOWN + number);

	return value != NULL ? value->name : NULL;
}

static uint64_t bits_of(const char *name)
{
	if (strncasecmp(name, "CAP_", strlen("CAP_")) == 0)
		name += strlen("CAP_");
	for (int number = 0; name_of(number) != NULL; number++)
		if (strcasecmp(name, name_of(number)) == 0)
			return UINT64_C(1) << number;
	return strcasecmp(name, "ALL") == 0 ? ~UNKNOWN : UNKNOWN;
}

void capabilities_only_drop(json_t *docker)
{
	json_auto_t *others = json_array();
	uint64_t added = 0, dropped = 0;

	DOC_EACH (each, value_at(docker, "parameters")) {
		if (value_is(each.at, "key", "cap-add"))
			added |= bits_of(value_str(each.at, "value"));
		else if (value_is(each.at, "key", "cap-drop"))
			dropped |= bits_of(value_str(each.at, "value"));
		else
			json_array_append(others, each.at);
	}
	if (added == 0 || (added & ~defaults) != 0 || (dropped & UNKNOWN) != 0 ||
	    value_flag(docker, "privileged"))
		return;
	/* An agent's flags can give more than the defaults, so ALL stands for every name. */
	for (int number = 0; name_of(number) != NULL; number++)
		if (((dropped & ~added) >> number & 1) != 0)
			json_array_append_new(others, json_pack("{ss ss}", "key", "cap-drop",
								"value", name_of(number)));
	json_object_set(docker, "parameters", others);
}
