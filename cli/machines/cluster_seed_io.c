/* paddock cluster seed: the seed of a further or a replacing appliance, modelled on a running control machine. */
#include <ctype.h>
#include <inttypes.h>
#include <sys/param.h>

#include "base/mem.h"
#include "cli/machines/fleet_io.h"
#include "cli/machines/founders_io.h"
#include "cli/machines/image_io.h"
#include "cli/security/cluster_keys_impl.h"
#include "seed/shared.h"

struct newcomer {
	struct remote *r;
	struct fleet fleet;
	json_t *index; /* of the key folder, which also knows the seeds that have not booted yet */
	json_t *seed;
};

/* Sets a key, unless the user has. Takes `value`. */
static int offer(struct newcomer *n, const char *key, char *value)
{
	int rc = json_object_get(n->seed, key) == NULL
			 ? seed_set(n->seed, key, value, SEED_NEW, &n->r->err)
			 : 0;

	free(value);
	return rc;
}

/* ---- name and number ---- */

/* Returns owned: the model's name with the next number that no machine or seed has. */
static char *free_name(const struct newcomer *n)
{
	const char *model = n->fleet.newest->name;
	size_t stem = strlen(model);

	while (stem > 0 && isdigit((unsigned char)model[stem - 1]))
		stem--;
	for (size_t number = MAX(n->fleet.count, (size_t)value_int(n->index, "last")) + 1;;
	     number++) {
		char *name = pk_asprintf("%.*s%zu", (int)stem, model, number);

		if (fleet_find(&n->fleet, name) == NULL &&
		    json_object_get(value_at(n->index, "names"), name) == NULL)
			return name;
		free(name);
	}
}

/* Machines that joined with a token have numbers that the key folder does not know. */
static char *free_number(const struct newcomer *n)
{
	int64_t last = MAX(value_int(n->index, "last"), value_int(n->fleet.trust, "last_number"));

	DOC_KEYS (value_at(n->fleet.newest->status, "members"), number)
		last = MAX(last, strtoll(number, NULL, 10));
	return pk_asprintf("%" PRId64, last + 1);
}

static char *running_controls(const struct fleet *f)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	for (const struct fleet_machine *m = f->machines; m < f->machines + f->count; m++)
		if (m->is_control && m->status != NULL)
			pk_buf_printf(&text, "%s%s", text.len > 0 ? "," : "", m->address);

	return pk_strdup(pk_buf_str(&text));
}

/* ---- the network ---- */

/* Returns the key net.LINK.address that has the model's address, and sets *prefix to its "/LENGTH...". NULL: it uses DHCP. */
static const char *model_link(const struct fleet_machine *model, const char **prefix)
{
	DOC_MEMBERS (value_at(model->settings, "hardware"), key, value) {
		const char *at = json_is_string(value)
					 ? strstr(json_string_value(value), model->address)
					 : NULL;

		if (at != NULL && at[strlen(model->address)] == '/' &&
		    strstr(key, ".address") != NULL) {
			*prefix = at + strlen(model->address);
			return key;
		}
	}
	return NULL;
}

/* Gives the node the model's link with another address. `place` is ADDRESS[/PREFIX]. */
static int add_link(struct newcomer *n, const char *place)
{
	const char *prefix = "", *link = model_link(n->fleet.newest, &prefix);
	int rc = offer(n, "address", pk_strndup(place, strcspn(place, "/")));

	if (strchr(place, '/') != NULL)
		prefix = strchr(place, '/');
	if (rc == 0 && *prefix != '\0')
		rc = offer(n, link != NULL ? link : "net.eth0.address",
			   pk_asprintf("%.*s%.*s", (int)strcspn(place, "/"), place,
				       (int)strcspn(prefix, ", "), prefix));
	DOC_MEMBERS (value_at(n->fleet.newest->settings, "hardware"), key, value) {
		const char *field = link != NULL && strncmp(key, link,
							    strlen(link) - strlen("address")) == 0
					    ? key + strlen(link) - strlen("address")
					    : ".";

		if (rc == 0 && strchr(field, '.') == NULL && strcmp(field, "mac") != 0 &&
		    json_is_string(value))
			rc = offer(n, key, pk_strdup(json_string_value(value)));
	}
	return rc;
}

static void note_hardware(const struct newcomer *n)
{
	DOC_KEYS (value_at(n->fleet.newest->settings, "hardware"), key)
		if (json_object_get(n->seed, key) == NULL)
			cli_note(
				"%s also has %s, which depends on the machine. Add that setting if "
				"the new node needs it.",
				n->fleet.newest->name, key);
}

/* ---- the seed ---- */

static int take_place_of(struct newcomer *n, const char *name)
{
	const struct fleet_machine *dead = fleet_find(&n->fleet, name);
	struct pk_err *err = &n->r->err;

	if (dead == NULL)
		return pk_err_set(
			err, PK_ENOENT,
			"the cluster has no machine %s; leave --replace out to add a node", name);
	if (!dead->is_control)
		return pk_err_set(err, PK_EINVAL,
				  "%s is a worker: run paddock cluster remove %s, and add a node "
				  "with role=worker",
				  name, name);
	if (dead->status != NULL)
		return pk_err_set(err, PK_ESTATE, "%s still answers: switch it off first", name);
	DOC_MEMBERS (value_at(n->fleet.trust, "machines"), id, record)
		if (value_is(record, "address", dead->address) &&
		    offer(n, "role", pk_strdup(value_str(record, "role"))) != 0)
			return err->code;
	return offer(n, "replace", pk_strdup(dead->address));
}

