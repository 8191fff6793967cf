#include "cli/local/strs.h"

#include "base/mem.h"

void strs_printf(struct pk_strs *list, const char *fmt, ...)
{
	pk_buf_auto_t item = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&item, fmt, args);
	va_end(args);
	pk_strs_add(list, pk_buf_bytes(&item));
}

const char *const *strs_argv(struct pk_strs *list)
{
	list->items = pk_realloc(list->items, (list->count + 1) * sizeof(*list->items));
	list->items[list->count] = NULL;
	return (const char *const *)list->items;
}
