/*
 * tests/master/utilisation/rig.h - a master's core in virtual time, with a store that answers at
 * once and forgets everything. Messages and events wait in one queue, since no callback may call
 * back into a core. With VERBOSE=1 the master's log is printed.
 */
#ifndef PK_TESTS_UTILISATION_RIG_H
#define PK_TESTS_UTILISATION_RIG_H

#include "base/mem.h"
#include "base/rng.h"
#include "master/master.h"

#define MASTER_PID "master@10.1.0.1:5050"

#define STATE(name)          MESOS__TASK_STATE__TASK_##name
#define NEW(rig, kind)       message_new(&mesos__##kind##__descriptor, &(rig)->scratch)
#define SET(m, field, value) ((m)->has_##field = true, (m)->field = (value))

struct rig;

struct client { /* a framework */
	const char *role;
	char stream_id[37];
	void (*on_event)(struct rig *r, struct client *c, const Mesos__Scheduler__Event *e);
};

struct rig {
	struct master *master;
	struct pk_rng rng;
	int64_t now_ms;
	struct pk_arena scratch; /* emptied by rig_settle */
	struct pk_buf queue;
	/* Hands a message of the master to the agent at `to`. */
	void (*to_agent)(struct rig *r, const char *to, const char *from, const char *name,
			 struct pk_bytes body);
};

void rig_init(struct rig *r, uint64_t seed);
void rig_release(struct rig *r);
void rig_now(struct rig *r, int64_t now_ms);
void rig_to_master(struct rig *r, const char *from, const void *message);
void rig_settle(struct rig *r); /* steps the master and delivers, until nothing is on its way */
void rig_set_priority(struct rig *r, const char *role, int priority);

void rig_subscribe(struct rig *r, struct client *c, bool revocable);
/* Returns a call of the client with an empty body, in the scratch arena. */
Mesos__Scheduler__Call *rig_call_new(struct rig *r, const struct client *c,
				     Mesos__Scheduler__Call__Type type);
void rig_call(struct rig *r, const struct client *c, const Mesos__Scheduler__Call *call);
/* Accepts the offer with the operations, which may be none. */
void rig_accept(struct rig *r, const struct client *c, const Mesos__Offer *offer,
		Mesos__Offer__Operation **operations, size_t count, double refuse_s);

struct size { /* of a task; all zero means nothing */
	double cpus, mem;
	bool revocable_cpus, revocable_mem;
};
/* These return messages in the scratch arena. A list of resources has RIG_RESOURCES entries. */
#define RIG_RESOURCES 2
Mesos__Resource **rig_resources(struct rig *r, struct size size);
Mesos__TaskInfo *rig_task(struct rig *r, const Mesos__Offer *offer, size_t number,
			  struct size size);
Mesos__Offer__Operation *rig_launch(struct rig *r, Mesos__TaskInfo *task);

#endif
