/*
 * mesos/control_action_io.h - a control that is being carried out at a master, an agent or a scheduler.
 *
 * In a secure cluster each request names the user who asked for the control, so the daemon checks that user's rights and
 * writes the user into its audit record. A kind of control action embeds this struct as its first member.
 */
#ifndef PK_MESOS_CONTROL_ACTION_IO_H
#define PK_MESOS_CONTROL_ACTION_IO_H

#include "controls/provider_io.h"
#include "mesos/cluster_io.h"

#define CONTROL_ACTIONS_MAX 1024

enum control_action_server { AT_MASTER, AT_AGENT, AT_SCHEDULER };

struct control_action {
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
	void (*on_timer)(struct control_action *e);
	void (*on_tasks)(struct control_action *e); /* tasks may have changed */
	void (*release)(struct control_action *e);

	char *proof, *peer;
	LIST_ENTRY(control_action) link;
};

/* The object of a control. Either may be NULL, but not both. */
struct subject {
	const struct map_node *task, *app;
};

/* Returns a new control action of `bytes`, which takes the call; or NULL after it has refused the call. */
void *control_action_new(struct mesos_cluster *c, size_t bytes, const struct subject *s,
			 struct control_call *call);
/* Frees the control action. A call that is unanswered is refused, and a pipe is ended. */
void control_action_end(struct control_action *e);
/* Refuses the call if it is unanswered, or else writes the sentence into the pipe, and ends the control action. */
void control_action_fail(struct control_action *e, unsigned status, const char *fmt, ...)
	PK_PRINTF(3, 4);
void control_action_answer(struct control_action *e,
			   json_t *value); /* takes the value, and ends the control action */

/* Opens the client, in place of an earlier one. Returns false after control_action_fail. */
bool control_action_connect(struct control_action *e, enum control_action_server server);
/* Makes a call, with at most four fields of its own. The control action is the owner in the callbacks. */
struct net_http_call *control_action_call(struct control_action *e, struct net_http_ask ask,
					  const char *media, const struct net_http_call_ops *ops);
/* Posts JSON, which it takes. */
void control_action_post(struct control_action *e, const char *target, json_t *body,
			 const struct net_http_call_ops *ops);
/* Returns whether the arguments of on_done are a success. If not, it has called control_action_fail with the server's words. */
bool control_action_succeeded(struct control_action *e, const struct net_http_answer *a,
			      const struct pk_err *err);

bool control_action_task_is_alive(const struct control_action *e);
/* Returns the owned path, in the agent's /files API, of `below` in the task's sandbox. */
char *control_action_sandbox_path(const struct control_action *e, const char *below);

/* ---- the kinds; each takes the call ---- */

typedef void control_action_f(struct mesos_cluster *c, const struct subject *s,
			      struct control_call *call);
control_action_f control_action_stop, control_action_restart;         /* kill_io.c */
control_action_f control_action_definition;                           /* definition_io.c */
control_action_f control_action_output;                               /* output_io.c */
control_action_f control_action_list_files, control_action_read_file; /* sandbox_io.c */
control_action_f control_action_terminal, control_action_run_command; /* session_io.c */

#endif
