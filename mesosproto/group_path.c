#include "mesosproto/group_path.h"

#include "mesosproto/fields.h"
#include "mesosproto/labels.h"

const char *group_path_label(const Mesos__Labels *labels)
{
	return labels_value(labels, GROUP_PATH_LABEL);
}

const char *group_path_of(const Mesos__Labels *labels)
{
	const char *path = group_path_label(labels);

	return path != NULL && group_path_is_valid(path) ? path : "/";
}

bool group_path_is_valid(const char *path)
{
	if (path[0] != '/' || strlen(path) > GROUP_PATH_BYTES_MAX)
		return false;
	if (path[1] == '\0')
		return true;
	for (size_t len; *path != '\0'; path += len) {
		len = strcspn(++path, "/");
		if (len <= 2 && strspn(path, ".") == len)
			return false;
		for (size_t i = 0; i < len; i++)
			if ((unsigned char)path[i] <= ' ' || path[i] == 0x7f)
				return false;
	}
	return true;
}

struct pk_bytes group_path_top(const char *path)
{
	return pk_bytes(path + 1, strcspn(path + 1, "/"));
}

Mesos__Labels *group_path_added(const Mesos__Labels *labels, const char *path, struct pk_arena *a)
{
	Mesos__Labels *all = message_new(&mesos__labels__descriptor, a);
	Mesos__Label *label = message_new(&mesos__label__descriptor, a);

	for (size_t i = 0; labels != NULL && i < labels->n_labels; i++)
		FIELD_ADD(a, all, labels, labels->labels[i]);
	label->key = GROUP_PATH_LABEL;
	label->value = path;
	FIELD_ADD(a, all, labels, label);
	return all;
}
