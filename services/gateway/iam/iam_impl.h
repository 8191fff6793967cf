/*
 * iam/iam_impl.h - what the shells of this module share.
 *
 * Every `done` function is called exactly once. That holds during iam_close too: it then gets a failure, and must
 * only free its memory, which the iam_answer functions allow for.
 */
#ifndef PK_IAM_IAM_IMPL_H
#define PK_IAM_IAM_IMPL_H

#include <bsd/sys/queue.h>

#include "api/value.h"
#include "auth/source_io.h"
#include "documents/documents_io.h"
#include "iam/calls.h"
#include "iam/iam_io.h"
#include "trust/trust_io.h"

#define VISITS_MAX 512 /* that wait for the store; logins need them too */

#define IAM_BODY_BYTES_MAX (512u << 10)

struct iam {
	struct net_loop *loop;
	struct iam_config cfg;
	struct router router;
	struct route *routes;
	bool closing;
	LIST_HEAD(, job) jobs;

	struct visits *visits;
	struct publisher *publisher;
	struct checker *checker;
	struct sso *sso;
};

/* ---- iam_io.c ---- */

/* Runs `work` on a worker thread, and then `done` on the loop. */
void iam_work(struct iam *iam, net_call_f *work, net_call_f *done, void *owner);
/* These two answer, unless the module is closing. The first takes `body`, which may be NULL. */
void iam_answer(const struct iam *iam, const struct request *q, unsigned status, json_t *body);
void iam_answer_failure(const struct iam *iam, const struct request *q, const struct pk_err *err);
/* Answers with a page, and takes its text. */
void iam_answer_page(const struct request *q, unsigned status, struct pk_buf *page);
/* Parses the body; *out is owned, and NULL if the body is empty. Returns false after it has answered 400. */
bool iam_read_body(const struct iam *iam, const struct request *q, json_t **out);
/* Writes 32 random hexadecimal digits. Returns `text`. */
const char *iam_random_id(char text[SESSION_BYTES]);

/* ---- visit_io.c: the directory in the store ---- */

/* Reads the directory. Returns a changed one to be written, owned; or NULL. It runs again after a conflict. */
typedef json_t *visit_f(void *owner, const json_t *directory);
typedef void visit_done_f(void *owner, const struct pk_err *result);

void visits_open(struct iam *iam);
void visits_close(struct iam *iam);
/* Returns the mirrored directory, borrowed until the next turn; NULL if there is none yet, or it is unreadable. */
const json_t *iam_directory(const struct iam *iam);
/* Calls `visit` (may be NULL) with a directory that has every change confirmed so far, and then `done`. */
void iam_visit(struct iam *iam, visit_f *visit, visit_done_f *done, void *owner);
/* Makes the directory or replaces its signing key, if that is due. Call it when the mirror is in step. */
void visits_upkeep(struct iam *iam);

/* ---- publish_io.c: the policy for daemons ---- */

void publisher_open(struct iam *iam);
void publisher_close(struct iam *iam);
void publisher_changed(struct iam *iam); /* after a change of the directory */
size_t publisher_follower_count(const struct iam *iam);
void serve_policy(void *iam, const struct request *q);

/* ---- checker_io.c: passwords and keys, one at a time ---- */

struct attempt_question { /* borrowed during the call */
	const char *user;
	const char *password, *token; /* one of the two is NULL */
	const struct net_addr *peer;
	const char *node_id; /* if set, failures count for this machine in place of `peer` */
	password_done_f *done;
	void *owner;
};
typedef void hash_done_f(void *owner, const char *hash); /* NULL: too many are waiting */

void checker_open(struct iam *iam);
void checker_close(struct iam *iam);
/* These two may call `done` at once. */
void checker_ask(struct iam *iam, const struct attempt_question *question);
void checker_hash(struct iam *iam, const char *password, hash_done_f *done, void *owner);
void checker_metrics(const struct iam *iam, struct pk_buf *out);

/* ---- manage_io.c, signin_io.c ---- */

void serve_call(void *iam, const struct request *q);
void serve_login(void *iam, const struct request *q);
void serve_login_form(void *iam, const struct request *q);
void serve_login_page(void *iam, const struct request *q);
void serve_logout(void *iam, const struct request *q);
void serve_check(void *iam, const struct request *q);
void serve_jwks(void *iam, const struct request *q);
/* Returns an owned token for id->user and id->stamp, after it has written the audit record; or NULL. */
char *signin_issue(struct iam *iam, const struct request *q, struct auth_identity *id,
		   int64_t life_s);
void signin_set_cookie(const struct request *q, const char *name, const char *value,
		       const char *path, int64_t life_s);
void signin_redirect(const struct request *q, const char *location);
/* Sets Retry-After if it is due, and returns the sentence for a verdict other than 200. */
const char *signin_explain(const struct request *q, const struct password_verdict *verdict);

/* ---- sso_io.c ---- */

void sso_open(struct iam *iam);
void sso_close(struct iam *iam);
void serve_sso_start(void *iam, const struct request *q);
void serve_sso_callback(void *iam, const struct request *q);
/* Fetches and checks a provider's discovery document. */
void sso_probe(struct iam *iam, const json_t *provider, visit_done_f *done, void *owner);

#endif
