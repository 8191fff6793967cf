#include "logs/positions_io.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/mem.h"

struct position_text positions_load(const char *folder, const char *key)
{
	struct position_text saved = { "" };
	char *path = pk_asprintf("%s/%s", folder, key);
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd >= 0) {
		pk_ignore(read(fd, saved.text, sizeof(saved.text) - 1),
			  "the source then starts anew");
		close(fd);
	}
	free(path);
	saved.text[strcspn(saved.text, "\n")] = '\0';
	return saved;
}

static int save_one(const char *path, const char *text, struct pk_err *err)
{
	char sector[POSITION_BYTES];

	if (text == NULL)
		return unlink(path) == 0 || errno == ENOENT
			       ? 0
			       : pk_err_sys(err, errno, "remove %s", path);
	memset(sector, '\n', sizeof(sector));
	memcpy(sector, text, strnlen(text, sizeof(sector) - 1));
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600), rc = 0;

	if (fd < 0)
		return pk_err_sys(err, errno, "open %s", path);
	if (write(fd, sector, sizeof(sector)) < 0)
		rc = pk_err_sys(err, errno, "write %s", path);
	close(fd);
	return rc;
}

int positions_save(const char *folder, json_t *changes, struct pk_err *err)
{
	const char *key;
	json_t *text;
	void *next;
	int rc = 0;

	json_object_foreach_safe (changes, next, key, text) {
		char *path = pk_asprintf("%s/%s", folder, key);

		if (save_one(path, json_string_value(text), err) == 0)
			json_object_del(changes, key);
		else
			rc = err->code;
		free(path);
	}
	return rc;
}

void positions_list(const char *folder, struct pk_strs *keys)
{
	DIR *dir = opendir(folder);

	if (dir == NULL)
		return;
	for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
		if (e->d_name[0] != '.')
			pk_strs_add(keys, pk_bytes_str(e->d_name));
	}
	closedir(dir);
}
