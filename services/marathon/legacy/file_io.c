/* The two kinds of file: a backup of Marathon, which libarchive reads from memory, and an export of znodes. */
#include <archive.h>
#include <archive_entry.h>

#include "base/base64.h"
#include "legacy/reader.h"

#define EXPORT_START "{\"paddock_export\":"
#define PIECE_BYTES  16384
#define SUBJECT      "the file"

/* ---- paddock zk export ---- */

static bool add_exported_node(struct legacy *l, const json_t *node)
{
	const json_t *text = value_at(node, "data");
	struct pk_buf data = PK_BUF_INIT;
	bool sound = value_text(node, "path") != NULL &&
		     pk_base64_decode(pk_bytes_str(value_str(node, "data_base64")), &data, NULL) ==
			     0;

	pk_buf_add(&data, json_string_value(text), json_string_length(text));
	if (sound)
		legacy_add_znode(l, value_text(node, "path"), pk_buf_bytes(&data));
	pk_buf_release(&data);
	return sound;
}

static void add_export(struct legacy *l, struct pk_bytes file)
{
	for (size_t number = 1; file.len > 0; number++) {
		const uint8_t *end = memchr(file.data, '\n', file.len);
		size_t len = end != NULL ? (size_t)(end - file.data) + 1 : file.len;
		json_auto_t *line = json_loadb((const char *)file.data, len, JSON_ALLOW_NUL, NULL);

		if (number == 1 ? value_int(line, "paddock_export") != 1
				: !add_exported_node(l, line)) {
			legacy_problem(l, SUBJECT, "line %zu is damaged, or has a later format",
				       number);
			return;
		}
		file = pk_bytes(file.data + len, file.len - len);
	}
}

/* ---- Marathon's backups ---- */

/* Java leaves out the seconds when they and their fraction are zero: "2021-03-04T05:06Z". Returns owned. */
static char *with_seconds(const char *version)
{
	size_t minutes_end = strlen("2021-03-04T05:06");

	if (strlen(version) > minutes_end && version[minutes_end] != ':')
		return pk_asprintf("%.*s:00%s", (int)minutes_end, version, version + minutes_end);
	return pk_strdup(version);
}

/* The path is CATEGORY/items/KEY or CATEGORY/versions/KEY/VERSION. */
static void add_member(struct legacy *l, const char *path, struct pk_bytes value)
{
	char *copy = pk_strdup(path), *rest = copy + (strncmp(path, "./", 2) == 0 ? 2 : 0);
	const char *category = strsep(&rest, "/"), *shelf = strsep(&rest, "/"),
		   *key = strsep(&rest, "/");

	if (key == NULL || strcmp(shelf, rest != NULL ? "versions" : "items") != 0) {
		legacy_problem(l, path, "a backup of Marathon has no such file");
	} else if (strcmp(category, LEGACY_VERSION_ENTRY) == 0) {
		legacy_add_entry(l, category, NULL, value);
	} else {
		char *name = pk_asprintf("%s/%s", category, key);
		char *version = rest != NULL ? with_seconds(rest) : NULL;

		legacy_add_entry(l, name, version, value);
		free(version);
		free(name);
	}
	free(copy);
}

static bool read_member(struct legacy *l, struct archive *a, struct archive_entry *entry)
{
	const char *path = archive_entry_pathname(entry);
	struct pk_buf value = PK_BUF_INIT;
	la_ssize_t got = 0;

	if (archive_entry_filetype(entry) == AE_IFDIR)
		return true;
	while (value.len <= LEGACY_VALUE_BYTES_MAX &&
	       (got = archive_read_data(a, pk_buf_reserve(&value, PIECE_BYTES), PIECE_BYTES)) > 0)
		value.len += (size_t)got;
	bool sound = got == 0 && path != NULL && archive_entry_filetype(entry) == AE_IFREG;
	if (sound)
		add_member(l, path, pk_buf_bytes(&value));
	pk_buf_release(&value);
	return sound && l->bytes <= LEGACY_BYTES_MAX;
}

static void add_backup(struct legacy *l, struct pk_bytes file)
{
	struct archive *a = archive_read_new();
	struct archive_entry *entry;

	archive_read_support_format_tar(a);
	archive_read_support_filter_gzip(a);
	int rc = archive_read_open_memory(a, file.data, file.len);
	while (rc == ARCHIVE_OK && (rc = archive_read_next_header(a, &entry)) == ARCHIVE_OK)
		rc = read_member(l, a, entry) ? ARCHIVE_OK : ARCHIVE_FATAL;
	if (rc != ARCHIVE_EOF)
		legacy_problem(
			l, SUBJECT,
			"it is damaged, or is neither a backup of Marathon nor the output of "
			"paddock zk export (%.100s)",
			archive_error_string(a) != NULL ? archive_error_string(a)
							: "an entry is too large, or is no file");
	archive_read_free(a);
}

void legacy_add_file(struct legacy *l, struct pk_bytes file)
{
	if (file.len == 0)
		legacy_problem(l, SUBJECT, "it is empty");
	else if (pk_bytes_starts(file, pk_bytes_str(EXPORT_START)))
		add_export(l, file);
	else if (l->kind == LEGACY_MARATHON)
		add_backup(l, file);
	else
		legacy_problem(l, SUBJECT,
			       "%s makes no backups: give the output of paddock zk export",
			       legacy_name(l->kind));
}
