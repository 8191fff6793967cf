#include "recipes/election.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "recipes/acl.h"
#include "zkproto/zk.h"

/* Mesos takes any name that ends in "_NUMBER" for a candidate, so this one has no underscore. */
#define CHALLENGE_PREFIX "unanswered-"

struct election {
	struct zkc *client;
	struct election_owner out;
	char *path, *label;
	struct pk_buf info, acl;
	struct zk_acls acls;
	struct acl_repair *repair; /* of the folder, which may be from a time without a login */
	bool stands;

	char *mine;    /* the name of our node, once it is sure */
	bool creating; /* it may be there, and may not */
	bool withdrawn;
	bool over;
	bool listing, again; /* one list at a time; something changed meanwhile */
	char *leading;       /* the node whose holder was last told, or is being read */
	bool told;           /* something, ever */
	char *path_of_leader;
	char **suspects; /* nodes that may be ours */
	size_t suspect_count;

	char *challenged; /* the path of the leader's node at election_challenge, or NULL */
	election_challenge_f *challenger;
	void *challenger_owner;
};

static void list(struct election *e);

static char *node_path(const struct election *e, const char *name)
{
	return strcmp(e->path, "/") == 0 ? pk_asprintf("/%s", name)
					 : pk_asprintf("%s/%s", e->path, name);
}

static void end(struct election *e, const char *reason)
{
	if (e->over)
		return;
	e->over = true;
	zkc_forget(e->client, e);
	acl_repair_free(e->repair);
	e->repair = NULL;
	e->out.over(e->out.owner, reason);
}

static void on_watch(void *owner, const struct zkc_event *event)
{
	struct election *e = owner;

	if (event->type == ZK_EVENT_NONE)
		end(e, zkc_state_name(event->state));
	else
		list(e);
}

/* ---- who leads ------------------------------------------------------------------------------- */

/* Reads the number after the label. Returns false for another node, such as log_replicas. */
static bool number_of(const struct election *e, struct pk_bytes name, uint64_t *number)
{
	size_t len = strlen(e->label);

	*number = 0;
	if (name.len <= len || name.len > len + 10 || memcmp(name.data, e->label, len) != 0)
		return false;
	for (size_t i = len; i < name.len; i++) {
		if (name.data[i] < '0' || name.data[i] > '9')
			return false;
		*number = *number * 10 + (uint64_t)(name.data[i] - '0');
	}
	return true;
}

static void tell_nobody(struct election *e)
{
	if (e->told && e->leading == NULL)
		return;
	free(e->leading);
	e->leading = NULL;
	e->told = true;
	e->out.leader(e->out.owner, NULL);
}

static void on_info(void *owner, const struct zkc_result *r)
{
	struct election *e = owner;
	struct election_leader l = { .info = r->data };

	if (r->err == ZK_ENONODE) { /* gone while we asked: its watch, or this, lists anew */
		free(e->leading);
		e->leading = NULL;
		list(e);
		return;
	}
	if (r->err != ZK_OK || e->leading == NULL) {
		free(e->leading);
		e->leading = NULL;
		if (r->err != ZK_ESESSIONEXPIRED)
			list(e);
		return;
	}
	e->told = true;
	pk_ignore(number_of(e, pk_bytes_str(e->leading), &l.number),
		  "it was one when it was chosen");
	l.is_me = e->mine != NULL && strcmp(e->mine, e->leading) == 0;
	free(e->path_of_leader);
	e->path_of_leader = node_path(e, e->leading);
	l.path = e->path_of_leader;
	e->out.leader(e->out.owner, &l);
}

static void follow(struct election *e, struct pk_bytes lowest)
{
	if (e->leading != NULL && pk_bytes_is(lowest, e->leading))
		return;
	free(e->leading);
	e->leading = pk_strndup((const char *)lowest.data, lowest.len);
	char *path = node_path(e, e->leading);
	zkc_get(e->client, pk_bytes_str(path), ZKC_NO_WATCH, on_info, e);
	free(path);
}

/* ---- our own node ---------------------------------------------------------------------------- */

static void suspects_drop(struct election *e)
{
	while (e->suspect_count > 0)
		free(e->suspects[--e->suspect_count]);
	list(e);
}

