#include "cli/zk/words.h"

static bool is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

const char *words_take(const char *at, const char *ends, struct pk_buf *word)
{
	char quote = '\0';

	for (; *at != '\0' && (quote != '\0' || strchr(ends, *at) == NULL); at++) {
		if (*at == quote) {
			quote = '\0';
		} else if (quote == '\0' && (*at == '\'' || *at == '"')) {
			quote = *at;
		} else {
			if (*at == '\\' && quote != '\'' && at[1] != '\0')
				at++;
			pk_buf_add(word, at, 1);
		}
	}
	return quote == '\0' ? at : NULL;
}

int words_split(const char *line, struct pk_strs *out, struct pk_err *err)
{
	pk_buf_auto_t word = PK_BUF_INIT;

	while (line != NULL) {
		while (is_blank(*line))
			line++;
		if (*line == '\0' || *line == '#')
			break;
		pk_buf_clear(&word);
		line = words_take(line, WORDS_BLANKS, &word);
		if (line != NULL)
			pk_strs_add(out, pk_buf_bytes(&word));
	}
	return line != NULL ? 0 : pk_err_set(err, PK_EINVAL, "a quote is not closed");
}
