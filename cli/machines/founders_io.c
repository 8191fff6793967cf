#include "cli/machines/founders_io.h"

#include "base/file.h"
#include "base/mem.h"
#include "cli/machines/image_io.h"
#include "cli/machines/machine_io.h"
#include "cli/security/cluster_keys_impl.h"
#include "seed/links.h"
#include "seed/site.h"
#include "seed/store_tls_io.h"

/* Sets a key that differs from node to node, or that an option stands for. Takes `value`. */
static int set_own(struct remote *r, json_t *seed, const char *key, char *value)
{
	int rc = json_object_get(seed, key) == NULL
			 ? seed_set(seed, key, value, SEED_NEW, &r->err)
			 : pk_err_set(&r->err, PK_EINVAL,
				      "%s follows from the other arguments; leave it out", key);

	free(value);
	return rc;
}

/* Reads [NAME@]ADDRESS[/PREFIX] into a seed. */
static int place_node(struct remote *r, const char *word, size_t number, json_t *seed)
{
	const char *at = strchr(word, '@'), *address = at != NULL ? at + 1 : word;
	pk_text_auto_t *key = pk_asprintf("net.%s.address", r->cli->set.founder_link);
	int rc = set_own(r, seed, "name",
			 at != NULL ? pk_strndup(word, (size_t)(at - word))
				    : pk_asprintf("n%zu", number));

	if (rc == 0)
		rc = set_own(r, seed, "address", pk_strndup(address, strcspn(address, "/")));
	if (rc == 0 && strchr(address, '/') != NULL)
		rc = set_own(r, seed, key, pk_strdup(address));
	if (rc == 0 && (seed_text(seed, "name") == NULL || seed_text(seed, "address") == NULL))
		rc = pk_err_set(&r->err, PK_EINVAL, "want [NAME@]ADDRESS[/PREFIX]");
	return rc == 0 ? 0 : pk_err_wrap(&r->err, "%s", word);
}

int founders_read_arguments(struct remote *r, struct pk_strs *nodes, json_t *common)
{
	const struct cli *given = r->cli;
	struct cli only_keys = *given;

	only_keys.args = PK_STRS_INIT;
	for (size_t i = 1; i < given->args.count; i++)
		pk_strs_add(strchr(given->args.items[i], '=') != NULL ? &only_keys.args : nodes,
			    pk_bytes_str(given->args.items[i]));
	r->cli = &only_keys;
	int rc = image_gather(r, 0, common);
	r->cli = given;
	pk_strs_release(&only_keys.args);
	return rc;
}

static int gather_common(struct remote *r, struct pk_strs *nodes, json_t *common)
{
	int rc = founders_read_arguments(r, nodes, common);

	if (rc == 0 && r->cli->set.founders_store_only &&
	    (rc = set_own(r, common, "role", pk_strdup("control"))) == 0)
		rc = set_own(r, common, "services", pk_strdup("store"));
	if (rc == 0 && nodes->count == 0 && json_object_size(common) > 0)
		rc = pk_err_set(&r->err, PK_EINVAL,
				"settings are for seeds: also name the address of each node");
	return rc;
}

/* Returns the addresses with commas, owned; with their ports of `port_key`, unless that is NULL. */
static char *address_list(const json_t *seeds, const char *port_key)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	DOC_EACH (seed, seeds) {
		pk_buf_add_str(&text, text.len > 0 ? "," : "");
		if (port_key != NULL)
			seed_add_endpoint(&text, seed_text(seed.at, "address"),
					  seed_text(seed.at, port_key));
		else
			pk_buf_add_str(&text, seed_text(seed.at, "address"));
	}

	return pk_strdup(pk_buf_str(&text));
}

/* Returns whether a node lacks the network of a gateway, or of a route's gateway, and another node has it. */
static bool is_for_others(const json_t *seeds, const json_t *seed, const char *link,
			  const char *item)
{
	struct link_route route;
	bool has_via = prefix_parse(&route.via, item) ||
		       (link_route_parse(&route, item) && route.has_via);

	if (!has_via || link_has_neighbour(seed, link, &route.via))
		return false;
	DOC_EACH (other, seeds)
		if (link_has_neighbour(other.at, link, &route.via))
			return true;
	return false;
}

/* Nodes in several subnets share one list of gateways, and one of routes. Each keeps the items of its own subnet.
 * A node for which there is no such item keeps them all, so that the check of its seed names the cause. */
