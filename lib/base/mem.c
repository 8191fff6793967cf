#include "base/mem.h"

#include <malloc.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

/* glibc's malloc serves sizes up to this from a cache of the thread, but its calloc does not. */
#define THREAD_CACHE_BYTES_MAX 1024

static PK_NORETURN void out_of_memory(size_t bytes)
{
	fprintf(stderr, "out of memory: %zu bytes refused\n", bytes);
	abort();
}

void *pk_alloc(size_t bytes)
{
	bool small = bytes <= THREAD_CACHE_BYTES_MAX;
	void *p = small ? malloc(bytes > 0 ? bytes : 1) : calloc(1, bytes);

	if (p == NULL)
		out_of_memory(bytes);
	if (small)
		explicit_bzero(p, bytes); /* compilers would turn malloc and memset into calloc */
	return p;
}

void *pk_realloc(void *old, size_t bytes)
{
	void *p = realloc(old, bytes > 0 ? bytes : 1);

	if (p == NULL)
		out_of_memory(bytes);
	return p;
}

void *pk_memdup(const void *data, size_t bytes)
{
	if (bytes == 0)
		return NULL;
	void *p = malloc(bytes);
	if (p == NULL)
		out_of_memory(bytes);
	memcpy(p, data, bytes);
	return p;
}

char *pk_strndup(const char *text, size_t len)
{
	char *p = pk_alloc(len + 1);

	if (len > 0) /* of nothing, `text` may be NULL */
		memcpy(p, text, len);
	return p;
}

char *pk_strdup(const char *text)
{
	return pk_strndup(text, strlen(text));
}

char *pk_asprintf(const char *fmt, ...)
{
	va_list args;
	char *text = NULL;

	va_start(args, fmt);
	int len = vasprintf(&text, fmt, args);
	va_end(args);
	if (len < 0)
		out_of_memory(0);
	return text;
}

void pk_mem_give_back(void)
{
	pk_ignore(malloc_trim(0), "there may have been nothing to give");
}
