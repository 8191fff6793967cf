#include "network/engine_rules.h"

#include <fnmatch.h>

#define BRIDGE     "@(docker0|br-+([0-9a-f]))"
#define MAIN_CHAIN ":DOCKER - [0:0]"

static bool is_standing(const char *line)
{
	static const char *const patterns[] = {
		":DOCKER*",
		"-A DOCKER-USER -j RETURN", /* the chain's other rules are the administrator's */
		"-A DOCKER@( |-BRIDGE|-CT|-FORWARD|-INTERNAL|-ISOLATION)*",
		"-A @(FORWARD|PREROUTING|OUTPUT) *-j DOCKER*",
		"-A FORWARD -i " BRIDGE " ?(! )-o " BRIDGE " -j *",
		"-A FORWARD -o " BRIDGE " -m conntrack *",
		"-A POSTROUTING -s * ! -o " BRIDGE " -j MASQUERADE",
	};

	if (strstr(line, "--dport") != NULL)
		return false;
	for (size_t i = 0; i < PK_COUNT(patterns); i++)
		if (fnmatch(patterns[i], line, FNM_EXTMATCH) == 0)
			return true;
	return false;
}

static struct pk_strs standing_lines(const struct pk_strs *all, const char *table)
{
	struct pk_strs found = PK_STRS_INIT;
	bool is_inside = false;

	for (size_t i = 0; i < all->count; i++) {
		if (all->items[i][0] == '*')
			is_inside = strcmp(all->items[i], table) == 0;
		else if (is_inside && is_standing(all->items[i]))
			pk_strs_add(&found, pk_bytes_str(all->items[i]));
	}
	return found;
}

/* The Engine's rules come before the firewall's in FORWARD, so they are inserted, the last one first. */
static void write_missing(const struct pk_strs *wanted, const struct pk_strs *present,
			  struct pk_buf *out)
{
	for (size_t i = 0; i < wanted->count; i++) {
		const char *line = wanted->items[i];

		if (strstr(line, "-A FORWARD ") != line && !pk_strs_has(present, line))
			pk_buf_printf(out, "%s\n", line);
	}
	for (size_t i = wanted->count; i-- > 0;) {
		const char *line = wanted->items[i];

		if (strstr(line, "-A FORWARD ") == line && !pk_strs_has(present, line))
			pk_buf_printf(out, "-I%s\n", line + strlen("-A"));
	}
}

static void plan_table(struct engine_table *known, const char *table, const struct pk_strs *all,
		       struct pk_buf *out)
{
	struct pk_strs present = standing_lines(all, table);

	if (pk_strs_has(&present, MAIN_CHAIN)) {
		pk_strs_release(&known->lines);
		*known = (struct engine_table){ .lines = present };
		return;
	}
	if (known->was_missing && known->lines.count > 0) {
		pk_buf_printf(out, "%s\n", table);
		write_missing(&known->lines, &present, out);
		pk_buf_add_str(out, "COMMIT\n");
	}
	known->was_missing = true;
	pk_strs_release(&present);
}

void engine_rules_plan(struct engine_rules *known, const char *listing, struct pk_buf *out)
{
	struct pk_strs all = pk_strs_split(listing, "\n");

	plan_table(&known->filter, "*filter", &all, out);
	plan_table(&known->nat, "*nat", &all, out);
	pk_strs_release(&all);
}

void engine_rules_release(struct engine_rules *known)
{
	pk_strs_release(&known->filter.lines);
	pk_strs_release(&known->nat.lines);
	*known = (struct engine_rules){ 0 };
}
