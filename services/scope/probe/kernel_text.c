#include "probe/kernel_text.h"

#include <ctype.h>

#define PF_KTHREAD        0x00200000u
#define DISK_SECTOR_BYTES 512 /* whatever the disk's own */

/* The fields of /proc/PID/stat, numbered as in proc(5). */
enum {
	STAT_PPID = 4,
	STAT_FLAGS = 9,
	STAT_UTIME = 14,
	STAT_STIME,
	STAT_THREADS = 20,
	STAT_START = 22,
	STAT_RSS = 24,
};

/* Removes the first word of the line from *at, and returns it. The word is empty at the end of the line. */
static struct pk_bytes next_word(const char **at)
{
	const char *word = *at + strspn(*at, " \t");

	*at = word + strcspn(word, " \t\n");
	return pk_bytes(word, (size_t)(*at - word));
}

static uint64_t next_number(const char **at)
{
	struct pk_bytes word = next_word(at);
	uint64_t value = 0;

	for (size_t i = 0; i < word.len && word.data[i] >= '0' && word.data[i] <= '9'; i++)
		value = value * 10 + (word.data[i] - '0');
	return value;
}

static uint64_t number_at(const char *at, unsigned index)
{
	while (index-- > 0)
		next_word(&at);
	return next_number(&at);
}

bool process_stat_parse(const char *text, struct process_stat *out)
{
	/* The name may itself hold blanks and parentheses. */
	const char *name = strchr(text, '('), *at = strrchr(text, ')');
	uint64_t field[STAT_RSS + 1];

	if (name == NULL || at == NULL || at < name || strlen(at) < strlen(") S"))
		return false;
	size_t name_bytes = (size_t)(at - name - 1);
	char state = at[2];

	at += strlen(") S");
	for (int i = STAT_PPID; i <= STAT_RSS; i++)
		field[i] = next_number(&at);
	*out = (struct process_stat){
		.has_ended = (state == 'Z' || state == 'X') && field[STAT_THREADS] <= 1,
		.is_kernel_thread = (field[STAT_FLAGS] & PF_KTHREAD) != 0,
		.parent = (int)(field[STAT_PPID] & INT32_MAX),
		.cpu_ticks = field[STAT_UTIME] + field[STAT_STIME],
		.threads = field[STAT_THREADS],
		.start_ticks = field[STAT_START],
		.rss_pages = field[STAT_RSS],
	};
	memcpy(out->comm, name + 1,
	       name_bytes < PROCESS_COMM_BYTES ? name_bytes : PROCESS_COMM_BYTES - 1);
	return true;
}

const char *text_next_line(const char *line)
{
	const char *end = strchr(line, '\n');

	return end != NULL && end[1] != '\0' ? end + 1 : NULL;
}

uint64_t text_number(const char *text, const char *key, unsigned index)
{
	size_t key_bytes = strlen(key);

	for (const char *line = text; line != NULL; line = text_next_line(line))
		if (strncmp(line, key, key_bytes) == 0)
			return number_at(line + key_bytes, index);
	return 0;
}

static bool copy_name(struct pk_bytes word, char name[DEVICE_NAME_BYTES])
{
	if (word.len == 0 || word.len >= DEVICE_NAME_BYTES)
		return false;
	memcpy(name, word.data, word.len);
	name[word.len] = '\0';
	return true;
}

bool interface_line_parse(const char *line, char name[DEVICE_NAME_BYTES], struct traffic *out)
{
	const char *word = line + strspn(line, " "), *colon = word + strcspn(word, ":\n");

	if (*colon != ':' || !copy_name(pk_bytes(word, (size_t)(colon - word)), name))
		return false;
	*out = (struct traffic){ number_at(colon + 1, 0), number_at(colon + 1, 8) };
	return true;
}

bool disk_line_parse(const char *line, char name[DEVICE_NAME_BYTES], struct traffic *out)
{
	next_word(&line); /* the major and the minor number */
	next_word(&line);
	if (!copy_name(next_word(&line), name))
		return false;
	*out = (struct traffic){ number_at(line, 2) * DISK_SECTOR_BYTES,
				 number_at(line, 6) * DISK_SECTOR_BYTES };
	return true;
}

struct traffic cgroup_traffic_parse(const char *text)
{
	struct traffic sum = { 0 };

