/* The short forms of a Compose file, such as "8080:80" and "./conf:/etc/app:ro". */
#include <ctype.h>

#include "base/mem.h"
#include "cli/compose/keys.h"
#include "cli/zk/words.h"

#define SHELL_OPERATORS ";&|<>"
#define PORT_BYTES      2048 /* about what one port's long form takes */

json_t *short_command(struct source *s, json_t *value)
{
	const char *at = json_string_value(value);
	pk_buf_auto_t word = PK_BUF_INIT;

	if (at == NULL)
		return json_incref(value);
	json_t *words = json_array();
	while (at != NULL && strchr(SHELL_OPERATORS, *(at += strspn(at, WORDS_BLANKS))) == NULL) {
		pk_buf_clear(&word);
		at = words_take(at, WORDS_BLANKS SHELL_OPERATORS, &word);
		json_array_append_new(words, value_string(pk_buf_str(&word)));
	}
	if (at == NULL)
		SOURCE_PROBLEM(s, "a quote is not closed: close it, or write the words as a list");
	else if (*at != '\0')
		project_note(s->project, source_place(s),
			     "the command ends before '%c', as in Compose; write sh -c '...' for a "
			     "shell line",
			     *at);
	return words;
}

json_t *short_test(struct source *s, json_t *value)
{
	json_auto_t *kinds = json_pack("[sss]", "CMD", "CMD-SHELL", "NONE");
	const char *kind = json_string_value(json_array_get(value, 0));

	if (!json_is_array(value))
		return json_pack("[sO]", "CMD-SHELL", value);
	if (kind != NULL && value_lists(kinds, kind))
		return json_incref(value);
	SOURCE_PROBLEM(s, "begin the list with CMD, CMD-SHELL or NONE");
	return NULL;
}

/* ---- ports ---- */

struct range {
	long first, last;
};

static bool parse_range(const char *text, struct range *r)
{
	char *end;

	r->first = r->last = strtol(text, &end, 10);
	if (*end == '-')
		r->last = strtol(end + 1, &end, 10);
	return *end == '\0' && r->first >= 0 && r->first <= r->last && r->last <= UINT16_MAX;
}

/* Cuts the part after the last colon from *rest, which becomes NULL when no part is left. */
static const char *cut_last(char **rest)
{
	char *whole = *rest, *colon = whole != NULL ? strrchr(whole, ':') : NULL;

	if (colon == NULL) {
		*rest = NULL;
		return whole != NULL ? whole : "";
	}
	*colon = '\0';
	return colon + 1;
}

/* Parses [[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL], and overwrites the text. */
static json_t *parse_ports(struct source *s, char *text)
{
	for (char *at = text; *at != '\0'; at++)
		*at = (char)tolower((unsigned char)*at);
	char *protocol = text, *address = strsep(&protocol, "/");
	const char *target = cut_last(&address), *published = cut_last(&address);
	struct range inner, outer;

	if (!parse_range(target, &inner) || !parse_range(published, &outer) || inner.first == 0)
		return NULL;
	long count = inner.last - inner.first + 1;
	if (*published != '\0' && count > 1 && outer.last - outer.first + 1 != count)
		return NULL;
	if (address != NULL && *address == '[')
		*strchrnul(++address, ']') = '\0';
	json_t *ports = json_array();
	for (long i = 0; i < count && project_count(s->project, PORT_BYTES); i++)
		json_array_append_new(ports,
				      json_pack("{si so* ss ss*}", "target", (int)(inner.first + i),
						"published",
						*published == '\0' ? NULL
						: count > 1 ? json_sprintf("%ld", outer.first + i)
							    : json_string(published),
						"protocol", protocol != NULL ? protocol : "tcp",
						"host_ip", address));
	return ports;
}

json_t *short_port(struct source *s, json_t *value)
{
	json_auto_t *text = keys_text(json_is_object(value) ? value_at(value, "published") : value);
	pk_text_auto_t *copy = pk_strdup(text != NULL ? json_string_value(text) : "");
	json_t *ports = NULL;

	if (!json_is_object(value)) {
		ports = parse_ports(s, copy);
	} else if (value_at(value, "target") != NULL && parse_range(copy, &(struct range){ 0 })) {
		ports = json_copy(value);
		value_ensure(ports, "protocol", json_string("tcp"));
	}
	if (ports == NULL)
		SOURCE_PROBLEM(s, "write a port as \"3000:80\", \"127.0.0.1:3000:80/udp\" or "
				  "{published: 3000, target: 80}, with numbers up to 65535");
	return ports;
}

