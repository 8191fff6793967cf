#include "framework/group_names.h"

#include <ctype.h>

#include "base/mem.h"
#include "framework/dns_name.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-_."
#define NUMBER_LONGEST  999999

const json_t *group_aliases(const json_t *workload)
{
	return value_at(json_array_get(value_at(workload, "networks"), 0), "aliases");
}

/* Returns owned: `head`, then the parts of the id's first `len` bytes backwards, then the domain. */
static json_t *name_of(const char *head, const char *id, size_t len)
{
	struct pk_buf name = PK_BUF_INIT;

	for (const char *c = head; *c != '\0'; c++)
		pk_buf_add_u8(&name, (uint8_t)tolower((unsigned char)*c));
	if (*head != '\0')
		pk_buf_add_u8(&name, '.');
	for (const char *slash; (slash = memrchr(id, '/', len)) != NULL;
	     len = (size_t)(slash - id)) {
		for (const char *c = slash + 1; c < id + len; c++)
			pk_buf_add_u8(&name, *c == '.' ? '_' : (uint8_t)*c);
		pk_buf_add_u8(&name, '.');
	}
	pk_buf_add_str(&name, GROUP_NAMES_DOMAIN);
	json_t *text = value_string(pk_buf_str(&name));

	pk_buf_release(&name);
	return text;
}

static size_t group_len(const char *id)
{
	const char *slash = strrchr(id, '/');

	return slash != NULL ? (size_t)(slash - id) : 0;
}

json_t *group_domain(const char *id)
{
	return name_of("", id, group_len(id));
}

json_t *group_instance_name(const char *id, int number)
{
	char *numbered = pk_asprintf("%s-%d", id, number);
	json_t *name = name_of("", numbered, strlen(numbered));

	free(numbered);
	return name;
}

json_t *group_names(const char *id, const json_t *workload)
{
	const json_t *aliases = group_aliases(workload), *alias;
	size_t k;

	if (aliases == NULL)
		return NULL;
	json_t *names = json_pack("[o]", name_of("", id, strlen(id)));

	json_array_foreach (aliases, k, alias) {
		if (json_string_length(alias) == 0)
			continue;
		json_auto_t *name = name_of(json_string_value(alias), id, group_len(id));

		if (!value_lists(names, json_string_value(name)))
			json_array_append(names, name);
	}
	return names;
}

static void check_name(const json_t *name, const char *member, struct faults *f)
{
	char *absolute = pk_asprintf("%s.", json_string_value(name));

	if (absolute[strspn(absolute, NAME_CHARACTERS)] != '\0' || !dns_name_is_valid(absolute))
		faults_add(f, member,
			   "'%.100s' is no DNS name: use parts of up to 63 letters, digits, '-' "
			   "and '_'",
			   json_string_value(name));
	free(absolute);
}

void group_names_check(const char *id, const json_t *workload, struct faults *f)
{
	static const char member[] = "/networks(0)/aliases";
	json_auto_t *names = id != NULL ? group_names(id, workload) : NULL;
	json_t *item;
	size_t k;

	json_array_foreach (value_at(workload, "networks"), k, item)
		if (value_at(item, "aliases") != NULL &&
		    (k > 0 || !value_is(item, "mode", "container") ||
		     !value_is(item, "name", "dcos")))
			faults_add(f, "/networks",
				   "aliases hold only on the overlay: make {\"mode\": "
				   "\"container\", \"name\": \"dcos\"} the first network");
	json_array_foreach (group_aliases(workload), k, item) {
		if (id == NULL)
			faults_add(f, member, "must be [] in a job, which has no name of its own");
		else if (json_string_length(item) == 0)
			faults_add(f, member, "must not hold an empty name");
		else if (group_len(id) == 0 && strchr(json_string_value(item), '.') != NULL)
			faults_add(f, member, "may have dots only within a group");
	}
	json_array_foreach (names, k, item)
		check_name(item, member, f);
	if (id != NULL && value_flag(workload, "numbered")) {
		json_auto_t *longest = group_instance_name(id, NUMBER_LONGEST);

		check_name(longest, "/numbered", f);
	}
}
