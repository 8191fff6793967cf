#include "master/server/webui_io.h"

#include <errno.h>
#include <fts.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"

#define TOTAL_BYTES_MAX (64u << 20)
#define INDEX           "/index.html"

struct page {
	char *path; /* "/app/app.js" */
	struct pk_buf content;
};

struct webui {
	struct page *pages;
	size_t count, bytes;
};

static int add_page(struct webui *w, const char *file, const char *path, struct pk_err *err)
{
	w->pages = pk_realloc(w->pages, (w->count + 1) * sizeof(*w->pages));
	struct page *p = &w->pages[w->count++];
	*p = (struct page){ .path = pk_asprintf("/%s", path + strspn(path, "/")) };
	int rc = pk_file_read(file, TOTAL_BYTES_MAX - w->bytes, &p->content, err);
	w->bytes += p->content.len;
	return rc;
}

/* Hidden files and folders, such as .git, are left out. */
static int add_tree(struct webui *w, const char *dir, struct pk_err *err)
{
	FTS *tree = fts_open((char *[]){ (char *)dir, NULL }, FTS_LOGICAL, NULL);
	int rc = 0;

	if (tree == NULL)
		return pk_err_sys(err, errno, "read %s", dir);
	for (FTSENT *e; rc == 0 && (e = fts_read(tree)) != NULL;) {
		if (e->fts_level > 0 && e->fts_name[0] == '.')
			fts_set(tree, e, FTS_SKIP);
		else if (e->fts_info == FTS_F)
			rc = add_page(w, e->fts_accpath, e->fts_path + strlen(dir), err);
	}
	fts_close(tree);
	return rc;
}

struct webui *webui_load(const char *dir, struct pk_err *err)
{
	struct webui *w = pk_alloc(sizeof(*w));
	char *index = pk_asprintf("%s" INDEX, dir);
	int rc = access(index, R_OK) == 0 ? add_tree(w, dir, err)
					  : pk_err_sys(err, errno, "%s", index);

	free(index);
	if (rc == 0)
		return w;
	webui_free(w);
	return NULL;
}

void webui_free(struct webui *w)
{
	if (w == NULL)
		return;
	for (size_t i = 0; i < w->count; i++) {
		free(w->pages[i].path);
		pk_buf_release(&w->pages[i].content);
	}
	free(w->pages);
	free(w);
}

static const char *media_type(const char *path)
{
	static const char *const types[][2] = {
		{ ".html", "text/html" },    { ".js", "text/javascript" },
		{ ".css", "text/css" },      { ".json", "application/json" },
		{ ".svg", "image/svg+xml" }, { ".png", "image/png" },
		{ ".gif", "image/gif" },     { ".ico", "image/x-icon" },
	};
	const char *ending = strrchr(path, '.');

	for (size_t i = 0; ending != NULL && i < PK_COUNT(types); i++) {
		if (strcmp(ending, types[i][0]) == 0)
			return types[i][1];
	}
	return "application/octet-stream";
}

bool webui_serve(const struct webui *w, struct net_http_req *r, const char *path)
{
	if (strcmp(path, "/") == 0)
		path = INDEX;
	for (size_t i = 0; i < w->count; i++) {
		if (strcmp(w->pages[i].path, path) == 0) {
			net_http_reply(r, 200, media_type(path),
				       pk_buf_bytes(&w->pages[i].content));
			return true;
		}
	}
	return false;
}
