#include "gateway/origins.h"

#include <stdlib.h>
#include <string.h>

#include "base/opt.h"

#define GROUP_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789-./"

static int add_origin(struct origins *o, const char *item, struct pk_err *err)
{
	const char *group = item + strspn(item, " /"), *equals = strchr(group, '=');
	size_t len = strspn(group, GROUP_LETTERS);
	char *end = NULL;
	unsigned long port = equals != NULL ? strtoul(equals + 1, &end, 10) : 0;

	if (equals == NULL || group + len + strspn(group + len, " ") != equals || len == 0 ||
	    len >= ORIGIN_GROUP_BYTES || port == 0 || port > UINT16_MAX ||
	    end[strspn(end, " ")] != '\0')
		return pk_err_set(err, PK_EINVAL, "'%.100s' is not GROUP=PORT, such as shop=9445",
				  item);
	if (o->count == ORIGINS_MAX)
		return pk_err_set(err, PK_EINVAL, "name at most %d groups", ORIGINS_MAX);
	struct origin *added = &o->all[o->count];

	while (group[len - 1] == '/')
		len--;
	*added = (struct origin){ .port = (uint16_t)port };
	memcpy(added->group, group, len);
	for (size_t i = 0; i < o->count; i++)
		if (o->all[i].port == port || strcmp(o->all[i].group, added->group) == 0)
			return pk_err_set(
				err, PK_EINVAL,
				"'%.100s' repeats a group or a port; each may appear once", item);
	o->count++;
	return 0;
}

int origins_parse(struct origins *out, const char *text, struct pk_err *err)
{
	struct pk_strs items = pk_strs_split(text != NULL ? text : "", ",");
	int rc = 0;

	out->count = 0;
	for (size_t i = 0; rc == 0 && i < items.count; i++)
		rc = add_origin(out, items.items[i], err);
	pk_strs_release(&items);
	return rc;
}

uint16_t origins_port_of(const struct origins *o, const char *app_id)
{
	const char *path = app_id + strspn(app_id, "/");
	size_t longest = 0;
	uint16_t port = 0;

	for (size_t i = 0; i < o->count; i++) {
		size_t len = strlen(o->all[i].group);

		if (len > longest && strncmp(path, o->all[i].group, len) == 0 &&
		    (path[len] == '\0' || path[len] == '/')) {
			longest = len;
			port = o->all[i].port;
		}
	}
	return port;
}

bool origins_have_port(const struct origins *o, uint16_t port)
{
	for (size_t i = 0; i < o->count; i++)
		if (o->all[i].port == port)
			return true;
	return false;
}