static void keep_own_subnet(const json_t *seeds, json_t *seed, const char *link, const char *field)
{
	pk_strs_auto_t items = link_list(seed, link, field);
	pk_buf_auto_t own = PK_BUF_INIT;
	pk_text_auto_t *key = pk_asprintf("net.%s.%s", link, field);

	for (size_t i = 0; i < items.count; i++)
		if (!is_for_others(seeds, seed, link, items.items[i]))
			pk_buf_printf(&own, "%s%s", own.len > 0 ? "," : "", items.items[i]);
	if (own.len > 0)
		json_object_set_new(seed, key, json_string(pk_buf_str(&own)));
}

static int check_seed(struct remote *r, const json_t *seeds, json_t *seed)
{
	if (doc_find(seeds, "name", seed_text(seed, "name")) != seed)
		return pk_err_set(&r->err, PK_EINVAL, "two nodes have the name %s",
				  seed_text(seed, "name"));
	bool failed = set_own(r, seed, "members", address_list(seeds, NULL)) != 0 ||
		      seed_resolve(seed, &r->err) != 0 || seed_site_check(seed, &r->err) != 0 ||
		      seed_refuse_passwords(seed, &r->err) != 0 ||
		      seed_store_check_keys(seed, &r->err) != 0 ||
		      seed_store_check_files(seed, &r->err) != 0;
	return failed ? pk_err_wrap(&r->err, "%s", seed_text(seed, "name")) : 0;
}

json_t *founders_plan(struct remote *r)
{
	json_auto_t *common = json_object(), *seeds = json_array();
	pk_strs_auto_t nodes = PK_STRS_INIT;
	int rc = gather_common(r, &nodes, common);

	for (size_t i = 0; rc == 0 && i < nodes.count; i++) {
		json_array_append_new(seeds, json_deep_copy(common));
		rc = place_node(r, nodes.items[i], i + 1, json_array_get(seeds, i));
	}
	for (size_t i = 0; rc == 0 && i < nodes.count; i++) {
		keep_own_subnet(seeds, json_array_get(seeds, i), r->cli->set.founder_link,
				"gateway");
		keep_own_subnet(seeds, json_array_get(seeds, i), r->cli->set.founder_link,
				"routes");
		rc = check_seed(r, seeds, json_array_get(seeds, i));
	}
	return rc == 0 ? json_incref(seeds) : NULL;
}

static int write_seed(struct remote *r, json_t *seed, bool *updatable)
{
	pk_text_auto_t *name = pk_asprintf("seeds/%s.conf", seed_text(seed, "name"));
	pk_buf_auto_t text = PK_BUF_INIT;

	if (secrets_enrol(r, seed) != 0)
		return r->err.code;
	seed_format(seed, false, &text);
	*updatable = strstr(pk_buf_str(&text), "\nupdate.key.") != NULL;
	if (secrets_store(r, name, &text) != 0)
		return r->err.code;
	cli_say("    sudo paddock image flash DISK IMAGE --seed %s/%s    # %s", secrets_folder(r),
		name, seed_text(seed, "address"));
	return 0;
}

/* A migration needs different names on its two sides, and a node that has booted gets another name only by a reset. */
static void warn_of_taken_names(const json_t *seeds)
{
	DOC_EACH (seed, seeds) {
		const char *name = seed_text(seed.at, "name");
		pk_text_auto_t *context = secrets_context_with_node(name,
								    seed_text(seed.at, "address"));

		if (context == NULL)
			continue;
		cli_note("Warning: the cluster of the context %s has a node %s too, so zk-migrate "
			 "cannot move it to this one. "
			 "For such a move, write no disk yet: run this command again with a new "
			 "directory, and put a new name before each address, as NAME@ADDRESS.",
			 context, name);
		return;
	}
}

int founders_write(struct remote *r, json_t *seeds)
{
	int rc = pk_dir_make(secrets_path(secrets_folder(r), "seeds").text, 0700, &r->err);
	bool updatable = false;

	cli_say("Next, write each node's disk, and boot it:");
	for (size_t i = 0; rc == 0 && i < json_array_size(seeds); i++)
		rc = write_seed(r, json_array_get(seeds, i), &updatable);
	if (rc != 0)
		return rc;
	pk_text_auto_t *plain = address_list(seeds, "store.clientPort");
	pk_text_auto_t *tls = address_list(seeds, "store.secureClientPort");
	cli_say("The store's connect string is %s", plain);
	cli_say("For clients with TLS it is %s", tls);
	machine_say_quorum(json_array_size(seeds));
	secrets_save_context(r, seed_text(json_array_get(seeds, 0), "gateway.port"));
	warn_of_taken_names(seeds);
	if (!updatable)
		cli_note("Warning: without --update-key the nodes take no update.");
	return 0;
}
