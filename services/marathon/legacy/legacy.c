/* Finds a scheduler's state among znodes, and keeps its entries and the sentences of the report. */
#include <inttypes.h>

#include "legacy/reader.h"
#include "mesosproto/mesos.pb-c.h"

#define SENTENCES_MAX 200
#define STATE         "/state/"

const char *legacy_name(enum legacy_kind kind)
{
	static const char *const names[] = { [LEGACY_MARATHON] = "marathon",
					     [LEGACY_METRONOME] = "metronome",
					     [LEGACY_CHRONOS] = "chronos" };

	return names[kind];
}

struct legacy *legacy_new(enum legacy_kind kind)
{
	struct legacy *l = pk_alloc(sizeof(*l));

	*l = (struct legacy){ .kind = kind,
			      .znodes = json_object(),
			      .entries = json_object(),
			      .problems = json_array(),
			      .notes = json_array() };
	return l;
}

void legacy_free(struct legacy *l)
{
	if (l == NULL)
		return;
	json_decref(l->znodes);
	json_decref(l->entries);
	json_decref(l->problems);
	json_decref(l->notes);
	free(l->framework_id);
	free(l);
}

/* ---- the report ---- */

PK_PRINTF(3, 0)
static void add_sentence(json_t *list, const char *subject, const char *fmt, va_list args)
{
	struct pk_buf text = PK_BUF_INIT;

	if (json_array_size(list) == SENTENCES_MAX)
		json_array_append_new(list, json_string("There are more, which are not listed."));
	if (json_array_size(list) > SENTENCES_MAX)
		return;
	pk_buf_printf(&text, "%.300s: ", subject);
	pk_buf_vprintf(&text, fmt, args);
	json_array_append_new(list, value_string(pk_buf_str(&text)));
	pk_buf_release(&text);
}

void legacy_problem(struct legacy *l, const char *subject, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	add_sentence(l->problems, subject, fmt, args);
	va_end(args);
}

void legacy_note(struct legacy *l, const char *subject, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	add_sentence(l->notes, subject, fmt, args);
	va_end(args);
}

/* ---- entries ---- */

static void keep(struct legacy *l, json_t *table, const char *name, struct pk_bytes value)
{
	bool fitted = l->bytes <= LEGACY_BYTES_MAX;

	l->bytes += value.len + strlen(name);
	if (l->bytes <= LEGACY_BYTES_MAX)
		json_object_set_new_nocheck(
			table, name,
			json_stringn_nocheck(value.len > 0 ? (const char *)value.data : "",
					     value.len));
	else if (fitted)
		legacy_problem(l, name, "the state has more than %u MiB", LEGACY_BYTES_MAX >> 20);
}

static struct pk_bytes bytes_of(const json_t *string)
{
	return pk_bytes(json_string_value(string), json_string_length(string));
}

void legacy_add_entry(struct legacy *l, const char *name, const char *version,
		      struct pk_bytes value)
{
	int64_t ms = version != NULL ? stamp_parse(version) : 0;

	l->has_entries = true;
	if (value.len == 0)
		return;
	if (version != NULL && ms <= 0) {
		legacy_problem(l, name, "the version '%.60s' is not a time", version);
		return;
	}
	if (strchr(name, '@') != NULL) {
		legacy_problem(l, name, "this is not a name that %s gives", legacy_name(l->kind));
		return;
	}
	char *full = ms != 0 ? pk_asprintf("%s@%" PRId64, name, ms) : pk_strdup(name);
	if (json_object_get(l->entries, full) != NULL)
		legacy_problem(l, name, "it is stored twice");
	keep(l, l->entries, full, value);
	free(full);
}

struct pk_bytes legacy_entry(const struct legacy *l, const char *name)
{
	return bytes_of(json_object_get(l->entries, name));
}

const char *legacy_key(const char *name, const char *prefix)
{
	size_t len = strlen(prefix);

	return strncmp(name, prefix, len) == 0 && strchr(name, '@') == NULL ? name + len : NULL;
}

/* ---- znodes ---- */

void legacy_add_znode(struct legacy *l, const char *path, struct pk_bytes data)
{
	PK_ASSERT(!l->sorted);
	if (strstr(path, STATE) != NULL)
		keep(l, l->znodes, path, data);
}

/* Returns the length of the path up to and with STATE, if it names a node that only this scheduler's state has. */
static size_t root_len(const struct legacy *l, const char *path)
{
	static const char *const landmarks[][2] = {
		[LEGACY_MARATHON] = { STATE LEGACY_VERSION_ENTRY, STATE "framework-id" },
		[LEGACY_METRONOME] = { STATE "job-specs", STATE "framework-id" },
		[LEGACY_CHRONOS] = { STATE "frameworkId", STATE "frameworkId" },
	};
	size_t len = strlen(path);

	for (size_t k = 0; k < PK_COUNT(landmarks[0]); k++) {
		size_t tail = strlen(landmarks[l->kind][k]);

		if (len >= tail && strcmp(path + len - tail, landmarks[l->kind][k]) == 0)
			return len - tail + strlen(STATE);
	}
	return 0;
}

