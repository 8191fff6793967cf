/*
 * system/errand_io.h - one request that waits for a census, for daemons or for time. Private to the module.
 *
 * An errand waits for one thing at once, and then calls its next step from the loop. Each step must wait again,
 * or end the errand by errand_answer, errand_refuse or errand_free.
 */
#ifndef PK_SYSTEM_ERRAND_IO_H
#define PK_SYSTEM_ERRAND_IO_H

#include <sys/queue.h>

#include "api/client_io.h"
#include "system/system_io.h"

#define ERRANDS_MAX        512 /* at once, streams included; further requests get 503 */
#define ERRAND_FIELDS_MAX  3
#define ERRAND_UNREACHABLE 502 /* errand.status if no answer came */

struct system {
	struct net_loop *loop;
	struct system_config cfg;
	struct router router, net_router;
	LIST_HEAD(, errand) errands;
	size_t errand_count;
	struct bundles *bundles;
};

struct errand;
typedef void errand_step_f(struct errand *e);

struct errand {
	struct system *system;
	struct request q;
	void *state;                  /* zero at first; freed with the errand */
	void (*release)(void *state); /* may be NULL */
	bool is_streaming;            /* the answer has begun */

	json_t *nodes;      /* after errand_survey: see system/health.h */
	json_t *census;     /* likewise */
	char *agent_name;   /* after errand_dial_agent */
	unsigned status;    /* after errand_ask */
	struct pk_buf body; /* likewise; the reason if no answer came */

	/* The errand's own. */
	LIST_ENTRY(errand) link;
	struct api_client client;
	enum trust_kind server;
	struct net_timer *timer;
	errand_step_f *next, *after_dial;
	bool awaits_census;
};

/* Returns NULL after it has answered 503. */
struct errand *errand_new(struct system *s, const struct request *q, size_t state_bytes,
			  void (*release)(void *state));
void errand_free(struct errand *e); /* does not answer */
/* Answers 200 and takes the value; with NULL it answers 404 with the sentence `absent`. */
void errand_answer(struct errand *e, json_t *value, const char *absent);
/* Answers with that sentence, or cuts a stream off. */
void errand_refuse(struct errand *e, unsigned status, const char *fmt, ...) PK_PRINTF(3, 4);
/* Returns whether the last call got 200. If not, it has refused the request; `absent` is the sentence of a 404. */
bool errand_succeeded(struct errand *e, const char *absent);
/* Returns a variable of the route's path as text, owned. */
char *errand_variable(const struct errand *e, size_t index);

void errand_wait(struct errand *e, int64_t ms, errand_step_f *next);
void errand_survey(struct errand *e, errand_step_f *next);
/* These three choose the daemon for errand_ask. errand_dial_master returns false after it has refused. */
void errand_dial(struct errand *e, enum trust_kind kind, const char *host, uint16_t port);
bool errand_dial_master(struct errand *e);
void errand_dial_agent(struct errand *e, const char *id, errand_step_f *next);
/* Sends a GET, or with `call` a POST of that JSON, which it takes. */
void errand_ask(struct errand *e, const char *target, json_t *call, errand_step_f *next);
json_t *errand_json(const struct errand *e); /* returns the answer, owned; NULL if it is no JSON */

/* Fills in the fields that make a master or an agent see the caller of `q`. They borrow from q and `peer`. */
size_t errand_caller_fields(const struct system *s, const struct request *q,
			    char peer[NET_ADDR_TEXT_BYTES],
			    struct net_http_field fields[ERRAND_FIELDS_MAX]);

#endif
