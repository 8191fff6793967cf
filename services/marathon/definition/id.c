#include "marathon/definition/id.h"

#include "base/mem.h"

char *id_resolve(const char *base, const char *text)
{
	char *joined = pk_asprintf("%s/%s", text[0] == '/' ? "" : base, text), *rest = joined;
	char *id = pk_alloc(strlen(joined) + 2), *end = id;

	while (rest != NULL) {
		const char *part = strsep(&rest, "/");

		if (strcmp(part, "..") == 0 && end > id)
			end = memrchr(id, '/', (size_t)(end - id));
		else if (*part != 0 && strcmp(part, ".") != 0)
			end = stpcpy(stpcpy(end, "/"), part);
	}
	if (end == id)
		*end++ = '/';
	*end = 0;
	free(joined);
	return id;
}

/* Every part is a host name, because it becomes one. */
static bool has_valid_parts(const char *id)
{
	if (id[strspn(id, "abcdefghijklmnopqrstuvwxyz0123456789-./")] != 0)
		return false;
	for (const char *label = id + 1; id[1] != 0; label++) {
		size_t len = strcspn(label, "./");

		if (len == 0 || label[0] == '-' || label[len - 1] == '-')
			return false;
		label += len;
		if (*label == 0)
			break;
	}
	return true;
}

bool id_check(const char *id, const char *member, struct faults *f)
{
	const char *last = strrchr(id, '/') + 1;

	if (strlen(id) > ID_BYTES_MAX)
		faults_add(f, member, "is longer than %d characters", ID_BYTES_MAX);
	else if (!has_valid_parts(id))
		faults_add(f, member,
			   "'%s' is not a valid id: use lowercase letters, digits, '-' and '.', "
			   "and begin and end each part with a letter or a digit",
			   id);
	else if (strcmp(last, "restart") == 0 || strcmp(last, "tasks") == 0 ||
		 strcmp(last, "versions") == 0)
		faults_add(f, member, "must not end in '%s', which is a word of the API", last);
	else
		return true;
	return false;
}

char *id_parent(const char *id)
{
	size_t len = (size_t)(strrchr(id, '/') - id);

	return pk_strndup(id, len > 0 ? len : 1);
}

static size_t prefix_len(const char *group)
{
	return group[1] == 0 ? 0 : strlen(group);
}

bool id_is_below(const char *id, const char *group)
{
	size_t len = prefix_len(group);

	return strncmp(id, group, len) == 0 && id[len] == '/' && id[len + 1] != 0;
}

bool id_is_child(const char *id, const char *group)
{
	return id_is_below(id, group) && strchr(id + prefix_len(group) + 1, '/') == NULL;
}

char *id_first_below(const char *group)
{
	return pk_asprintf("%.*s/0", (int)prefix_len(group), group);
}

char *id_task_name(const char *id)
{
	size_t len = strlen(id);
	char *name = pk_alloc(len + 1), *end = name;

	while (len > 0) {
		const char *slash = memrchr(id, '/', len);

		end = mempcpy(end, slash + 1, (size_t)(id + len - slash - 1));
		len = (size_t)(slash - id);
		*end++ = len > 0 ? '.' : 0;
	}
	return name;
}
