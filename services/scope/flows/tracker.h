/*
 * flows/tracker.h - follows each connection of this host from all that the kernel says about it, finds
 * its process and its translated addresses, and adds it to its flow. README.md has the invariants.
 */
#ifndef PK_FLOWS_TRACKER_H
#define PK_FLOWS_TRACKER_H

#include "flows/findings.h"

#define TRACKER_CONNECTIONS_MAX 262144
#define TRACKER_STEP_MS         100  /* how often to call tracker_step */
#define TRACKER_HANGING_MS      3000 /* a connect that waits so long counts as a timeout */

struct tracker;

struct tracker_config {
	int64_t window_ms;
	uint32_t host_netns;
	uint32_t uid;
	bool has_bpf;
	bool sees_all_users;     /* the probe may read every process's descriptors */
	bool sees_all_processes; /* it runs in the machine's first PID namespace */
	flow_container_f *container_of;
	void *owner;
};

struct tracker *tracker_new(const struct tracker_config *config); /* returns owned */
void tracker_free(struct tracker *t);

/* Sets the monotonic time, above 0, for all later calls. */
void tracker_set_time(struct tracker *t, int64_t now_ms);

/* Takes an event of BPF or a destroy event. `process` is NULL if the event names none. */
void tracker_take_event(struct tracker *t, const struct socket_sample *s,
			const struct flow_process *process);
/* Takes BPF's counters of a UDP conversation. Returns false if the conversation has been silent for a
 * whole window; the tracker has then forgotten it, and the caller removes it from BPF's table. */
bool tracker_take_conversation(struct tracker *t, const struct socket_sample *s);
void tracker_take_translation(struct tracker *t, const struct translation *one);

/* Returns true if a connection waits for something that only a survey can find. */
bool tracker_needs_survey(const struct tracker *t);
/* Fills the plan's lists. Its findings must be taken before the next survey is planned. */
void tracker_plan_survey(struct tracker *t, struct survey_plan *plan);
/* All events that happened before the survey ended must have been taken first. */
void tracker_take_findings(struct tracker *t, const struct survey_plan *plan,
			   const struct findings *found);

/* Adds the connections that are ready to their flows. Appends a message Update if anything has changed. */
void tracker_step(struct tracker *t, struct pk_buf *update);
/* Returns whether connections wait for a later step. Without them and without events, steps may be rarer. */
bool tracker_has_pending(const struct tracker *t);
/* Appends a message Update with all that the steps have told so far. */
void tracker_write_whole(const struct tracker *t, struct pk_buf *update);
void tracker_each_listening(const struct tracker *t, flow_ports_f *each, void *owner);

/* Returns how many sockets or translations found no room in a table. */
uint64_t tracker_lost(const struct tracker *t);
/* Returns how many connections, flows and closed sockets the tracker remembers. */
size_t tracker_size(const struct tracker *t);
void tracker_check(const struct tracker *t);

#endif
