/*
 * cli/adopt/import_source_io.h - reads what `paddock import` and `paddock adopt` need from the old cluster. Nothing is
 * written there. Failures are as in cli/remote_io.h.
 */
#ifndef PK_CLI_IMPORT_SOURCE_IO_H
#define PK_CLI_IMPORT_SOURCE_IO_H

#include "cli/remote_io.h"
#include "cli/zk/zk_io.h"
#include "legacy/legacy.h"

/* A session with the ensemble of a zk:// URL. It uses the command's --auth, --sasl and --zk-tls. */
struct source_session {
	struct cli
		cli; /* the command's, with the URL's servers and login; the session borrows it */
	struct zks *zks;
	char *path; /* of the URL */
};

/* Returns 0, a negative code with r->err, or an exit status after a message. Close the session in each case. */
PK_CHECKED int source_session_open(struct remote *r, const char *url, struct source_session *out);
void source_session_close(struct source_session *s);

/*
 * Adds the nodes below a zk:// URL, or a file, to `l`. Appends a sentence to the array `problems` if an old scheduler
 * stands for election there. It returns as source_session_open does.
 */
PK_CHECKED int import_read_source(struct remote *r, const char *source, struct legacy *l,
				  json_t *problems);
/*
 * Does the same for a path in an open session, and returns ZK_OK or ZooKeeper's error. After an error, *failed is the
 * owned path of the node.
 */
int32_t import_read_znodes(struct zks *z, const char *path, struct legacy *l, json_t *problems,
			   char **failed);
/* Returns what import_ask_master gives, from the list of /slaves and the answer of /frameworks. */
json_t *import_describe_framework(const json_t *agents, const json_t *answer,
				  const char *framework_id);
/* Sets *out to the owned `framework` of framework/takeover.h: what the master knows about that id. */
PK_CHECKED int import_ask_master(struct remote *r, const char *framework_id, json_t **out);

#endif