	for (const char *line = text; line != NULL; line = text_next_line(line)) {
		struct pk_bytes word;

		for (const char *at = line; (word = next_word(&at)).len > 0;) {
			if (pk_bytes_starts(word, pk_bytes_str("rbytes=")))
				sum.in += number_at((const char *)word.data + strlen("rbytes="), 0);
			else if (pk_bytes_starts(word, pk_bytes_str("wbytes=")))
				sum.out += number_at((const char *)word.data + strlen("wbytes="),
						     0);
			else if (pk_bytes_is(word, "Read"))
				sum.in += next_number(&at);
			else if (pk_bytes_is(word, "Write"))
				sum.out += next_number(&at);
		}
	}
	return sum;
}

void local_addresses_parse(const char *text, struct pk_buf *out)
{
	struct pk_bytes leaf = PK_BYTES_NONE;

	for (const char *line = text; line != NULL; line = text_next_line(line)) {
		const char *at = line;
		struct pk_bytes first = next_word(&at), second = next_word(&at);

		if (pk_bytes_is(first, "Local:")) /* this table repeats the main one */
			break;
		if (pk_bytes_is(first, "|--")) {
			leaf = second;
		} else if (pk_bytes_is(first, "/32") && pk_bytes_is(next_word(&at), "LOCAL") &&
			   leaf.len > 0 && !pk_bytes_starts(leaf, pk_bytes_str("127."))) {
			pk_buf_add_bytes(out, leaf);
			pk_buf_add_u8(out, '\0');
		}
	}
}

/* ---- cgroups --------------------------------------------------------------------------------- */

bool comma_list_has(struct pk_bytes list, const char *word)
{
	for (size_t from = 0, to = 0; to < list.len; from = ++to) {
		while (to < list.len && list.data[to] != ',')
			to++;
		if (pk_bytes_is(pk_bytes(list.data + from, to - from), word))
			return true;
	}
	return false;
}

struct pk_bytes cgroup_path_of(const char *text, const char *controller)
{
	for (const char *line = text; line != NULL; line = text_next_line(line)) {
		const char *list = line + strcspn(line, ":\n");

		if (*list++ != ':')
			continue;
		struct pk_bytes names = pk_bytes(list, strcspn(list, ":\n"));

		if (list[names.len] == ':' &&
		    (controller[0] == '\0' ? names.len == 0 : comma_list_has(names, controller)))
			return pk_bytes(list + names.len + 1, strcspn(list + names.len + 1, "\n"));
	}
	return PK_BYTES_NONE;
}

struct pk_bytes cgroup_last_container_id(struct pk_bytes *path)
{
	while (path->len > 0) {
		size_t end = path->len;

		while (path->len > 0 && isxdigit(path->data[path->len - 1]))
			path->len--;
		if (end - path->len == CONTAINER_ID_BYTES)
			return pk_bytes(path->data + path->len, CONTAINER_ID_BYTES);
		if (end == path->len)
			path->len--;
	}
	return PK_BYTES_NONE;
}

bool cgroup_pod_uid(struct pk_bytes path, char out[POD_UID_TEXT_BYTES])
{
	/* A static pod's UID is a digest of 32 digits. systemd's driver writes a hyphen as an underscore. */
	for (size_t at = 0; at + strlen("/pod") < path.len; at++) {
		const uint8_t *uid = path.data + at + strlen("/pod");
		size_t len = 0, room = path.len - at - strlen("/pod");

		if (memcmp(path.data + at, "/pod", 4) != 0 &&
		    memcmp(path.data + at, "-pod", 4) != 0)
			continue;
		while (len < room && (isxdigit(uid[len]) || uid[len] == '-' || uid[len] == '_'))
			len++;
		if (len != POD_UID_TEXT_BYTES - 1 && len != 32)
			continue;
		for (size_t i = 0; i < len; i++)
			out[i] = uid[i] == '_' ? '-' : (char)uid[i];
		out[len] = '\0';
		return true;
	}
	return false;
}

bool cgroup_mount_parse(const char *line, struct cgroup_mount *out)
{
	struct pk_bytes word;

	for (int i = 0; i < 3; i++) /* the ids of the mount, its parent and its device */
		next_word(&line);
	out->root = next_word(&line);
	out->point = next_word(&line);
	while ((word = next_word(&line)).len > 0 && !pk_bytes_is(word, "-"))
		continue;
	struct pk_bytes type = next_word(&line);

	next_word(&line); /* the source */
	out->options = pk_bytes_is(type, "cgroup") ? next_word(&line) : PK_BYTES_NONE;
	return out->options.len > 0 || pk_bytes_is(type, "cgroup2");
}
