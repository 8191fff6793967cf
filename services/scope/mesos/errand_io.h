/*
 * mesos/errand_io.h - a control that is being carried out at a master, an agent or a scheduler.
 *
 * In a secure cluster each request names the user who asked for the control, so the daemon checks that user's rights and
 * writes the user into its audit record. A kind of errand embeds this struct as its first member.
 */
#ifndef PK_MESOS_ERRAND_IO_H
#define PK_MESOS_ERRAND_IO_H

#include "controls/provider_io.h"
#include "mesos/cluster_io.h"

#define ERRANDS_MAX 1024

enum errand_server { AT_MASTER, AT_AGENT, AT_SCHEDULER };

struct errand {
	struct mesos_cluster *cluster;
	struct control_call *call; /* NULL once it is answered */
	struct pipe *pipe;         /* NULL unless one is open */
	struct map_node
		task; /* a copy of the task's facts; without facts for a control of an app */
	char *app_id; /* "/shop/web", or NULL */
	bool is_pod;
	struct api_client client;
	const char *server; /* for messages: "the agent" */
	struct net_timer *timer;

	/* Optional, and set by the kind. */
	void (*on_timer)(struct errand *e);
	void (*on_tasks)(struct errand *e); /* tasks may have changed */
	void (*release)(struct errand *e);

	char *proof, *peer;
	LIST_ENTRY(errand) link;
};

/* The object of a control. Either may be NULL, but not both. */
struct subject {
	const struct map_node *task, *app;
};

/* Returns a new errand of `bytes`, which takes the call; or NULL after it has refused the call. */
void *errand_new(struct mesos_cluster *c, size_t bytes, const struct subject *s,
		 struct control_call *call);
/* Frees the errand. A call that is unanswered is refused, and a pipe is ended. */
void errand_end(struct errand *e);
/* Refuses the call if it is unanswered, or else writes the sentence into the pipe, and ends the errand. */
void errand_fail(struct errand *e, unsigned status, const char *fmt, ...) PK_PRINTF(3, 4);
void errand_answer(struct errand *e, json_t *value); /* takes the value, and ends the errand */

/* Opens the client, in place of an earlier one. Returns false after errand_fail. */
bool errand_connect(struct errand *e, enum errand_server server);
/* Makes a call, with at most four fields of its own. The errand is the owner in the callbacks. */
struct net_http_call *errand_call(struct errand *e, struct net_http_ask ask, const char *media,
				  const struct net_http_call_ops *ops);
/* Posts JSON, which it takes. */
void errand_post(struct errand *e, const char *target, json_t *body,
		 const struct net_http_call_ops *ops);
/* Returns whether the arguments of on_done are a success. If not, it has called errand_fail with the server's words. */
bool errand_succeeded(struct errand *e, const struct net_http_answer *a, const struct pk_err *err);

bool errand_task_is_alive(const struct errand *e);
/* Returns the owned path, in the agent's /files API, of `below` in the task's sandbox. */
char *errand_sandbox_path(const struct errand *e, const char *below);

/* ---- the kinds; each takes the call ---- */

typedef void errand_f(struct mesos_cluster *c, const struct subject *s, struct control_call *call);
errand_f errand_stop, errand_restart;         /* kill_io.c */
errand_f errand_definition;                   /* definition_io.c */
errand_f errand_output;                       /* output_io.c */
errand_f errand_list_files, errand_read_file; /* sandbox_io.c */
errand_f errand_terminal, errand_run_command; /* session_io.c */

#endif
