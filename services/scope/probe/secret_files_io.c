#include "probe/secret_files_io.h"

#include <dirent.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/mem.h"

#define NS_PER_SECOND 1000000000u

void secret_files_open(struct secret_files *s, const char *container_dir)
{
	secret_files_close(s);
	s->dir = pk_asprintf("%s/secrets", container_dir);
}

static uint64_t version_of(DIR *files)
{
	uint64_t sum = 0;
	struct stat info;

	for (const struct dirent *e; (e = readdir(files)) != NULL;)
		if (e->d_name[0] != '.' && fstatat(dirfd(files), e->d_name, &info, 0) == 0)
			sum += (uint64_t)info.st_mtim.tv_sec * NS_PER_SECOND +
			       (uint64_t)info.st_mtim.tv_nsec + (uint64_t)info.st_size;
	return sum;
}

static void learn_file(const char *dir, const char *name, struct mask *m)
{
	char *path = pk_asprintf("%s/%s", dir, name);
	struct pk_buf content = PK_BUF_INIT;

	pk_buf_add_str(&content, "SECRET=");
	if (pk_file_read(path, MASK_KNOWN_BYTES_MAX, &content, NULL) == 0)
		mask_learn_variable(m, pk_buf_str(&content));
	pk_buf_release(&content);
	free(path);
}

void secret_files_learn(struct secret_files *s, struct mask *m)
{
	DIR *files = s->dir != NULL ? opendir(s->dir) : NULL;

	if (files == NULL)
		return;
	uint64_t version = version_of(files);

	rewinddir(files);
	for (const struct dirent *e; version != s->version && (e = readdir(files)) != NULL;)
		if (e->d_name[0] != '.')
			learn_file(s->dir, e->d_name, m);
	s->version = version;
	closedir(files);
}

void secret_files_close(struct secret_files *s)
{
	free(s->dir);
	*s = (struct secret_files){ 0 };
}
