#include "api/caller.h"

#include "base/mem.h"

const struct caller caller_nobody = { .kind = CALLER_NOBODY };

/* The rights that a certificate gives on the whole cluster. All other kinds have none, and reach only the routes
 * that name them. */
static const struct {
	const char *kind;
	unsigned rights;
} daemon_rights[] = {
	{ "admin", RIGHTS_ADMIN },
	{ "control", RIGHTS_ADMIN },
	{ "scheduler", RIGHTS_VIEWER | RIGHT_OPERATE | RIGHT_SANDBOX_READ },
	{ "gateway", RIGHT_VIEW | RIGHT_SERVICE_READ | RIGHT_JOB_READ },
	{ "dns", RIGHT_VIEW | RIGHT_SERVICE_READ },
	{ "lb", RIGHT_VIEW | RIGHT_SERVICE_READ },
	{ "net", RIGHT_VIEW | RIGHT_SERVICE_READ },
	{ "scope", RIGHT_VIEW | RIGHT_SERVICE_READ },
};

/* Returns the path without its first and last slashes; the root is empty. */
static struct pk_bytes trimmed(const char *path)
{
	struct pk_bytes text = pk_bytes_str(path != NULL ? path + strspn(path, "/") : "");

	while (text.len > 0 && text.data[text.len - 1] == '/')
		text.len--;
	return text;
}

static bool climbs(const char *path)
{
	for (const char *at = path; at != NULL && (at = strstr(at, "..")) != NULL; at++)
		if ((at == path || at[-1] == '/') && (at[2] == '\0' || at[2] == '/'))
			return true;
	return false;
}

static bool contains(struct pk_bytes group, struct pk_bytes path)
{
	return group.len == 0 || (pk_bytes_starts(path, group) &&
				  (path.len == group.len || path.data[group.len] == '/'));
}

bool caller_may(const struct caller *c, unsigned rights, const char *path)
{
	if (c == NULL)
		return true;
	struct pk_bytes at = trimmed(climbs(path) ? NULL : path);
	unsigned held = 0;

	for (size_t i = 0; i < c->grant_count; i++)
		if (contains(trimmed(c->grants[i].path), at))
			held |= c->grants[i].rights;
	return (held & rights) == rights;
}

bool caller_may_within(const struct caller *c, unsigned rights, const char *path)
{
	if (c == NULL)
		return true;
	struct pk_bytes at = trimmed(path);

	for (size_t i = 0; i < c->grant_count; i++) {
		struct pk_bytes group = trimmed(c->grants[i].path);

		if ((c->grants[i].rights & rights) != 0 &&
		    (group.len == 0 ||
		     (!climbs(path) && (contains(group, at) || contains(at, group)))))
			return true;
	}
	return false;
}

bool caller_is_daemon(const struct caller *c, const char *kinds)
{
	if (c == NULL || c->daemon == NULL)
		return false;
	for (const char *at = kinds; at != NULL && *at != '\0'; at += strspn(at, ", ")) {
		size_t len = strcspn(at, ", ");

		if (pk_bytes_is(pk_bytes(at, len), c->daemon))
			return true;
		at += len;
	}
	return false;
}

bool caller_covers(const struct caller *now, const struct caller *before)
{
	if (before == NULL)
		return now == NULL;
	for (size_t i = 0; i < before->grant_count; i++)
		if (!caller_may(now, before->grants[i].rights, before->grants[i].path))
			return false;
	return true;
}

const char *caller_proof(const struct caller *c)
{
	return c != NULL && c->proof != NULL ? c->proof : "nobody";
}

/* The count of references is the only member that changes after a caller is shared. */
static struct caller *counted(const struct caller *c)
{
	return c != NULL && c->refs > 0 ? (struct caller *)(uintptr_t)c : NULL;
}

const struct caller *caller_ref(const struct caller *c)
{
	struct caller *shared = counted(c);

	if (shared != NULL)
		shared->refs++;
	return c;
}

void caller_unref(const struct caller *c)
{
	struct caller *shared = counted(c);

	if (shared == NULL || --shared->refs > 0)
		return;
	for (size_t i = 0; i < shared->grant_count; i++)
		free(shared->grants[i].path);
	free(shared->grants);
	pk_strs_release(&shared->groups);
	free(shared->proof);
	free(shared->node_id);
	free(shared->daemon);
	free(shared->name);
	free(shared);
}

struct caller *caller_new_user(const char *name, const char *proof)
{
	struct caller *c = pk_alloc(sizeof(*c));

	*c = (struct caller){ .kind = CALLER_USER,
			      .name = pk_strdup(name),
			      .proof = proof != NULL ? pk_strdup(proof) : NULL,
			      .refs = 1 };
	return c;
}

struct caller *caller_new_daemon(const char *kind, const char *node_id)
{
	struct caller *c = pk_alloc(sizeof(*c));
	bool has_id = node_id != NULL && *node_id != '\0';

	*c = (struct caller){ .kind = CALLER_DAEMON,
			      .name = pk_asprintf("paddock:%s", kind),
			      .daemon = pk_strdup(kind),
			      .node_id = has_id ? pk_strdup(node_id) : NULL,
			      .proof = pk_asprintf("daemon %s %s", kind, has_id ? node_id : "-"),
			      .refs = 1 };
	for (size_t i = 0; i < PK_COUNT(daemon_rights); i++)
		if (strcmp(daemon_rights[i].kind, kind) == 0)
			caller_grant(c, daemon_rights[i].rights, "/");
	return c;
}

void caller_grant(struct caller *c, unsigned rights, const char *path)
{
	PK_ASSERT(c->refs == 1);
	c->grants = pk_realloc(c->grants, (c->grant_count + 1) * sizeof(*c->grants));
	c->grants[c->grant_count++] = (struct caller_grant){ pk_strdup(path), rights };
}
