#include "image/loader.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"

#define ENTRIES           "efi/loader/entries/"
#define ENTRY_DRAFT       "efi/loader/draft"
#define GRUBENV           "efi/grub/grubenv"
#define GRUBENV_BYTES     1024
#define CMDLINE           "proc/cmdline"
#define CMDLINE_BYTES_MAX 8192

/* The names of a slot's two files begin with these patterns. */
#define MAIN_ENTRY "[1-9]"
#define LAST_ENTRY "0."

/* Fills `found` with the slot's files of that kind. A rename that a power cut interrupted leaves two. */
static void entries_list(const char *kind, int slot, glob_t *found)
{
	char *pattern = pk_asprintf(ENTRIES "%s*%c[+.]*conf", kind, SLOT_LETTER(slot));

	*found = (glob_t){ 0 };
	pk_ignore(glob(pattern, 0, NULL, found), "the list stays empty");
	free(pattern);
}

/* Returns owned: the path of the slot's entry, or NULL. */
static char *entry_find(const char *kind, int slot)
{
	glob_t found;

	entries_list(kind, slot, &found);
	char *path = found.gl_pathc > 0 ? pk_strdup(found.gl_pathv[0]) : NULL;

	globfree(&found);
	return path;
}

static struct loader_entry entry_read(int slot)
{
	struct loader_entry entry = { .tries = TRIES_EMPTY };
	char *path = entry_find(MAIN_ENTRY, slot), *last = entry_find(LAST_ENTRY, slot);

	if (path != NULL) {
		const char *counter = strchr(path, '+');

		entry.sequence = strtoul(path + strlen(ENTRIES), NULL, 10);
		entry.tries = counter != NULL ? (int)strtol(counter, NULL, 10) : TRIES_GOOD;
	}
	if (last != NULL) {
		entry.sequence = strtoul(last + strlen(ENTRIES LAST_ENTRY), NULL, 10);
		entry.counts_boots = true;
		entry.out_of_boots = entry.tries == TRIES_SPENT;
		entry.tries = TRIES_GOOD;
	}
	free(last);
	free(path);
	return entry;
}

static int entries_remove(const char *kind, int slot, const char *except, struct pk_err *err)
{
	glob_t found;
	int rc = 0;

	entries_list(kind, slot, &found);
	for (size_t i = 0; i < found.gl_pathc && rc == 0; i++)
		if (strcmp(found.gl_pathv[i], except) != 0 && unlink(found.gl_pathv[i]) != 0)
			rc = pk_err_sys(err, errno, "remove %s", found.gl_pathv[i]);
	globfree(&found);
	return rc;
}

static int entry_draft(int slot, const char *more_lines, struct pk_err *err)
{
	char *text = pk_asprintf("title Paddock, slot %c\nefi /paddock/%c/kernel.efi\n%s",
				 SLOT_LETTER(slot), SLOT_LETTER(slot), more_lines);
	int rc = pk_file_replace(ENTRY_DRAFT, pk_bytes_str(text), 0600, true, err);

	free(text);
	return rc;
}

static int entry_write(int slot, struct loader_entry entry, struct pk_err *err)
{
	struct pk_buf path = PK_BUF_INIT;
	char *old = entry_find(MAIN_ENTRY, slot);
	int rc = old == NULL ? entry_draft(slot, "", err) : 0;

	pk_buf_printf(&path, ENTRIES "%lu%c", entry.sequence, SLOT_LETTER(slot));
	if (entry.tries != TRIES_GOOD)
		pk_buf_printf(&path, "+%d", entry.tries);
	pk_buf_add_str(&path, ".conf");
	if (rc == 0 && rename(old != NULL ? old : ENTRY_DRAFT, pk_buf_str(&path)) != 0)
		rc = pk_err_sys(err, errno, "rename to %s", pk_buf_str(&path));
	pk_buf_release(&path);
	free(old);
	return rc;
}

