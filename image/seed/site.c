#include "seed/site.h"

#include "seed/links.h"

const char *seed_disk_service(const char *key)
{
	if (strcmp(key, "disk.log") == 0)
		return "store";
	if (strcmp(key, "disk.images") == 0 || seed_suffix(key, "disk.mount.") != NULL)
		return "agent";
	return NULL;
}

bool seed_lists_disk(const json_t *seed, const char *list, const char *disk)
{
	struct pk_strs listed = seed_list(seed, list);
	bool found = pk_strs_has(&listed, disk);

	pk_strs_release(&listed);
	return found;
}

/* `users` maps the disks of earlier keys to those keys. */
static int check_disk(const json_t *seed, const char *key, json_t *users, struct pk_err *err)
{
	const char *disk = seed_text(seed, key), *service = seed_disk_service(key);

	if (!seed_runs(seed, service))
		return pk_err_set(err, PK_EINVAL, "%s is for the %s, which this node does not run",
				  key, service);
	if (json_object_get(users, disk) != NULL)
		return pk_err_set(err, PK_EINVAL, "%s and %s name the same disk, %s",
				  json_string_value(json_object_get(users, disk)), key, disk);
	json_object_set_new(users, disk, json_string(key));
	return 0;
}

static int check_list(const json_t *seed, const char *list, const json_t *users, struct pk_err *err)
{
	struct pk_strs listed = seed_list(seed, list);
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < listed.count; i++)
		if (json_object_get(users, listed.items[i]) == NULL)
			rc = pk_err_set(err, PK_EINVAL,
					"%s lists %s, which is not the value of disk.log, "
					"disk.images or a disk.mount.NAME",
					list, listed.items[i]);
	pk_strs_release(&listed);
	return rc;
}

static int check_disks(const json_t *seed, struct pk_err *err)
{
	json_auto_t *users = json_object();
	size_t mount_count = 0;
	const char *key;
	json_t *value;

	json_object_foreach ((json_t *)seed, key, value) {
		if (seed_disk_service(key) != NULL && check_disk(seed, key, users, err) != 0)
			return err->code;
		mount_count += seed_suffix(key, "disk.mount.") != NULL;
	}
	if (mount_count > SITE_MOUNT_DISKS_MAX)
		return pk_err_set(err, PK_ELIMIT, "a node has at most %d MOUNT disks",
				  SITE_MOUNT_DISKS_MAX);
	if (seed_text(seed, "disk.images") != NULL &&
	    seed_text(seed, "agent.docker_store_dir") != NULL)
		return pk_err_set(err, PK_EINVAL,
				  "set only one of disk.images and agent.docker_store_dir");
	return check_list(seed, "disk.erase", users, err) != 0
		       ? err->code
		       : check_list(seed, "disk.encrypt", users, err);
}

static bool is_allowed(const struct pk_strs *networks, const struct prefix *ip)
{
	struct prefix network;

	for (size_t i = 0; i < networks->count; i++)
		if (prefix_parse(&network, networks->items[i]) && prefix_contains(&network, ip))
			return true;
	return false;
}

/* The control nodes connect to every node, so they must be allowed. */
static int check_ports(const json_t *seed, struct pk_err *err)
{
	const char *key = seed_text(seed, "members") != NULL ? "members" : "join";
	struct pk_strs networks = seed_list(seed, "ports.allow"), hosts = seed_list(seed, key);
	struct prefix ip;
	int rc = 0;

	for (size_t i = 0; rc == 0 && networks.count > 0 && i < hosts.count; i++)
		if (prefix_parse(&ip, hosts.items[i]) && !is_allowed(&networks, &ip))
			rc = pk_err_set(err, PK_EINVAL,
					"ports.allow would shut out %s, which is in %s; add the "
					"network of the cluster's nodes",
					hosts.items[i], key);
	pk_strs_release(&networks);
	pk_strs_release(&hosts);
	return rc;
}

int seed_site_check(const json_t *seed, struct pk_err *err)
{
	if (seed_text(seed, "proxy.except") != NULL && seed_text(seed, "proxy") == NULL)
		return pk_err_set(err, PK_EINVAL, "proxy.except needs proxy");
	if (seed_links_check(seed, NULL, err) != 0 || check_ports(seed, err) != 0)
		return err->code;
	return check_disks(seed, err);
}
