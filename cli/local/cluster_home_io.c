#include "cli/local/cluster_home_io.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/mem.h"
#include "cli/local/cluster_copy_io.h"
#include "cli/local/cluster_make_io.h"
#include "cli/local/local_io.h"
#include "cli/local/zoo_cfg.h"

#define CFG_BYTES_MAX (1u << 20)

/* The ports that have a setting of their own. The others are in the lines server.N. */
static const char *const port_keys[CLUSTER_PORTS] = {
	[CLUSTER_CLIENT_PORT] = "clientPort",
	[CLUSTER_ADMIN_PORT] = "admin.serverPort",
	[CLUSTER_METRICS_PORT] = "metricsProvider.httpPort",
};

/* ---- zoo.cfg ---- */

static int read_cfg(const struct cluster *c, size_t i, struct pk_buf *text, struct pk_err *err)
{
	pk_text_auto_t *path = cluster_server_path(c, i, "zoo.cfg");

	return pk_file_read(path, CFG_BYTES_MAX, text, err);
}

/* Returns a setting of server i (owned), or NULL when there is none. */
static char *setting(const struct cluster *c, size_t i, const char *key)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	return read_cfg(c, i, &text, NULL) == 0 ? zoo_cfg_get(pk_buf_bytes(&text), key) : NULL;
}

static int edit_cfg(const struct cluster *c, size_t i, zoo_cfg_edit_f *edit, void *owner,
		    struct pk_err *err)
{
	pk_buf_auto_t old = PK_BUF_INIT, new = PK_BUF_INIT;
	pk_text_auto_t *path = cluster_server_path(c, i, "zoo.cfg");
	int rc = read_cfg(c, i, &old, err);

	if (rc == 0)
		rc = zoo_cfg_edit(pk_buf_bytes(&old), edit, owner, &new, err);
	if (rc > 0)
		rc = file_write(path, pk_buf_bytes(&new), err);
	return rc == 0 ? 0 : pk_err_wrap(err, "server %d", c->servers[i].id);
}

static void read_port(const char *text, uint16_t *port)
{
	char *end = NULL;
	long v = text != NULL ? strtol(text, &end, 10) : 0;

	if (v > 0 && v <= 65535 && *end == '\0')
		*port = (uint16_t)v;
}

/* Reads the ports from each zoo.cfg, so that a user's changes to that file count. */
static void read_ports(struct cluster *c)
{
	for (size_t i = 0; i < c->count; i++) {
		for (size_t k = 0; k < CLUSTER_PORTS; k++) {
			pk_text_auto_t *text = port_keys[k] != NULL ? setting(c, i, port_keys[k])
								    : NULL;

			read_port(text, &c->servers[i].ports[k]);
		}
	}
}

/* ---- where it was ---- */

/* For a folder without a note, returns the part of server i's dataDir before "/server.N/data"
 * (owned), or NULL. */
static char *root_of_data(const struct cluster *c, size_t i)
{
	pk_text_auto_t *data = setting(c, i, "dataDir");
	pk_text_auto_t *tail = pk_asprintf("/server.%d/data", c->servers[i].id);

	if (data == NULL || *data != '/' || strlen(data) <= strlen(tail))
		return NULL;
	size_t len = strlen(data) - strlen(tail);
	return strcmp(data + len, tail) == 0 ? pk_strndup(data, len) : NULL;
}

static bool has_data(const char *dir)
{
	return cluster_has_entry(dir, "state-current") || cluster_has_entry(dir, "log");
}

/* For a folder without a note, returns whether server i's old place holds data that no cluster.json
 * accounts for. */
static bool stray_data(const struct cluster *c, size_t i, const char *old)
{
	pk_text_auto_t *there = pk_asprintf("%s/server.%d/data", old, c->servers[i].id);

	return c->home_path == NULL && !cluster_has_entry(old, "cluster.json") && has_data(there);
}

/* Returns the owned path that this folder was moved or copied from, or NULL if it is where it
 * was. */
