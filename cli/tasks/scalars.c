#include "cli/tasks/scalars.h"

#include <ctype.h>
#include <strings.h>

#include "base/mem.h"
#include "cli/table.h"

#define AMOUNT_MAX 1e12

/* MiB in one of that unit; 0: it is none. */
static double unit_mib(const char *unit)
{
	static const char letters[] = "MGT";
	const char *letter = strchr(letters, toupper((unsigned char)*unit));

	if (letter == NULL || (unit[1] != '\0' && strcasecmp(unit + 1, "B") != 0 &&
			       strcasecmp(unit + 1, "i") != 0 && strcasecmp(unit + 1, "iB") != 0))
		return 0;
	return 1 << (10 * (letter - letters));
}

int scalars_set(json_t *into, const char *name, const char *text, struct pk_err *err)
{
	bool size = strcmp(name, "mem") == 0 || strcmp(name, "disk") == 0;
	char *end;
	double value = strtod(text, &end);
	const char *unit = end + strspn(end, " ");
	double factor = *unit == '\0' ? 1 : size ? unit_mib(unit) : 0;

	if (end == text || factor == 0 || !(value >= 0 && value * factor <= AMOUNT_MAX) ||
	    json_object_set_new(into, name, json_real(value * factor)) != 0)
		return pk_err_set(err, PK_EINVAL, "\"%s\" is no amount of %s: write %s", text, name,
				  size ? "512 (MiB) or 2GiB" : "a number such as 0.5");
	return 0;
}

static int parse_one(json_t *into, char *pair, struct pk_err *err)
{
	char *amount = pair;
	const char *name = strsep(&amount, "=:");

	if (amount == NULL || *name == '\0')
		return pk_err_set(err, PK_EINVAL, "\"%s\" is not NAME=AMOUNT, such as cpus=4",
				  name);
	if (strcmp(name, "cpu") == 0 || strcmp(name, "memory") == 0 || strcmp(name, "gpu") == 0)
		return pk_err_set(err, PK_EINVAL, "%s: the resources are called cpus, mem and gpus",
				  name);
	if (strcmp(amount, "none") != 0)
		return scalars_set(into, name, amount, err);
	json_object_del(into, name);
	return 0;
}

int scalars_parse(json_t *into, const char *text, struct pk_err *err)
{
	pk_strs_auto_t pairs = pk_strs_split(text, ",;");
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < pairs.count; i++)
		rc = parse_one(into, pairs.items[i], err);
	return rc;
}

void scalars_format(json_t *scalars, struct pk_buf *out)
{
	const char *comma = "";

	DOC_MEMBERS (scalars, name, value) {
		pk_buf_printf(out, "%s%s=%s", comma, name,
			      amount_of(name, json_number_value(value)).text);
		comma = ",";
	}
}
