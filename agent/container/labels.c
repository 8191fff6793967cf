#include "container/labels.h"

static const char *label_at(const Ct__Plan *plan, size_t index)
{
	const Mesos__Parameter *one = plan->docker_parameters[index];

	return strcmp(one->key, "label") == 0 ? one->value : "";
}

bool labels_have(const Ct__Plan *plan, const char *label)
{
	for (size_t i = 0; i < plan->n_docker_parameters; i++)
		if (strcmp(label_at(plan, i), label) == 0)
			return true;
	return false;
}

struct words labels_after(struct pk_arena *a, const Ct__Plan *plan, const char *prefix)
{
	struct words found = { 0 };

	for (size_t i = 0; i < plan->n_docker_parameters; i++) {
		const char *rest = text_after(label_at(plan, i), prefix);

		if (rest != NULL)
			ARENA_ADD(a, &found, all, rest);
	}
	return found;
}
