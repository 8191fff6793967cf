/*
 * api/trouble.h - a daemon's verdict on something that needs a person. Pure.
 *
 * Masters and schedulers answer {"verdicts": [...]} with these objects. The gateway and `paddock status` merge the
 * lists (survey/troubles.h), and the pages take their headlines from them.
 */
#ifndef PK_API_TROUBLE_H
#define PK_API_TROUBLE_H

#include "api/stamp.h"

#define TROUBLE_QUOTE_BYTES 300 /* of a message that a verdict quotes */

struct trouble {          /* borrows its texts */
	const char *kind; /* "app", "pod", "job", "agent", "framework" or "task" */
	const char *id;
	const char *name; /* for people; NULL: the id */
	const char *path; /* the group whose viewers may see it; NULL: "/" */
	bool is_bad;      /* it has failed; false: it needs a look */
	const char *word; /* "failing" */
	const char *text; /* whole sentences */
	int64_t since_ms; /* since 1970; 0: not known */
};

/* Writes the members of the verdict into the object that is open. */
void trouble_write(struct pk_json *j, const struct trouble *t);
/* Returns a length of time as the pages write it: "40 s", "3 min", "5 h" or "2 days". */
struct stamp trouble_span(int64_t ms);
/* Appends a space, `lead`, the start of a task's message, and a full stop. An empty or NULL message adds nothing. */
void trouble_quote(const char *lead, const char *message, struct pk_buf *out);

#endif