/* Returns owned: the path of the state with its last slash, or NULL if there is none. */
static char *find_root(struct legacy *l)
{
	char *root = NULL;
	const char *path;
	json_t *data;

	json_object_foreach (l->znodes, path, data) {
		size_t len = root_len(l, path);

		if (len > 0 && root == NULL)
			root = pk_strndup(path, len);
		else if (len > 0 && (len != strlen(root) || strncmp(path, root, len) != 0))
			legacy_problem(
				l, path,
				"there is another state in %.200s: name the path of one scheduler",
				root);
	}
	return root;
}

static void add_storage_version(struct legacy *l, struct pk_bytes data)
{
	struct pk_buf bare = PK_BUF_INIT;

	if (legacy_unwrap(l, LEGACY_VERSION_ENTRY, data, &bare))
		legacy_add_entry(l, LEGACY_VERSION_ENTRY, NULL, pk_buf_bytes(&bare));
	pk_buf_release(&bare);
}

/* The path is CATEGORY/BUCKET/KEY or CATEGORY/BUCKET/KEY/VERSION. Folders have no data. */
static void add_bucketed(struct legacy *l, const char *path, struct pk_bytes data)
{
	char *copy = pk_strdup(path), *rest = copy;
	const char *category = strsep(&rest, "/"), *bucket = strsep(&rest, "/");
	const char *key = strsep(&rest, "/");

	if (key != NULL && strlen(bucket) == 1) {
		char *name = pk_asprintf("%s/%s", category, key);

		legacy_add_entry(l, name, rest, data);
		free(name);
	} else if (data.len > 0) {
		legacy_problem(l, path, "this node is unknown");
	}
	free(copy);
}

static void add_state_node(struct legacy *l, const char *path, struct pk_bytes data)
{
	if (strcmp(path, "migration-in-progress") == 0)
		legacy_problem(
			l, path,
			"an upgrade of the state has not ended: let the old scheduler finish it");
	else if (l->kind == LEGACY_CHRONOS ||
		 (l->kind == LEGACY_METRONOME && legacy_key(path, "job-") != NULL))
		legacy_add_entry(l, path, NULL, data);
	else if (strcmp(path, LEGACY_VERSION_ENTRY) == 0)
		add_storage_version(l, data);
	else
		add_bucketed(l, path, data);
}

static void sort_znodes(struct legacy *l)
{
	char *root = find_root(l);
	const char *path;
	json_t *data;

	if (root != NULL && l->bytes <= LEGACY_BYTES_MAX) {
		l->bytes = 0; /* the same values are counted again */
		l->has_entries = true;
		json_object_foreach (l->znodes, path, data) {
			if (strncmp(path, root, strlen(root)) == 0)
				add_state_node(l, path + strlen(root), bytes_of(data));
		}
	}
	json_object_clear(l->znodes);
	free(root);
}

/* ---- the document ---- */

static json_t *read_framework_id(struct legacy *l)
{
	const char *name = l->kind == LEGACY_CHRONOS ? "frameworkId" : "framework-id/id";

	if (legacy_entry(l, name).len == 0) {
		legacy_problem(l, name,
			       "it is missing, so the old scheduler has no framework to take over");
		return NULL;
	}
	return l->kind == LEGACY_CHRONOS
		       ? legacy_decode_wrapped(l, name, &mesos__framework_id__descriptor)
		       : legacy_decode(l, name, &mesos__framework_id__descriptor,
				       legacy_entry(l, name));
}

const char *legacy_framework_id(struct legacy *l)
{
	if (l->sorted)
		return l->framework_id;
	l->sorted = true;
	sort_znodes(l);
	if (!l->has_entries && json_array_size(l->problems) == 0)
		legacy_problem(l, "the source",
			       "it holds no state of %s: check the path or the file",
			       legacy_name(l->kind));
	json_auto_t *id = l->has_entries ? read_framework_id(l) : NULL;
	if (id != NULL)
		l->framework_id = pk_strdup(value_str(id, "value"));
	return l->framework_id;
}

json_t *legacy_read(struct legacy *l, json_t *framework)
{
	static void (*const readers[])(struct legacy *, json_t *) = {
		[LEGACY_MARATHON] = legacy_read_marathon,
		[LEGACY_METRONOME] = legacy_read_metronome,
		[LEGACY_CHRONOS] = legacy_read_chronos,
	};
	json_t *document = json_pack("{si ss so* sO* sO sO}", "format", 1, "source",
				     legacy_name(l->kind), "frameworkId",
				     value_string(legacy_framework_id(l)), "framework", framework,
				     "problems", l->problems, "notes", l->notes);

	if (l->has_entries)
		readers[l->kind](l, document);
	return document;
}