static void on_created(void *owner, const struct zkc_result *r)
{
	struct election *e = owner;

	if (r->err == ZK_OK) {
		const uint8_t *slash = memrchr(r->path.data, '/', r->path.len);

		e->creating = false;
		e->mine = pk_strndup((const char *)slash + 1,
				     (size_t)(r->path.data + r->path.len - slash) - 1);
		if (e->withdrawn)
			election_withdraw(e);
	} else if (r->err != ZK_ECONNECTIONLOSS && r->err != ZK_ENONODE) {
		end(e, zk_error_name(r->err));
		return;
	}
	list(e); /* also says whether a lost request made it */
}

static void stand(struct election *e)
{
	char *path = node_path(e, e->label);

	e->creating = true;
	zkc_create(e->client, pk_bytes_str(path), pk_buf_bytes(&e->info), e->acls,
		   ZK_CREATE_EPHEMERAL_SEQUENTIAL, 0, on_created, e);
	free(path);
}

static void ask_next_suspect(struct election *e);

static void on_suspect(void *owner, const struct zkc_result *r)
{
	struct election *e = owner;
	struct zkc_info info;

	zkc_info(e->client, &info);
	char *name = e->suspects[--e->suspect_count];
	if (r->err == ZK_OK && e->mine == NULL && r->stat->ephemeral_owner == info.session_id) {
		e->mine = name;
		e->creating = false;
	} else {
		free(name);
	}
	if (r->err != ZK_OK && r->err != ZK_ENONODE)
		suspects_drop(e); /* asked anew with the next list */
	else
		ask_next_suspect(e);
}

static void ask_next_suspect(struct election *e)
{
	if (e->suspect_count > 0) {
		char *path = node_path(e, e->suspects[e->suspect_count - 1]);

		zkc_exists(e->client, pk_bytes_str(path), ZKC_NO_WATCH, on_suspect, e);
		free(path);
	} else if (e->mine == NULL && e->creating) {
		stand(e);
	} else {
		list(e);
	}
}

/* The answer to our create was lost, but maybe not the create: is one of these nodes ours? */
static void look_for_mine(struct election *e, struct zk_strings names)
{
	struct pk_bytes name;
	uint64_t number;

	if (e->suspect_count > 0)
		return;
	e->suspects = pk_realloc(e->suspects, (names.count + 1) * sizeof(*e->suspects));
	while (zk_strings_next(&names, &name))
		if (number_of(e, name, &number))
			e->suspects[e->suspect_count++] = pk_strndup((const char *)name.data,
								     name.len);
	ask_next_suspect(e);
}

/* ---- challenges ------------------------------------------------------------------------------ */

static char *challenge_path(const struct election *e)
{
	struct zkc_info info;
	char name[sizeof(CHALLENGE_PREFIX) + 16];

	zkc_info(e->client, &info);
	snprintf(name, sizeof(name), CHALLENGE_PREFIX "%" PRIx64, (uint64_t)info.session_id);
	return node_path(e, name);
}

static bool challenge_is_open(const struct election *e)
{
	return !e->over && e->challenged != NULL && strcmp(e->challenged, e->path_of_leader) == 0;
}

static void post_challenge(struct election *e);

static void on_challenge_posted(void *owner, const struct zkc_result *r)
{
	struct election *e = owner;
	bool exists = r->err == ZK_OK || r->err == ZK_ENODEEXISTS;

	if (r->err == ZK_ECONNECTIONLOSS)
		post_challenge(e);
	else
		e->challenger(e->challenger_owner, exists ? ELECTION_CHALLENGED : ELECTION_SPARED);
}

static void post_challenge(struct election *e)
{
	if (!challenge_is_open(e))
		return;
	char *path = challenge_path(e);
	zkc_create(e->client, pk_bytes_str(path), PK_BYTES_NONE, e->acls, ZK_CREATE_EPHEMERAL, 0,
		   on_challenge_posted, e);
	free(path);
}