/* On FAT the size and first cluster of a renamed file are written with the file, not its folder. */
static int entries_sync(struct pk_err *err)
{
	int fd = open(ENTRIES, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int rc = fd >= 0 && syncfs(fd) == 0 && fsync(fd) == 0
			 ? 0
			 : pk_err_sys(err, errno, "sync " ENTRIES);

	if (fd >= 0)
		close(fd);
	return rc;
}

static int entry_create(const char *path, int slot, const char *more_lines, struct pk_err *err)
{
	int rc = entry_draft(slot, more_lines, err);

	if (rc == 0 && rename(ENTRY_DRAFT, path) != 0)
		rc = pk_err_sys(err, errno, "rename to %s", path);
	return rc != 0 ? rc : entries_sync(err);
}

/* An entry's options replace the kernel's own arguments, so they repeat those of this boot. */
static int last_entry_create(struct loader *l, int running, struct pk_err *err)
{
	struct pk_buf cmdline = PK_BUF_INIT;
	int rc = pk_file_read(CMDLINE, CMDLINE_BYTES_MAX, &cmdline, err);
	const char *arguments = pk_buf_str(&cmdline);
	char *line = pk_asprintf("options %.*s " LAST_BOOT_ARGUMENTS "\n",
				 (int)strcspn(arguments, "\n"), arguments);
	char *path = pk_asprintf(ENTRIES LAST_ENTRY "%lu%c.conf", l->entries[running].sequence,
				 SLOT_LETTER(running));

	if (rc == 0)
		rc = entry_create(path, running, line, err);
	l->entries[running].counts_boots = rc == 0;
	free(path);
	free(line);
	pk_buf_release(&cmdline);
	return rc;
}

/* The old file goes only when a new one is on the disk, because a power cut can spoil a rename. */
static int entry_renew(struct loader *l, int slot, struct pk_err *err)
{
	char *path = pk_asprintf(ENTRIES "%lu%c+%d.conf", l->entries[slot].sequence,
				 SLOT_LETTER(slot), BOOTS_MAX);
	int rc = entry_create(path, slot, "", err);

	if (rc == 0)
		rc = entries_remove(MAIN_ENTRY, slot, path, err);
	l->entries[slot].out_of_boots = false;
	free(path);
	return rc != 0 ? rc : entries_sync(err);
}

static int grubenv_tries(const char *text, int slot)
{
	const char key[] = { '\n', SLOT_LETTER(slot), '=', '\0' };
	const char *line = strstr(text, key);
	const char *value = line != NULL ? line + strlen(key) : "";

	if (*value >= '0' && *value <= '9')
		return *value - '0';
	return pk_bytes_starts(pk_bytes_str(value), pk_bytes_str("good")) ? TRIES_GOOD
									  : TRIES_EMPTY;
}

static int grubenv_read(struct loader *l, struct pk_err *err)
{
	struct pk_buf text = PK_BUF_INIT;
	int rc = pk_file_read(GRUBENV, GRUBENV_BYTES, &text, err);

	for (int slot = 0; slot < SLOT_COUNT; slot++)
		l->entries[slot].tries = grubenv_tries(pk_buf_str(&text), slot);
	l->entries[1].sequence = strstr(pk_buf_str(&text), "\nfirst=b") != NULL;
	pk_buf_release(&text);
	return rc;
}

/* In place: all that changes lies in the first sector, which a disk writes whole or not at all. */
static int grubenv_write(const struct loader *l, struct pk_err *err)
{
	struct pk_buf text = PK_BUF_INIT;
	int rc = 0;

	pk_buf_printf(&text, "# GRUB Environment Block\nfirst=%c\n",
		      SLOT_LETTER(l->entries[1].sequence > l->entries[0].sequence));
	for (int slot = 0; slot < SLOT_COUNT; slot++) {
		int tries = l->entries[slot].tries;

		if (tries >= 0)
			pk_buf_printf(&text, "%c=%d\n", SLOT_LETTER(slot), tries);
		else
			pk_buf_printf(&text, "%c=%s\n", SLOT_LETTER(slot),
				      tries == TRIES_GOOD ? "good" : "none");
	}
	while (text.len < GRUBENV_BYTES)
		pk_buf_add_str(&text, "#");

	int fd = open(GRUBENV, O_WRONLY | O_CLOEXEC);

	if (fd < 0 || write(fd, text.data, text.len) != GRUBENV_BYTES || fsync(fd) != 0)
		rc = pk_err_sys(err, errno, "write " GRUBENV);
	if (fd >= 0)
		close(fd);
	pk_buf_release(&text);
	return rc;
}

int loader_read(struct loader *l, struct pk_err *err)
{
	*l = (struct loader){ .grub = access(GRUBENV, F_OK) == 0 };
	if (l->grub)
		return grubenv_read(l, err);
	for (int slot = 0; slot < SLOT_COUNT; slot++)
		l->entries[slot] = entry_read(slot);
	return 0;
}

int loader_set(struct loader *l, int slot, int tries, struct pk_err *err)
{
	struct loader_entry *entry = &l->entries[slot];

	if (entry->tries == TRIES_EMPTY && tries != TRIES_EMPTY)
		entry->sequence = l->entries[!slot].sequence + 1;
	entry->tries = tries;
	if (l->grub)
		return grubenv_write(l, err);

	int rc = tries == TRIES_EMPTY ? entries_remove(MAIN_ENTRY, slot, "", err)
				      : entry_write(slot, *entry, err);

	if (rc == 0)
		rc = entries_remove(LAST_ENTRY, slot, "", err);
	entry->counts_boots = entry->out_of_boots = false;
	return rc != 0 ? rc : entries_sync(err);
}

int loader_renew(struct loader *l, int running, struct pk_err *err)
{
	const struct loader_entry *own = &l->entries[running], *other = &l->entries[!running];
	int rc = 0;

	if (l->grub)
		return grubenv_write(l, err); /* leaves out the variable that counts */
	if (own->tries != TRIES_GOOD)
		return 0;
	if (!own->counts_boots)
		rc = last_entry_create(l, running, err);
	if (rc == 0)
		rc = entry_renew(l, running, err);
	if (rc != 0 || !other->counts_boots)
		return rc;
	bool was_passed_over = other->sequence > own->sequence;

	if (was_passed_over && other->out_of_boots)
		return loader_set(l, !running, TRIES_SPENT, err);
	return was_passed_over || other->out_of_boots ? entry_renew(l, !running, err) : 0;
}
