#include "network/forward_rules.h"

#include "base/mem.h"
#include "network/kernel.h"

#define ENGINE_CHAIN "DOCKER-USER"
#define ACCEPT       " -m comment --comment paddock-net -j ACCEPT"

/* Each rule is written as iptables lists it. */
static const char *const rules[] = {
	"-i " OVERLAY_DEVICES ACCEPT,
	"-o " OVERLAY_DEVICES " -m conntrack --ctstate RELATED,ESTABLISHED,DNAT" ACCEPT,
	"-i docker0 -o " OVERLAY_DEVICES ACCEPT,
};

static size_t count_lines(const char *listing, const char *start)
{
	size_t count = 0;

	for (const char *at = listing; *at != '\0'; at += strspn(at, "\n")) {
		count += strncmp(at, start, strlen(start)) == 0;
		at += strcspn(at, "\n");
	}
	return count;
}

void forward_rules_plan(const char *listing, struct pk_buf *out)
{
	bool has_engine = count_lines(listing, "-A FORWARD -j " ENGINE_CHAIN "\n") > 0;
	const char *chain = has_engine ? ENGINE_CHAIN : "FORWARD";
	size_t position = 1, missing = 0;

	if (count_lines(listing, "-P FORWARD DROP") + count_lines(listing, "-A FORWARD ") == 0)
		return;
	if (has_engine)
		position += count_lines(listing, "-A " ENGINE_CHAIN " ") -
			    count_lines(listing, "-A " ENGINE_CHAIN " -j RETURN\n");
	for (size_t i = 0; i < PK_COUNT(rules); i++) {
		char *line = pk_asprintf("-A %s %s\n", chain, rules[i]);

		if (count_lines(listing, line) == 0)
			pk_buf_printf(out, "%s-I %s %zu %s\n", missing++ == 0 ? "*filter\n" : "",
				      chain, position, rules[i]);
		free(line);
	}
	if (missing > 0)
		pk_buf_add_str(out, "COMMIT\n");
}

void forward_rules_plan_removal(const char *listing, struct pk_buf *out)
{
	static const char *const chains[] = { "FORWARD", ENGINE_CHAIN };
	size_t found = 0;

	for (size_t c = 0; c < PK_COUNT(chains); c++) {
		for (size_t i = 0; i < PK_COUNT(rules); i++) {
			char *line = pk_asprintf("-A %s %s\n", chains[c], rules[i]);

			for (size_t left = count_lines(listing, line); left > 0; left--)
				pk_buf_printf(out, "%s-D %s %s\n", found++ == 0 ? "*filter\n" : "",
					      chains[c], rules[i]);
			free(line);
		}
	}
	if (found > 0)
		pk_buf_add_str(out, "COMMIT\n");
}
