/*
 * recipes/election.h - one leads: contending and detecting by Mesos's znodes. A core over zkproto/client.h.
 *
 *     /mesos/json.info_0000000007   ephemeral, MasterInfo as JSON: the lowest number leads
 *     /mesos/json.info_0000000009   stands by
 *
 * Everybody who names the same path, ours or not, agrees: stock masters, agents, drivers and tools read
 * and write these nodes. The same form serves other programs under another label.
 *
 * An election lives as long as the session of its client. When that expires, `over` is told once;
 * then free it, and make client and election anew to stand again.
 *
 * Source: recorded of Mesos 1.12 (ZooKeeperMasterContender, ZooKeeperMasterDetector, Group).
 */
#ifndef PK_RECIPES_ELECTION_H
#define PK_RECIPES_ELECTION_H

#include "zkproto/client.h"

/* On Paddock's store, the node of a candidate whose process died goes after this time. */
#define ELECTION_CLOSE_GRACE_MS 300

struct election;

struct election_leader {
	uint64_t number; /* of its node; a new one is another leader, though it says the same */
	struct pk_bytes info; /* what its node holds */
	bool is_me;
	const char *path; /* of its node: to be checked in what a leader writes (records.h) */
};

struct election_owner {
	void *owner;
	/* Called when the leader changes; `l` is NULL if nobody leads. `l` is borrowed until it
	 * returns. */
	void (*leader)(void *owner, const struct election_leader *l);
	/* The session has ended, or our node was taken away: we lead no more. No callback follows. */
	void (*over)(void *owner, const char *reason);
};

struct election_config {
	struct zkc *client; /* borrowed for life */
	const char *path;   /* "/mesos"; copied */
	const char *label;  /* "json.info_"; copied */
	/* The content of our node, to stand for election; NULL to watch only. Copied. */
	const struct pk_bytes *info;
	/* The ACL of our node and of the folder; null: open to all. A candidate also gives it to a
	 * folder that exists and is open (recipes/acl.h). */
	struct zk_acls acl;
};

struct election *election_new(const struct election_config *cfg, const struct election_owner *o);
/* No callback follows. Our node goes with the session; to go at once, election_withdraw first. */
void election_free(struct election *e);
/* Takes our node away; `over` is told when it is gone. */
void election_withdraw(struct election *e);

/*
 * A standby that has evidence of the leader's death (leader_watch_io.h) can remove its node in two
 * steps. election_challenge creates a node "unanswered-SESSION" beside the candidates, which a live
 * leader deletes at once. After time for that, election_depose deletes this node and the leader's in
 * one multi, so it fails if the leader has answered. A leader whose node is gone steps down, and
 * its writes fail (records.h). Both calls do nothing once another leader has been named.
 */
enum election_challenge {
	ELECTION_CHALLENGED, /* the node exists, and the leader's time begins */
	ELECTION_DEPOSED,
	ELECTION_SPARED, /* the leader has answered or is gone, or the ensemble has refused */
};
typedef void election_challenge_f(void *owner, enum election_challenge news);
/* `told` hears the result of each of the two steps, never from inside a call. */
void election_challenge(struct election *e, election_challenge_f *told, void *owner);
void election_depose(struct election *e);

/* The parts of "zk://user:password@h1:2181,h2:2181/mesos", owned by the caller. */
struct election_url {
	char *servers; /* "h1:2181,h2:2181" */
	char *path;    /* "/mesos"; "/" when none is given */
	char *auth;    /* "user:password" for the scheme digest, or NULL */
};
/* Returns PK_EINVAL if the text is malformed. After a success, release *out. */
PK_CHECKED int election_url_parse(struct election_url *out, const char *text, struct pk_err *err);
void election_url_release(struct election_url *u);

#endif