static char *old_home(const struct cluster *c)
{
	pk_text_auto_t *path = c->home_path != NULL ? pk_strdup(c->home_path) : root_of_data(c, 0);
	pk_text_auto_t *here = cluster_server_path(c, 0, "data");

	if (path == NULL || file_id_same(file_id_of(path), file_id_of(c->dir)))
		return NULL;
	/* A user may also have put the data elsewhere; the only data are then at that path. */
	return stray_data(c, 0, path) && !has_data(here) ? NULL : pk_strdup(path);
}

/* Is this the very folder that the note, or else zoo.cfg, was written for? */
static bool at_home(const struct cluster *c)
{
	if (c->home_path != NULL)
		return file_id_same(c->home, file_id_of(c->dir));
	pk_text_auto_t *old = old_home(c);

	return old == NULL;
}

/* Forgets the processes of another folder: a copy names those of its original. */
static void disown_strangers(struct cluster *c)
{
	struct file_id here = file_id_of(c->dir);
	bool home = at_home(c);

	for (size_t i = 0; i < cluster_total(c); i++) {
		struct proc_id *p = &c->servers[i].proc;

		if (!proc_alive(p))
			continue;
		struct file_id there = proc_folder(p);
		/* We cannot see the working directory of another user's process, nor signal it. */
		if (there.inode == 0 ? !home : !file_id_same(there, here))
			*p = (struct proc_id){ 0 };
	}
}

int cluster_open(struct cluster *c, char *dir, struct pk_err *err)
{
	int rc = cluster_load(c, dir, err);

	if (rc != 0)
		return rc;
	read_ports(c);
	disown_strangers(c);
	return 0;
}

/* ---- paths ---- */

/* "OLD/x" becomes "x": servers work in the folder. */
static bool edit_path(void *owner, const char *key, const char *old, struct pk_buf *value)
{
	const char *root = owner;
	size_t len = strlen(root);

	pk_ignore(key, "any may hold a path");
	if (strncmp(old, root, len) != 0 || old[len] != '/' || old[len + 1] == '\0')
		return false;
	pk_buf_add_str(value, old + len + 1);
	return true;
}

static int check_stray(const struct cluster *c, size_t i, const char *old, struct pk_err *err)
{
	if (!stray_data(c, i, old))
		return 0;
	return pk_err_set(
		err, PK_EFOREIGN,
		"data exists both in %s/server.%d/data, which server.%d/zoo.cfg names, and in this "
		"directory's server.%d/data: set dataDir in that file to the one that you mean",
		old, c->servers[i].id, c->servers[i].id, c->servers[i].id);
}

/* Refuses data outside of both folders, which a copy must not share with its original. */
static int check_outside(const struct cluster *c, size_t i, const char *old, struct pk_err *err)
{
	static const char *const keys[] = { "dataDir", "dataLogDir" };

	for (size_t k = 0; k < PK_COUNT(keys); k++) {
		pk_text_auto_t *value = setting(c, i, keys[k]);

		if (value != NULL && *value == '/')
			return pk_err_set(
				err, PK_EFOREIGN,
				"this is a copy of %s, and %s=%s in its server.%d/zoo.cfg is "
				"the original's: give the copy a directory of its own",
				old, keys[k], value, c->servers[i].id);
	}
	return 0;
}

static int settle_paths(const struct cluster *c, const char *old, bool copy, struct pk_err *err)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < c->count; i++)
		rc = check_stray(c, i, old, err);
	for (size_t i = 0; rc == 0 && i < c->count; i++) {
		rc = edit_cfg(c, i, edit_path, (void *)(uintptr_t)old, err);
		if (rc == 0 && copy)
			rc = check_outside(c, i, old, err);
	}
	return rc;
}

/* ---- ports ---- */

struct port_change {
	const struct cluster *old, *new;
};

/* Returns the port that takes the place of `port`, or `port` itself. */
static uint16_t port_now(const struct port_change *p, uint16_t port)
{
	for (size_t i = 0; i < p->old->count; i++) {
		for (int kind = 0; kind < CLUSTER_PORTS; kind++) {
			if (p->old->servers[i].ports[kind] == port)
				return p->new->servers[i].ports[kind];
		}
	}
	return port;
}

