#include "universe/repository.h"

#include <fnmatch.h>
#include <stdio.h>

#include "api/json_tree.h"
#include "base/mem.h"
#include "base/opt.h"
#include "base/text.h"

struct repository {
	/* {NAME: {"summary": of the highest revision, "versions": {VERSION: {..., "text": DEFINITION}}}} */
	json_t *packages;
	size_t revisions, bytes, skipped;
	struct pk_err first_skipped;
	char warning[PK_ERR_TEXT_BYTES + 64];
};

struct repository *repository_new(void)
{
	struct repository *r = pk_alloc(sizeof(*r));

	r->packages = json_object();
	return r;
}

void repository_free(struct repository *r)
{
	if (r != NULL)
		json_decref(r->packages);
	free(r);
}

void repository_skip(struct repository *r, const char *where, const char *why)
{
	if (r->skipped++ == 0)
		pk_err_set(&r->first_skipped, PK_EINVAL, "%s: %s", where, why);
}

const char *repository_warning(struct repository *r)
{
	snprintf(r->warning, sizeof(r->warning), "%zu faulty %s left out: %s%s", r->skipped,
		 r->skipped == 1 ? "revision is" : "revisions are", r->first_skipped.text,
		 r->skipped > 1 ? ", and others" : "");
	return r->skipped > 0 ? r->warning : NULL;
}

static json_t *summary_of(const json_t *package)
{
	json_t *tags = value_at(package, "tags");

	return json_pack("{ss ss sI ss sb sb so sO*}", "name", value_str(package, "name"),
			 "currentVersion", value_str(package, "version"), "releaseVersion",
			 (json_int_t)value_int(package, "releaseVersion"), "description",
			 value_str(package, "description"), "framework",
			 value_flag(package, "framework"), "selected",
			 value_flag(package, "selected"), "tags",
			 tags != NULL ? json_incref(tags) : json_array(), "images",
			 value_at(package, "resource.images"));
}

static bool supersedes(const json_t *package, const json_t *known)
{
	return known == NULL ||
	       value_int(package, "releaseVersion") >= value_int(known, "releaseVersion");
}

static void insert(struct repository *r, const json_t *package, struct pk_bytes text)
{
	json_t *entry = value_ensure(r->packages, value_str(package, "name"), json_object());
	json_t *versions = value_ensure(entry, "versions", json_object());
	const char *version = value_str(package, "version");

	if (supersedes(package, value_at(entry, "summary")))
		json_object_set_new(entry, "summary", summary_of(package));
	if (supersedes(package, json_object_get(versions, version)))
		json_object_set_new(
			versions, version,
			json_pack("{ss sI sO* sO* so}", "version", version, "releaseVersion",
				  (json_int_t)value_int(package, "releaseVersion"), "upgradesFrom",
				  value_at(package, "upgradesFrom"), "downgradesTo",
				  value_at(package, "downgradesTo"), "text",
				  json_stringn_nocheck((const char *)text.data, text.len)));
	r->revisions++;
	r->bytes += text.len;
}

int repository_add(struct repository *r, const json_t *package, const char *where,
		   struct pk_err *err)
{
	struct pk_err fault = PK_ERR_INIT;
	struct pk_buf text = PK_BUF_INIT;

	if (package_check(package, &fault) == 0)
		value_format(package, &text);
	if (text.len > PACKAGE_BYTES_MAX)
		pk_err_set(&fault, PK_ELIMIT, "it has more than %u KiB", PACKAGE_BYTES_MAX >> 10);
	if (fault.code != 0)
		repository_skip(r, where, fault.text);
	else
		insert(r, package, pk_buf_bytes(&text));
	pk_buf_release(&text);
	if (r->revisions + r->skipped > REPOSITORY_REVISIONS_MAX || r->bytes > REPOSITORY_BYTES_MAX)
		return pk_err_set(err, PK_ELIMIT, "it has more than %d revisions or %u MiB",
				  REPOSITORY_REVISIONS_MAX, REPOSITORY_BYTES_MAX >> 20);
	return 0;
}

