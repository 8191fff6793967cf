#include "survey/public.h"

static const struct public_row {
	const char *kinds, *ports, *what, *reason;
} rows[] = {
#define PUBLIC(...) { __VA_ARGS__ },
#define EXPOSURE(...)
#include "survey/public.tbl"
};

static const struct exposure exposures[] = {
#define PUBLIC(...)
#define EXPOSURE(...) { __VA_ARGS__ },
#include "survey/public.tbl"
};

/* Returns whether a list with spaces has the word. An entry that ends in "/" and a star covers what is below. */
static bool has_word(const char *list, const char *word)
{
	for (size_t len; (len = strcspn(list, " ")) > 0; list += len + (list[len] == ' ')) {
		bool is_subtree = len > 1 && list[len - 1] == '*';

		if (strncmp(list, word, len - is_subtree) == 0 && (is_subtree || word[len] == '\0'))
			return true;
	}
	return false;
}

bool public_allows(const char *kind, const char *port, const char *what)
{
	for (const struct public_row *r = rows; r < rows + PK_COUNT(rows); r++)
		if (has_word(r->kinds, kind) && has_word(r->ports, port) && has_word(r->what, what))
			return true;
	return false;
}

static void write_cell(const char *list, const char *quote, struct pk_buf *out)
{
	for (size_t len; (len = strcspn(list, " ")) > 0; list += len + (list[len] == ' '))
		pk_buf_printf(out, " %s%.*s%s%s", quote, (int)len, list, quote,
			      list[len] == ' ' ? "," : " |");
}

void public_write_table(struct pk_buf *out)
{
	pk_buf_add_str(out, "| daemon | port | what answers | why |\n|---|---|---|---|\n");
	for (const struct public_row *r = rows; r < rows + PK_COUNT(rows); r++) {
		bool is_whole = strcmp(r->what, "*") == 0;

		pk_buf_add_str(out, "|");
		write_cell(r->kinds, "", out);
		write_cell(r->ports, "", out);
		write_cell(is_whole ? "everything" : r->what, is_whole ? "" : "`", out);
		pk_buf_printf(out, " %s |\n", r->reason);
	}
}

const struct exposure *exposure_of(const char *kind, const char *port)
{
	for (const struct exposure *e = exposures; e < exposures + PK_COUNT(exposures); e++)
		if (strcmp(e->kind, kind) == 0 && has_word(e->ports, port))
			return e;
	return NULL;
}

bool exposure_is_answer(unsigned status)
{
	return status < 400 || status == 400 || status == 409 || status == 415 || status == 422;
}