/* ---- mounts ---- */

static void add_mount_option(struct source *s, json_t *mount, const char *option)
{
	static const struct {
		const char *options, *group, *key;
	} rows[] = {
		{ " z Z ", "bind", "selinux" },
		{ " shared slave private rshared rslave rprivate ", "bind", "propagation" },
		{ " cached delegated consistent ", NULL, "consistency" },
	};
	pk_text_auto_t *word = pk_asprintf(" %s ", option);
	size_t i = 0;

	while (i < PK_COUNT(rows) && strstr(rows[i].options, word) == NULL)
		i++;
	if (i < PK_COUNT(rows))
		json_object_set_new(rows[i].group != NULL
					    ? value_ensure(mount, rows[i].group, json_object())
					    : mount,
				    rows[i].key, json_string(option));
	else if (strcmp(option, "ro") == 0 || strcmp(option, "rw") == 0)
		json_object_set_new(mount, "read_only", json_boolean(option[1] == 'o'));
	else if (strcmp(option, "nocopy") == 0)
		json_object_set_new(mount, "volume", json_pack("{sb}", "nocopy", true));
	else
		SOURCE_PROBLEM(s,
			       "'%.60s' is no option of a mount: write SOURCE:TARGET or "
			       "SOURCE:TARGET:ro, without a drive letter",
			       option);
}

static json_t *parse_mount(struct source *s, const char *text)
{
	char *copy = pk_strdup(text), *options = copy;
	const char *first = strsep(&options, ":"), *second = strsep(&options, ":");
	json_t *mount = second == NULL
				? json_pack("{ss ss}", "type", "volume", "target", first)
				: json_pack("{ss ss ss}", "type",
					    strchr("./~", *first) != NULL ? "bind" : "volume",
					    "source", first, "target", second);

	while (options != NULL)
		add_mount_option(s, mount, strsep(&options, ","));
	free(copy);
	return mount;
}

json_t *short_mount(struct source *s, json_t *value)
{
	json_auto_t *mount = json_is_string(value) ? parse_mount(s, json_string_value(value))
						   : json_copy(value);
	const char *from = value_str(mount, "source"), *target = value_str(mount, "target");
	bool is_bind = value_is(mount, "type", "bind");

	if (*target == '\0' || value_at(mount, "type") == NULL || (is_bind && *from == '\0')) {
		SOURCE_PROBLEM(s,
			       "write a mount as SOURCE:TARGET, or with type, source and target");
		return NULL;
	}
	if (*target == '/')
		json_object_set_new(mount, "target", source_resolve(s, target));
	if (is_bind && *from != '/')
		json_object_update_new(
			mount,
			json_pack("{so sb}", "source", source_resolve(s, from), "@relative", true));
	return json_incref(mount);
}

/* ---- others ---- */

/* The long form is NAME=ADDRESS. */
json_t *short_host(struct source *s, json_t *value)
{
	const char *text = json_string_value(value);
	json_t *hosts = json_array();

	DOC_MEMBERS (value, name, given) {
		json_auto_t *addresses = json_is_array(given) ? json_incref(given)
							      : json_pack("[O]", given);

		DOC_EACH (each, addresses)
			if (project_count(s->project, strlen(name)))
				json_array_append_new(
					hosts, json_is_string(each.at)
						       ? json_sprintf("%s=%s", name,
								      json_string_value(each.at))
						       : json_null());
	}
	const char *sign = text != NULL ? strpbrk(text, "=:") : NULL;
	if (sign != NULL)
		json_array_append_new(hosts,
				      json_sprintf("%.*s=%s", (int)(sign - text), text, sign + 1));
	else if (!json_is_object(value))
		SOURCE_PROBLEM(s, "write a host as NAME=ADDRESS");
	return hosts;
}

json_t *short_ulimit(struct source *s, json_t *value)
{
	json_t *limit = json_is_object(value) ? json_incref(value)
					      : json_pack("{sO sO}", "soft", value, "hard", value);

	if (value_at(limit, "soft") == NULL || value_at(limit, "hard") == NULL)
		SOURCE_PROBLEM(s, "write one number, or both soft and hard");
	return limit;
}

/* A service's use of a secret or a config. */
json_t *short_grant(struct source *s, json_t *value)
{
	json_t *grant = json_is_object(value) ? json_copy(value)
					      : json_pack("{sO}", "source", value);

	if (value_at(grant, "source") == NULL)
		SOURCE_PROBLEM(s, "write a name, or a mapping with source");
	else
		value_ensure(grant, "target", json_incref(value_at(grant, "source")));
	return grant;
}
