/* The admission policy as people write it, and the answer of the outside service. */
#include "auth/admission.h"
#include "base/mem.h"
#include "base/url.h"

#define REASON_BYTES_MAX 400
#define PORT_MIN         1024
#define NAMES(name)                                                                                \
	{                                                                                          \
		name, .type = SCHEMA_TEXT, .shape = SCHEMA_LIST, .items_max = ADMISSION_ITEMS_MAX  \
	}

static const struct schema_field rule_fields[] = {
	{ "description", .type = SCHEMA_TEXT },
	NAMES("users"),
	NAMES("groups"),
	NAMES("paths"),
	{ "privileged", .type = SCHEMA_BOOL },
	{ "extraMemory", .type = SCHEMA_BOOL },
	NAMES("runAs"),
	NAMES("hostPaths"),
	NAMES("readOnlyHostPaths"),
	NAMES("volumes"),
	NAMES("registries"),
	NAMES("ports"),
	{ 0 },
};

static const struct schema_field webhook_fields[] = {
	{ "url", .type = SCHEMA_TEXT, .required = true },
	{ "ca", .type = SCHEMA_TEXT },
	{ "timeoutSeconds", .type = SCHEMA_REAL, .dflt = "10", .least = 0.1, .most = 25 },
	{ "onFailure", .type = SCHEMA_TEXT, .words = "refuse|allow", .dflt = "\"refuse\"" },
	{ 0 },
};

static const struct schema_field policy_fields[] = {
	{ "format", .type = SCHEMA_INT, .dflt = "1", .least = 1 },
	{ "registries", .type = SCHEMA_TEXT, .shape = SCHEMA_LIST, .dflt = "[\"*\"]",
	  .items_max = ADMISSION_ITEMS_MAX },
	{ "rules", .type = SCHEMA_OBJECT, .fields = rule_fields, .shape = SCHEMA_LIST, .dflt = "[]",
	  .items_max = ADMISSION_RULES_MAX },
	{ "webhook", .type = SCHEMA_OBJECT, .fields = webhook_fields },
	{ 0 },
};

/* Each of these returns the cure for an entry that could never match as its author meant, or NULL. */
typedef const char *doubt_f(const char *entry);

static const char *doubt_name(const char *name)
{
	if (*name == '\0')
		return "must not be empty";
	return strchr(name, '*') != NULL
		       ? "must be a name: to match everybody, leave users and groups out"
		       : NULL;
}

static const char *doubt_pattern(const char *pattern)
{
	const char *star = strchr(pattern, '*');

	if (*pattern == '\0')
		return "must not be empty";
	return star != NULL && star[1] != '\0' ? "may have * only at its end" : NULL;
}

static const char *doubt_path(const char *path)
{
	char *closed = pk_asprintf("%s/", path);
	bool plain = strstr(path, "//") == NULL && strstr(closed, "/./") == NULL &&
		     strstr(closed, "/../") == NULL;

	free(closed);
	if (strchr(path, '*') != NULL)
		return "must not contain *: a path also stands for everything below it";
	return *path == '/' && plain ? NULL : "must begin with /, and contain no ., .. or //";
}

static const char *doubt_registry(const char *registry)
{
	size_t host_len = strcspn(registry, "/");

	if (strcmp(registry, "*") == 0)
		return NULL;
	if (strstr(registry, "://") != NULL)
		return "must have no scheme: write HOST[:PORT][/PATH]";
	if (strstr(registry, "//") != NULL)
		return "must not contain //";
	if (strpbrk(registry, "*@ ") != NULL || strchr(registry + host_len, ':') != NULL)
		return "must be * or HOST[:PORT][/PATH], without a tag or a wildcard";
	if (strcspn(registry, ".:") >= host_len &&
	    !pk_bytes_is(pk_bytes(registry, host_len), "localhost"))
		return "must begin with a registry's host, as in docker.io/library";
	return NULL;
}

bool admission_read_ports(const char *entry, long *first, long *last)
{
	char *end;

	*first = *last = strtol(entry, &end, 10);
	if (*end == '-')
		*last = strtol(end + 1, &end, 10);
	return *end == '\0' && *first >= PORT_MIN && *first <= *last && *last <= UINT16_MAX;
}

static const char *doubt_ports(const char *entry)
{
	long first, last;

	return admission_read_ports(entry, &first, &last)
		       ? NULL
		       : "must be PORT or FIRST-LAST, from 1024 to 65535";
}

/* Returns an owned copy of a policy in which each single port is a text, as a range is. */
static json_t *with_ports_as_texts(const json_t *written)
{
	json_t *copy = json_deep_copy(written), *rules = value_at(copy, "rules"), *port;
	size_t i;

	for (size_t k = 0; k < json_array_size(rules); k++) {
		json_t *ports = value_at(json_array_get(rules, k), "ports");

		json_array_foreach (ports, i, port)
			if (json_is_integer(port))
				json_array_set_new(ports, i,
						   json_sprintf("%" JSON_INTEGER_FORMAT,
								json_integer_value(port)));
	}
	return copy;
}

/* Checks each entry of a list, and removes a slash at the end of a path or a registry. */
static void check_list(const json_t *holder, const char *name, doubt_f *doubt, struct faults *f)
{
	json_t *list = json_object_get(holder, name), *entry;
	bool has_paths = doubt == doubt_path || doubt == doubt_registry;
	size_t k;

	json_array_foreach (list, k, entry) {
		const char *text = json_string_value(entry);
		const char *cure = text != NULL ? doubt(text) : NULL;
		size_t len = json_string_length(entry), mark = faults_enter(f, "/%s(%zu)", name, k);

		if (cure != NULL)
			faults_add(f, "", "'%.100s' %s", text, cure);
		else if (has_paths && text != NULL && len > 1 && text[len - 1] == '/')
			json_array_set_new(list, k, json_stringn(text, len - 1));
		faults_leave(f, mark);
	}
}

