#include "iam/rights.h"

#include <stdio.h>
#include <strings.h>

#include "api/caller.h"
#include "base/mem.h"

#define NAME_SIGNS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define SUPERUSER  "dcos:superuser"

static const struct {
	const char *name;
	unsigned rights;
} roles[] = { { "viewer", RIGHTS_VIEWER },
	      { "operator", RIGHTS_OPERATOR },
	      { "admin", RIGHTS_ADMIN } };

static const char *const actions[] = { "create", "read", "update", "delete" };

static const struct {
	const char *prefix;                 /* of the path */
	unsigned rights[PK_COUNT(actions)]; /* 0: that action has no meaning */
} resources[] = {
	{ "dcos:service:marathon:marathon:services:",
	  { RIGHT_SERVICE_CREATE, RIGHT_SERVICE_READ, RIGHT_SERVICE_UPDATE,
	    RIGHT_SERVICE_DELETE } },
	{ "dcos:service:metronome:metronome:jobs:",
	  { RIGHT_JOB_CREATE, RIGHT_JOB_READ, RIGHT_JOB_UPDATE, RIGHT_JOB_DELETE } },
	{ "dcos:secrets:default:",
	  { RIGHT_SECRET_CREATE, RIGHT_SECRET_READ, RIGHT_SECRET_UPDATE, RIGHT_SECRET_DELETE } },
	{ "dcos:secrets:list:default:", { 0, RIGHT_SECRET_LIST } },
	{ "dcos:mesos:agent:sandbox:app_id:", { 0, RIGHT_SANDBOX_READ } },
	{ "dcos:mesos:master:task:app_id:", { 0, RIGHT_VIEW } },
};

/* Writes the path with a first slash, and without a last one or DC/OS's closing star. */
static int read_path(const char *text, char out[RIGHTS_PATH_BYTES], struct pk_err *err)
{
	size_t used = 0;

	if (*text == '\0')
		return pk_err_set(err, PK_EINVAL,
				  "the path after the colon is empty: / is the whole cluster");
	snprintf(out, RIGHTS_PATH_BYTES, "/");
	for (const char *at = text + strspn(text, "/"); *at != '\0'; at += strspn(at, "/")) {
		size_t len = strcspn(at, "/");

		if (strcmp(at, "*") == 0)
			break;
		if (strspn(at, NAME_SIGNS) != len || strspn(at, ".") == len)
			return pk_err_set(err, PK_EINVAL,
					  "'%.100s' is not a group path such as /shop/web", text);
		if (used + len + 2 > RIGHTS_PATH_BYTES)
			return pk_err_set(err, PK_EINVAL, "a group path has at most %d bytes",
					  RIGHTS_PATH_BYTES - 1);
		snprintf(out + used, len + 2, "/%s", at);
		used += len + 1;
		at += len;
	}
	return 0;
}

int role_parse(const char *text, struct path_rights *out, struct pk_err *err)
{
	size_t len = strcspn(text, ":");

	for (size_t i = 0; i < PK_COUNT(roles); i++) {
		if (len != strlen(roles[i].name) || strncasecmp(text, roles[i].name, len) != 0)
			continue;
		out->rights = roles[i].rights;
		return read_path(text[len] == ':' ? text + len + 1 : "/", out->path, err);
	}
	return pk_err_set(err, PK_EINVAL,
			  "'%.100s' is not a role: write viewer, operator or admin, alone for the "
			  "whole cluster or with a group path, as in operator:/shop",
			  text);
}

char *role_format(const struct path_rights *role)
{
	size_t i = 0;

	while (i + 1 < PK_COUNT(roles) && roles[i].rights != role->rights)
		i++;
	PK_ASSERT(roles[i].rights == role->rights);
	return pk_asprintf("%s:%s", roles[i].name, role->path);
}

static int refuse_resource(const char *resource, struct pk_err *err)
{
	if (pk_bytes_starts(pk_bytes_str(resource), pk_bytes_str("dcos:adminrouter:")))
		return pk_err_set(err, PK_EINVAL,
				  "'%.200s' would have no effect: the gateway lets every user "
				  "through, and the daemon behind it decides. Leave it out",
				  resource);
	return pk_err_set(err, PK_EINVAL,
			  "'%.200s' would have no effect in Paddock. Grant a role such as "
			  "operator:/shop; the manual's page on users lists the strings that work",
			  resource);
}

int permission_parse(const char *resource, const char *action, struct path_rights *out,
		     struct pk_err *err)
{
	bool is_full = strcmp(action, "full") == 0;

	*out = (struct path_rights){ .path = "/" };
	if (strcmp(resource, SUPERUSER) == 0) {
		out->rights = RIGHTS_ADMIN;
		return is_full ? 0
			       : pk_err_set(err, PK_EINVAL, SUPERUSER " has only the action full");
	}
	for (size_t i = 0; i < PK_COUNT(resources); i++) {
		size_t len = strlen(resources[i].prefix);

		if (strncmp(resource, resources[i].prefix, len) != 0)
			continue;
		for (size_t k = 0; k < PK_COUNT(actions); k++)
			if (is_full || strcmp(action, actions[k]) == 0)
				out->rights |= resources[i].rights[k];
		if (out->rights == 0)
			return pk_err_set(
				err, PK_EINVAL,
				"the action '%.20s' would have no effect on this resource: "
				"use %s or full",
				action,
				resources[i].rights[0] != 0 ? "create, read, update, delete"
							    : "read");
		return read_path(resource + len, out->path, err);
	}
	return refuse_resource(resource, err);
}
