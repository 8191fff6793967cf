#include "hub/config.h"

static const struct pk_opt rows[] = {
#define KEY(...) PK_OPT_ROW(struct scope_options, __VA_ARGS__)
#include "hub/options.tbl"
};

static const struct pk_spelling spellings[] = {
	PK_SPELL_LOG_LEVEL("log_level"),
	PK_SPELL_LOG_FORMAT("log_format"),
	PK_SPELL_IP("http_address"),
	{ 0 },
};

const struct pk_settings_table scope_settings = {
	.opts = rows,
	.opts_count = PK_COUNT(rows),
	.own_prefix = "paddock.",
	.unknown = "paddock-scope has no such flag; see --help",
	.spellings = spellings,
};
