/*
 * cli/security/security_teams.h - judges what keeps a cluster's teams apart: the daemons' flags, and the installed packages. Pure.
 *
 * A daemon of the gateway's list may have been given the member "flags", with the values that are known, named as in a seed.
 * If "has_all_flags" is true, each other flag has its default. "has_unchosen_balancers" says that a gateway gives
 * the keys of sites to all machines, although nobody has asked for that.
 */
#ifndef PK_CLI_SECURITY_TEAMS_H
#define PK_CLI_SECURITY_TEAMS_H

#include "cli/doc.h"

struct teams_verdict { /* borrowed arrays, which get appended to */
	json_t *findings; /* what is weaker than SECURITY.md says, in the form of the check's findings */
	json_t *upgrade;   /* sentences on what the upgrade to this program's version will change */
	json_t *remaining; /* sentences on what SECURITY.md does not promise */
};

/* Returns whether the daemon runs an earlier series than this program. */
bool security_is_older(const json_t *daemon);
/* Appends the first few texts of the array, and the number of the others. */
void security_add_examples(const json_t *texts, struct pk_buf *out);
void security_judge_flags(const json_t *daemon_list, const struct teams_verdict *v);
/* `packages` is the answer of /package/list, or NULL. */
void security_judge_packages(const json_t *packages, const struct teams_verdict *v);

#endif
