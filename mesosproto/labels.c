#include "mesosproto/labels.h"

#include <string.h>

const char *labels_value(const Mesos__Labels *labels, const char *key)
{
	for (size_t i = labels != NULL ? labels->n_labels : 0; i-- > 0;) {
		const Mesos__Label *label = labels->labels[i];

		if (strcmp(label->key, key) == 0)
			return label->value != NULL ? label->value : "";
	}
	return NULL;
}
