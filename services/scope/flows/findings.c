#include "flows/findings.h"

#include <stdlib.h>

void survey_plan_release(struct survey_plan *plan)
{
	pk_buf_release(&plan->busy);
	pk_buf_release(&plan->inodes);
}

void findings_release(struct findings *found)
{
	pk_buf_release(&found->namespaces);
	pk_buf_release(&found->sockets);
	pk_buf_release(&found->translations);
	pk_buf_release(&found->holders);
	pk_buf_release(&found->pids);
}

/* Also orders structs whose first member is such a number. */
static int compare(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

static void *search(const struct pk_buf *array, size_t item_bytes, uint32_t number)
{
	if (array->len == 0)
		return NULL;
	return bsearch(&number, array->data, array->len / item_bytes, item_bytes, compare);
}

void numbers_add(struct pk_buf *numbers, uint32_t number)
{
	pk_buf_add(numbers, &number, sizeof(number));
}

void numbers_sort(struct pk_buf *numbers)
{
	size_t count = FINDINGS_COUNT(*numbers, uint32_t), kept = 1;

	if (count == 0)
		return;

	uint32_t *all = FINDINGS_AT(*numbers, uint32_t, 0);

	qsort(all, count, sizeof(*all), compare);
	for (size_t i = 1; i < count; i++)
		if (all[i] != all[kept - 1])
			all[kept++] = all[i];
	numbers->len = kept * sizeof(*all);
}

ptrdiff_t numbers_find(const struct pk_buf *numbers, uint32_t number)
{
	const uint32_t *found = search(numbers, sizeof(number), number);

	return found ? found - FINDINGS_AT(*numbers, uint32_t, 0) : -1;
}

const struct flow_process *findings_holder(const struct findings *found, uint32_t inode)
{
	const struct holder_finding *holder = search(&found->holders, sizeof(*holder), inode);

	return holder ? &holder->process : NULL;
}

void findings_sort_holders(struct findings *found)
{
	if (found->holders.len > 0)
		qsort(found->holders.data, FINDINGS_COUNT(found->holders, struct holder_finding),
		      sizeof(struct holder_finding), compare);
}