/* Replaces each of our ports that stands as a number between colons, as in clientPort=2181 and
 * server.1=127.0.0.1:2281:2381;2181. */
static bool edit_ports(void *owner, const char *key, const char *old, struct pk_buf *value)
{
	const struct port_change *p = owner;
	bool ours = strncmp(key, "server.", 7) == 0;

	for (size_t k = 0; k < CLUSTER_PORTS; k++)
		ours |= port_keys[k] != NULL && strcmp(key, port_keys[k]) == 0;
	for (const char *at = old; ours && *at != '\0';) {
		size_t len = strcspn(at, ":;|");
		pk_text_auto_t *part = pk_strndup(at, len);
		uint16_t port = 0;

		read_port(part, &port);
		if (port != 0)
			pk_buf_printf(value, "%u", port_now(p, port));
		else
			pk_buf_add_str(value, part);
		at += len;
		if (*at != '\0')
			pk_buf_add(value, at++, 1);
	}
	return ours && strcmp(pk_buf_str(value), old) != 0;
}

/* Returns a port that is in use and belongs to a server that is to be started, or 0. */
static int port_taken(const struct cluster *c)
{
	for (size_t i = 0; i < c->count; i++) {
		const struct cluster_server *s = &c->servers[i];

		if (proc_alive(&s->proc) || s->by_hand)
			continue;
		if (!cluster_port_free(s->ports[CLUSTER_CLIENT_PORT]))
			return s->ports[CLUSTER_CLIENT_PORT];
		if (c->count > 1 && !cluster_port_free(s->ports[CLUSTER_PEER_PORT]))
			return s->ports[CLUSTER_PEER_PORT];
	}
	return 0;
}

static int move_ports(struct cluster *c, struct pk_err *err)
{
	struct cluster old = *c; /* only read from */
	int rc = cluster_ports_choose(c, 0, err);

	for (size_t i = 0; i < c->count; i++)
		c->servers[i].stranger = false;
	for (size_t i = 0; rc == 0 && i < c->count; i++)
		rc = edit_cfg(c, i, edit_ports, &(struct port_change){ &old, c }, err);
	return rc;
}

static int settle_ports(struct cluster *c, const char *old, struct pk_buf *told, struct pk_err *err)
{
	int taken = port_taken(c);

	if (taken == 0)
		return 0;
	if (old == NULL || cluster_running(c) > 0)
		return pk_err_set(
			err, PK_EEXIST,
			"another program listens on port %d: stop it first, or change the port in "
			"%s/server.N/zoo.cfg",
			taken, c->dir);
	int rc = move_ports(c, err);
	if (rc == 0)
		pk_buf_printf(
			told,
			"port %d is taken: this directory's cluster now has ports of its own\n",
			taken);
	return rc;
}

/* ---- daemons ---- */

static void settle_daemons(struct cluster *c, bool original_exists, struct pk_buf *told)
{
	/* Within one file system a move keeps the inode. */
	if (!at_home(c) && (original_exists || c->home.device == file_id_of(c->dir).device))
		cluster_copy_begin(c, told);
	else
		pk_ignore(cluster_stop(c, c->count, c->daemon_count, LOCAL_KILL_AFTER_MS),
			  "they start again with the new paths");
}

/* ---- all of it ---- */

int cluster_settle(struct cluster *c, struct pk_buf *told, struct pk_err *err)
{
	pk_text_auto_t *old = old_home(c);
	pk_text_auto_t *root = root_of_data(c, 0);
	bool named = root != NULL && file_id_same(file_id_of(root), file_id_of(c->dir));
	bool copy = old != NULL && cluster_has_entry(old, "cluster.json");
	int rc = old != NULL ? settle_paths(c, old, copy, err) : 0;

	if (rc == 0)
		rc = settle_ports(c, old, told, err);
	if (rc == 0 && old != NULL && c->daemon_count > 0)
		settle_daemons(c, copy, told);
	if (rc == 0) /* under the name that zoo.cfg has for it, if it does */
		cluster_set_home(c, named ? root : c->dir);
	return rc;
}
