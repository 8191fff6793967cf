#include "vips/name_files.h"

#include <strings.h>

#include "base/mem.h"
#include "vips/endpoint.h"

#define SERVERS_MAX 3
#define DOMAINS_MAX 6

/* Returns owned: the words of the line at *text without its comment, and moves *text to the next line. */
static struct pk_strs next_line(const char **text)
{
	char *line = pk_strndup(*text, strcspn(*text, "#;\n"));
	struct pk_strs words = pk_strs_split(line, " \t\r");

	*text += strcspn(*text, "\n");
	*text += **text == '\n';
	free(line);
	return words;
}

uint32_t name_files_host(const char *hosts, const char *name)
{
	uint32_t address = 0;

	while (*hosts != '\0' && address == 0) {
		struct pk_strs words = next_line(&hosts);

		for (size_t k = 1; k < words.count; k++)
			if (strcasecmp(words.items[k], name) == 0)
				address = address_parse(words.items[0]);
		pk_strs_release(&words);
	}
	return address;
}

/* Returns owned: up to `most` of the words that follow the keyword, on all its lines. */
static struct pk_strs values_of(const char *resolv_conf, const char *keyword, size_t most)
{
	struct pk_strs values = { 0 };

	while (*resolv_conf != '\0') {
		struct pk_strs words = next_line(&resolv_conf);

		for (size_t k = 1; k < words.count && values.count < most; k++)
			if (strcmp(words.items[0], keyword) == 0)
				pk_strs_add(&values, pk_bytes_str(words.items[k]));
		pk_strs_release(&words);
	}
	return values;
}

struct pk_strs name_files_servers(const char *resolv_conf)
{
	return values_of(resolv_conf, "nameserver", SERVERS_MAX);
}

struct pk_strs name_files_candidates(const char *resolv_conf, const char *name)
{
	const char *dot = strrchr(name, '.');
	bool is_absolute = dot != NULL && dot[1] == '\0';
	struct pk_strs domains = values_of(resolv_conf, "search", is_absolute ? 0 : DOMAINS_MAX);
	struct pk_strs names = { 0 };

	if (dot != NULL)
		pk_strs_add(&names, pk_bytes_str(name));
	for (size_t k = 0; k < domains.count; k++) {
		char *whole = pk_asprintf("%s.%s", name, domains.items[k]);

		pk_strs_add(&names, pk_bytes_str(whole));
		free(whole);
	}
	if (dot == NULL)
		pk_strs_add(&names, pk_bytes_str(name));
	pk_strs_release(&domains);
	return names;
}