static int check_free(const struct newcomer *n, const char *key)
{
	const struct fleet_machine *other = fleet_find(&n->fleet, value_str(n->seed, key));

	if (other == NULL || value_is(n->seed, "replace", other->address))
		return 0;
	return pk_err_set(&n->r->err, PK_EEXIST,
			  "%s has that %s; choose another, or give --replace %s if it is dead",
			  other->name, key, other->name);
}

/* The rules of the model stand for the cluster's only if the control machines agree on them. */
static int check_agreement(const struct newcomer *n)
{
	const struct fleet *f = &n->fleet;
	const json_t *recorded = value_at(f->newest->settings, "settings");
	json_auto_t *of_model = shared_checksums(value_at(f->newest->settings, "own"), recorded);

	for (const struct fleet_machine *m = f->machines; m < f->machines + f->count; m++) {
		json_auto_t *sums = shared_checksums(value_at(m->settings, "own"), recorded),
			    *keys = json_copy(sums);

		json_object_update(keys, of_model);
		DOC_KEYS (keys, key)
			if (m->settings != NULL && json_object_get(n->seed, key) == NULL &&
			    !json_equal(json_object_get(sums, key), json_object_get(of_model, key)))
				return pk_err_set(
					&n->r->err, PK_ESTATE,
					"%s and %s differ in %s; give that setting here, or "
					"set it with paddock cluster settings",
					f->newest->name, m->name, key);
	}
	return 0;
}

static int inherit(struct newcomer *n)
{
	json_auto_t *all = shared_settings(value_at(n->fleet.newest->settings, "own"));

	json_object_update(all, value_at(n->fleet.newest->settings, "settings"));
	json_auto_t *due = shared_for(all, seed_runs(n->seed, "store"), false),
		    *taken = shared_inherit(n->seed, due);
	DOC_MEMBERS (taken, key, value)
		if (offer(n, key, pk_strdup(json_string_value(value))) != 0)
			return n->r->err.code;
	return 0;
}

/* `word` is [NAME@]ADDRESS[/PREFIX], or NULL. */
static int complete(struct newcomer *n, const char *word)
{
	const char *replaced = n->r->cli->set.seed_replace,
		   *at = word != NULL ? strchr(word, '@') : NULL;

	if (replaced != NULL && take_place_of(n, replaced) != 0)
		return n->r->err.code;
	const char *place = at != NULL     ? at + 1
			    : word != NULL ? word
					   : value_text_or(n->seed, "address",
							   seed_text(n->seed, "replace"));
	bool failed = offer(n, "name",
			    at != NULL ? pk_strndup(word, (size_t)(at - word)) : free_name(n)) !=
			      0 ||
		      offer(n, "role", pk_strdup(value_str(n->fleet.newest->status, "role"))) !=
			      0 ||
		      offer(n, "join", running_controls(&n->fleet)) != 0 ||
		      (place != NULL && add_link(n, place) != 0) ||
		      (seed_runs(n->seed, "store") &&
		       (check_agreement(n) != 0 || offer(n, "number", free_number(n)) != 0)) ||
		      inherit(n) != 0 || seed_resolve(n->seed, &n->r->err) != 0 ||
		      check_free(n, "name") != 0 || check_free(n, "address") != 0;

	return failed ? n->r->err.code : 0;
}

static int make_seed(struct newcomer *n, const struct pk_strs *places)
{
	struct remote *r = n->r;
	const char *path = r->cli->args.items[0];

	if (places->count > 1 || seed_is_ip(path))
		return pk_err_set(&r->err, PK_EINVAL,
				  "want the file to write, and then one node's address");
	if (image_check_seed_path(r, path) != 0 || secrets_require(r, "authority.pem") != 0 ||
	    (n->index = secrets_index(r)) == NULL || fleet_read(r, true, &n->fleet) != 0 ||
	    complete(n, places->count > 0 ? places->items[0] : NULL) != 0 ||
	    image_write_seed(r, path, n->seed) != 0)
		return r->err.code;
	note_hardware(n);
	cli_say("Next, write its disk, and boot it: sudo paddock image flash DISK IMAGE --seed %s",
		path);
	if (seed_text(n->seed, "replace") != NULL && seed_runs(n->seed, "agent"))
		cli_say("Services with volumes on the dead node wait for it until you run: paddock "
			"drain --gone %s",
			seed_text(n->seed, "replace"));
	return 0;
}

int cmd_cluster_seed(struct remote *r)
{
	struct newcomer n = { .r = r, .seed = json_object() };
	pk_strs_auto_t places = PK_STRS_INIT;
	int rc = founders_read_arguments(r, &places, n.seed);

	if (rc == 0)
		rc = make_seed(&n, &places);
	fleet_release(&n.fleet);
	json_decref(n.index);
	json_decref(n.seed);
	return rc;
}