static void check_rule(const json_t *rule, struct faults *f)
{
	static const struct {
		const char *name;
		doubt_f *doubt;
		bool grants;
	} lists[] = {
		{ "users", doubt_name, false },     { "groups", doubt_name, false },
		{ "paths", doubt_path, false },     { "runAs", doubt_pattern, true },
		{ "hostPaths", doubt_path, true },  { "readOnlyHostPaths", doubt_path, true },
		{ "volumes", doubt_pattern, true }, { "registries", doubt_registry, true },
		{ "ports", doubt_ports, true },
	};
	bool grants = value_flag(rule, "privileged") || value_flag(rule, "extraMemory");

	for (size_t k = 0; k < PK_COUNT(lists); k++) {
		const json_t *list = json_object_get(rule, lists[k].name);

		check_list(rule, lists[k].name, lists[k].doubt, f);
		grants |= lists[k].grants && json_array_size(list) > 0;
		if (!lists[k].grants && list != NULL && json_array_size(list) == 0)
			faults_add(f, "", "has an empty list of %s: name some, or remove the key",
				   lists[k].name);
	}
	if (!grants)
		faults_add(
			f, "",
			"grants nothing, and a rule cannot forbid: add privileged, runAs, "
			"hostPaths, readOnlyHostPaths, extraMemory, ports, volumes or registries");
}

/* A YAML key without a value is null, which must not turn a rule for some into a rule for all. */
static void check_no_nulls(const json_t *written, struct faults *f)
{
	const char *key;
	json_t *value;

	json_object_foreach ((json_t *)written, key, value) {
		if (json_is_null(value))
			faults_add(f, "", "has no value for %.60s: give one, or remove the key",
				   key);
	}
}

static void check_webhook(const json_t *webhook, struct faults *f)
{
	const char *text = value_text(webhook, "url"), *ca = value_text(webhook, "ca");
	struct pk_url url;

	if (text != NULL &&
	    (!pk_url_parse(text, &url) || !url.https || strpbrk(text, " \t\r\n") != NULL))
		faults_add(f, "/webhook/url", "must be https://HOST[:PORT][/PATH]");
	else if (text != NULL && url.login.len > 0)
		faults_add(f, "/webhook/url",
			   "must contain no password, because every daemon receives the policy");
	if (ca != NULL && (strstr(ca, "-----BEGIN CERTIFICATE-----") == NULL ||
			   strstr(ca, "PRIVATE KEY") != NULL))
		faults_add(f, "/webhook/ca",
			   "must be the text of a PEM certificate, not a file name or a key");
}

json_t *admission_read(const json_t *in, struct faults *f)
{
	json_auto_t *uniform = with_ports_as_texts(in);

	f->strict = true;
	json_t *policy = schema_read(policy_fields, uniform, f), *rules = value_at(policy, "rules"),
	       *rule;
	size_t k;

	if (value_int(policy, "format") > ADMISSION_FORMAT)
		faults_add(f, "/format", "is %d, and this version of Paddock reads only format %d",
			   (int)value_int(policy, "format"), ADMISSION_FORMAT);
	check_no_nulls(in, f);
	check_list(policy, "registries", doubt_registry, f);
	json_array_foreach (rules, k, rule) {
		size_t mark = faults_enter(f, "/rules(%zu)", k);

		check_no_nulls(json_array_get(value_at(in, "rules"), k), f);
		if (json_is_object(rule))
			check_rule(rule, f);
		faults_leave(f, mark);
	}
	check_webhook(value_at(policy, "webhook"), f);
	return policy;
}

json_t *admission_default(void)
{
	json_auto_t *empty = json_object();
	struct faults f = { 0 };
	json_t *policy = admission_read(empty, &f);

	PK_ASSERT(f.count == 0);
	return policy;
}

/* Returns owned: the start of a text in UTF-8, with spaces in place of control characters. */
static char *one_line(const char *text)
{
	size_t len = strnlen(text, REASON_BYTES_MAX);

	while (len > 0 && ((unsigned char)text[len] & 0xc0) == 0x80)
		len--;
	char *line = pk_strndup(text, len);
	for (char *c = line; *c != '\0'; c++)
		if ((unsigned char)*c < ' ' || *c == 0x7f)
			*c = ' ';
	return line;
}

enum admission_verdict admission_read_answer(unsigned status, struct pk_bytes body,
					     struct pk_err *why)
{
	json_auto_t *answer = status == 200 ? value_parse(body, NULL) : NULL;

	if (status != 200) {
		pk_err_set(why, PK_EPROTO, "it answered with status %u", status);
		return ADMISSION_UNANSWERED;
	}
	if (!json_is_boolean(value_at(answer, "allowed"))) {
		pk_err_set(why, PK_EPROTO, "its answer is not JSON with the boolean \"allowed\"");
		return ADMISSION_UNANSWERED;
	}
	if (value_flag(answer, "allowed"))
		return ADMISSION_ALLOWED;
	char *reason = one_line(value_str(answer, "reason"));
	pk_err_set(why, PK_EAUTH, "%s", *reason != '\0' ? reason : "it gave no reason");
	free(reason);
	return ADMISSION_REFUSED;
}