static json_t *parse_document(struct pk_bytes text, struct pk_err *err)
{
	json_t *document = NULL;
	json_error_t why = { 0 };

	if (pk_bytes_starts(text, pk_bytes_str("PK\3\4"))) {
		pk_err_set(err, PK_EINVAL, "it is a ZIP archive: unpack it, and add its directory");
		return NULL;
	}
	if (pk_text_unmark(&text, err) != 0)
		return NULL;
	int rc = json_tree_read(&document, text.len > 0 ? text : pk_bytes_str(""),
				REPOSITORY_VALUES_MAX, 0, &why);
	if (rc == PK_ELIMIT)
		pk_err_set(err, rc, "it has more than %d values", REPOSITORY_VALUES_MAX);
	else if (rc != 0)
		pk_err_set(err, PK_EINVAL, "it is not JSON, from line %d, column %d", why.line,
			   why.column);
	return document;
}

struct repository *repository_parse(struct pk_bytes text, struct pk_err *err)
{
	json_auto_t *document = parse_document(text, err);
	const json_t *packages = value_at(document, "packages");
	char where[PACKAGE_NAME_BYTES_MAX];

	if (document != NULL && !json_is_array(packages))
		pk_err_set(err, PK_EINVAL, "it is no repository, which is {\"packages\": [...]}");
	if (!json_is_array(packages))
		return NULL;
	struct repository *r = repository_new();
	for (size_t i = 0; i < json_array_size(packages); i++) {
		snprintf(where, sizeof(where), "packages(%zu)", i);
		if (repository_add(r, json_array_get(packages, i), where, err) != 0) {
			repository_free(r);
			return NULL;
		}
	}
	return r;
}

size_t repository_count(const struct repository *r)
{
	return json_object_size(r->packages);
}

size_t repository_bytes(const struct repository *r)
{
	return r->bytes;
}

json_t *repository_versions(const struct repository *r, const char *name)
{
	return value_at(json_object_get(r->packages, name), "versions");
}

static const json_t *revision_of(const struct repository *r, const char *name, const char *version)
{
	const json_t *entry = json_object_get(r->packages, name);

	return json_object_get(value_at(entry, "versions"),
			       version != NULL ? version
					       : value_str(entry, "summary.currentVersion"));
}

bool repository_has(const struct repository *r, const char *name, const char *version)
{
	return revision_of(r, name, version) != NULL;
}

json_t *repository_get(const struct repository *r, const char *name, const char *version)
{
	const char *text = value_text(revision_of(r, name, version), "text");

	return text != NULL ? value_parse(pk_bytes_str(text), NULL) : NULL;
}

json_t *repository_version_list(const struct repository *r, const char *name)
{
	json_t *list = json_object(), *revision;
	const char *version;

	json_object_foreach (repository_versions(r, name), version, revision)
		json_object_set_new(
			list, version,
			json_sprintf("%lld", (long long)value_int(revision, "releaseVersion")));
	return list;
}

static bool has_word(const char *text, const char *word)
{
	if (text == NULL)
		return false;
	return strchr(word, '*') != NULL ? fnmatch(word, text, FNM_CASEFOLD) == 0
					 : strcasestr(text, word) != NULL;
}

static bool is_found(const json_t *summary, const char *word)
{
	const json_t *tags = value_at(summary, "tags");

	for (size_t i = 0; i < json_array_size(tags); i++)
		if (has_word(json_string_value(json_array_get(tags, i)), word))
			return true;
	return has_word(value_str(summary, "name"), word) ||
	       (strchr(word, '*') == NULL && has_word(value_str(summary, "description"), word));
}

int repository_check_query(const char *query, struct pk_err *err)
{
	struct pk_strs words = pk_strs_split(query, " \t");
	size_t count = words.count;

	pk_strs_release(&words);
	if (count <= REPOSITORY_QUERY_WORDS_MAX && strlen(query) <= REPOSITORY_QUERY_BYTES_MAX)
		return 0;
	return pk_err_set(err, PK_ELIMIT, "a query has at most %d words and %d bytes",
			  REPOSITORY_QUERY_WORDS_MAX, REPOSITORY_QUERY_BYTES_MAX);
}

void repository_search(const struct repository *r, const char *query, json_t *found)
{
	struct pk_strs words = pk_strs_split(query, " \t");
	const char *name;
	json_t *entry;

	json_object_foreach (r->packages, name, entry) {
		bool matches = json_object_get(found, name) == NULL;

		for (size_t i = 0; matches && i < words.count; i++)
			matches = is_found(value_at(entry, "summary"), words.items[i]);
		if (!matches)
			continue;
		json_t *result = json_copy(value_at(entry, "summary"));
		json_object_set_new(result, "versions", repository_version_list(r, name));
		json_object_set_new(found, name, result);
	}
	pk_strs_release(&words);
}