void election_challenge(struct election *e, election_challenge_f *told, void *owner)
{
	free(e->challenged);
	e->challenged = e->path_of_leader != NULL ? pk_strdup(e->path_of_leader) : NULL;
	e->challenger = told;
	e->challenger_owner = owner;
	post_challenge(e);
}

static void on_deposed(void *owner, const struct zkc_result *r)
{
	struct election *e = owner;

	/* The leader may have lost its server too, so it gets its time to answer again. */
	if (r->err == ZK_ECONNECTIONLOSS)
		post_challenge(e);
	else
		e->challenger(e->challenger_owner,
			      r->err == ZK_OK ? ELECTION_DEPOSED : ELECTION_SPARED);
}

void election_depose(struct election *e)
{
	if (!challenge_is_open(e))
		return;
	struct zkc_multi *both = zkc_multi_new(e->client);
	char *path = challenge_path(e);
	zkc_multi_delete(both, pk_bytes_str(path), -1);
	zkc_multi_delete(both, pk_bytes_str(e->challenged), -1);
	zkc_multi_send(both, on_deposed, e);
	free(path);
}

static void on_answered(void *owner, const struct zkc_result *r)
{
	if (r->err == ZK_ECONNECTIONLOSS)
		list(owner);
}

/* Deletes every challenge, including those that were meant for an earlier leader. */
static void answer_challenges(struct election *e, struct zk_strings names)
{
	struct pk_bytes name;

	while (zk_strings_next(&names, &name)) {
		if (!pk_bytes_starts(name, pk_bytes_str(CHALLENGE_PREFIX)))
			continue;
		char *text = pk_strndup((const char *)name.data, name.len);
		char *path = node_path(e, text);
		zkc_delete(e->client, pk_bytes_str(path), -1, on_answered, e);
		free(path);
		free(text);
	}
}

/* ---- the list -------------------------------------------------------------------------------- */

static void on_parent(void *owner, const struct zkc_result *r)
{
	struct election *e = owner;

	if (r->err == ZK_OK || r->err == ZK_ENODEEXISTS || r->err == ZK_ECONNECTIONLOSS)
		list(e);
	else if (r->err == ZK_ENONODE)
		end(e, "a directory above the election cannot be created: check its ACL and the "
		       "login");
	else
		end(e, zk_error_name(r->err));
}

static void make_path(struct election *e)
{
	acl_make_parents(e->client, e->path, e->acls);
	zkc_create(e->client, pk_bytes_str(e->path), PK_BYTES_NONE, e->acls, ZK_CREATE_PERSISTENT,
		   0, on_parent, e);
}

static void on_exists(void *owner, const struct zkc_result *r)
{
	struct election *e = owner;

	if (r->err == ZK_OK || r->err == ZK_ECONNECTIONLOSS)
		list(e);
}

static void on_list(void *owner, const struct zkc_result *r)
{
	struct election *e = owner;
	struct pk_bytes name, lowest = PK_BYTES_NONE;
	struct zk_strings names = r->names;
	uint64_t number, least = UINT64_MAX;
	bool mine = false;

	e->listing = false;
	if (r->err == ZK_ENONODE) {
		tell_nobody(e);
		if (e->stands && !e->withdrawn)
			make_path(e);
		else
			zkc_exists(e->client, pk_bytes_str(e->path),
				   (struct zkc_watch){ on_watch, e }, on_exists, e);
		return;
	}
	if (r->err != ZK_OK && r->err != ZK_ECONNECTIONLOSS) {
		end(e, zk_error_name(r->err));
		return;
	}
	if (r->err == ZK_ECONNECTIONLOSS || e->again) {
		list(e);
		return;
	}
	while (zk_strings_next(&names, &name)) {
		if (!number_of(e, name, &number))
			continue;
		mine |= e->mine != NULL && pk_bytes_is(name, e->mine);
		if (number < least) {
			least = number;
			lowest = name;
		}
	}
	if (e->mine != NULL && !mine) {
		end(e, "our node is gone");
		return;
	}
	if (e->stands && !e->withdrawn && e->mine == NULL) {
		if (e->creating)
			look_for_mine(e, r->names);
		else
			stand(e);
	}
	if (mine && pk_bytes_is(lowest, e->mine))
		answer_challenges(e, r->names);
	if (least == UINT64_MAX)
		tell_nobody(e);
	else
		follow(e, lowest);
}

static void list(struct election *e)
{
	e->again = e->listing;
	if (e->listing || e->over)
		return;
	e->listing = true;
	zkc_children(e->client, pk_bytes_str(e->path), (struct zkc_watch){ on_watch, e }, on_list,
		     e);
}

/* ---- life ------------------------------------------------------------------------------------ */

struct election *election_new(const struct election_config *cfg, const struct election_owner *o)
{
	struct election *e = pk_alloc(sizeof(*e));

	e->client = cfg->client;
	e->out = *o;
	e->path = pk_strdup(cfg->path);
	e->label = pk_strdup(cfg->label);
	e->stands = cfg->info != NULL;
	if (e->stands) {
		pk_buf_add_bytes(&e->info, *cfg->info);
		zkc_set_close_grace(e->client, ELECTION_CLOSE_GRACE_MS);
	}
	e->acls = zk_acls_open();
	if (cfg->acl.count > 0) {
		pk_buf_add_bytes(&e->acl, cfg->acl.raw);
		e->acls = (struct zk_acls){ .count = cfg->acl.count, .raw = pk_buf_bytes(&e->acl) };
	}
	if (e->stands)
		e->repair = acl_repair_new(e->client, e->path, e->acls, ACL_NODE);
	list(e);
	return e;
}

void election_free(struct election *e)
{
	if (e == NULL)
		return;
	if (!e->over)
		zkc_forget(e->client, e);
	acl_repair_free(e->repair);
	free(e->path);
	free(e->label);
	free(e->mine);
	free(e->leading);
	free(e->path_of_leader);
	free(e->challenged);
	while (e->suspect_count > 0)
		free(e->suspects[--e->suspect_count]);
	free(e->suspects);
	pk_buf_release(&e->info);
	pk_buf_release(&e->acl);
	free(e);
}

void election_withdraw(struct election *e)
{
	e->withdrawn = true;
	if (e->mine == NULL)
		return;
	char *path = node_path(e, e->mine);
	zkc_delete(e->client, pk_bytes_str(path), -1, NULL,
		   NULL); /* the list tells that it is gone */
	free(path);
}

/* ---- zk:// ----------------------------------------------------------------------------------- */

int election_url_parse(struct election_url *out, const char *text, struct pk_err *err)
{
	static const char scheme[] = "zk://";
	const char *login_end = strrchr(text, '@'); /* no password in a message */
	const char *shown = login_end != NULL ? login_end : text;
	const char *hidden = login_end != NULL ? "***" : "";

	if (strncmp(text, scheme, sizeof(scheme) - 1) != 0)
		return pk_err_set(
			err, PK_EINVAL,
			"'%s%.100s' does not begin with zk://: write zk://HOST:PORT,HOST:PORT/PATH",
			hidden, shown);
	const char *rest = text + sizeof(scheme) - 1;
	const char *slash = strchr(rest, '/');
	size_t len = slash != NULL ? (size_t)(slash - rest) : strlen(rest);
	const char *at = memrchr(rest, '@', len);
	const char *servers = at != NULL ? at + 1 : rest;
	size_t servers_len = len - (size_t)(servers - rest);

	if (servers_len == 0 || (at != NULL && memchr(rest, ':', (size_t)(at - rest)) == NULL))
		return pk_err_set(err, PK_EINVAL,
				  servers_len == 0 ? "'%s%.100s' names no server"
						   : "'%s%.100s' has no password before the @",
				  hidden, shown);
	const char *path = slash != NULL ? slash : "/";
	size_t path_len = strlen(path);
	while (path_len > 1 && path[path_len - 1] == '/')
		path_len--;
	*out = (struct election_url){ .servers = pk_strndup(servers, servers_len),
				      .path = pk_strndup(path, path_len),
				      .auth = at != NULL ? pk_strndup(rest, (size_t)(at - rest))
							 : NULL };
	return 0;
}

void election_url_release(struct election_url *u)
{
	free(u->servers);
	free(u->path);
	free(u->auth);
	*u = (struct election_url){ 0 };
}
