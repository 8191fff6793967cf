/* Checks the keys of a seed against each other, and derives the values that follow from them. */
#include "base/daemons.h"
#include "seed/form.h"
#include "seed/seed.h"

#include <fnmatch.h>

#include "api/prefix.h"

static bool has(const json_t *seed, const char *key)
{
	return json_object_get(seed, key) != NULL;
}

static const struct pk_daemon *daemon_of(const char *service)
{
	const struct pk_daemon *d = pk_daemon_named(service);

	PK_ASSERT(d != NULL);
	return d;
}

bool seed_runs(const json_t *seed, const char *service)
{
	const char *chosen = seed_text(seed, "services");
	const struct pk_daemon *d = daemon_of(service);

	if (d == &pk_daemons[DAEMON_LOGS])
		return has(seed, "logs.syslog") || has(seed, "logs.elasticsearch") ||
		       has(seed, "logs.splunk");
	if (((d->traits & DAEMON_ON_CONTROL) && value_is(seed, "role", "worker")) ||
	    ((d->traits & DAEMON_ON_WORKER) && value_is(seed, "role", "control")))
		return false;
	if (d == &pk_daemons[DAEMON_LB] && seed_flag(seed, "public"))
		return true;
	/* Earlier versions refuse the newer daemons in `services`, so those have keys of their own. */
	if (d->run_key != NULL)
		return has(seed, d->run_key) ? seed_flag(seed, d->run_key) : chosen == NULL;
	return chosen == NULL || (d->traits & DAEMON_ALWAYS) || strstr(chosen, d->service) != NULL;
}

uint16_t seed_port(const json_t *seed, const struct pk_port *port)
{
	const char *chosen = port->key != NULL ? seed_text(seed, port->key) : NULL;
	int64_t number = chosen != NULL ? form_number(FORM_PORT, chosen) : port->usual;

	return number > 0 ? (uint16_t)number : 0;
}

bool seed_asks_for(const json_t *seed, const char *service)
{
	const char *own_key = daemon_of(service)->run_key;

	return own_key == NULL || seed_flag(seed, own_key) || seed_flag(seed, "run.auto") ||
	       (strcmp(service, "lb") == 0 && seed_flag(seed, "public"));
}

bool seed_secure(const json_t *seed)
{
	return seed_flag(seed, "security");
}

int seed_refuse_passwords(const json_t *seed, struct pk_err *err)
{
	static const char *const patterns[] = {
		"master.credentials",
		"master.authenticate*",
		"agent.credential",
		"agent.http_credentials",
		"agent.authenticate_http_read*",
		"marathon.http_credentials",
		"marathon.credential",
		"lb.auth_credentials",
	};
	const char *key;
	json_t *value;

	json_object_foreach ((json_t *)seed, key, value)
		for (size_t i = 0; i < PK_COUNT(patterns); i++)
			if (fnmatch(patterns[i], key, 0) == 0)
				return pk_err_set(
					err, PK_EINVAL,
					"%s: a secure cluster has users and certificates instead; "
					"remove the key (on a running node: paddock node settings "
					"NODE %s=, and a reboot)",
					key, key);
	return 0;
}

static bool is_ipv6_cluster(const json_t *seed)
{
	struct pk_strs hosts = seed_list(seed, has(seed, "members") ? "members" : "join");
	bool is_v6 = hosts.count > 0 && seed_is_ipv6(hosts.items[0]);

	pk_strs_release(&hosts);
	return is_v6;
}

/* Returns the place of `address` in members, counted from 1, or 0. */
static size_t member_number(const json_t *seed, const char *address)
{
	struct pk_strs members = seed_list(seed, "members");
	size_t number = 0;

	for (size_t i = 0; i < members.count; i++)
		if (strcmp(address, members.items[i]) == 0)
			number = i + 1;
	pk_strs_release(&members);
	return number;
}

/* Returns owned: the first static address of the cluster's family, or NULL. With `in_members`, only
 * addresses that members lists count. */
static json_t *static_address(json_t *seed, bool in_members)
{
	bool is_v6 = is_ipv6_cluster(seed);
	json_t *value, *found = NULL;
	struct prefix ip;
	const char *key;

	json_object_foreach (seed, key, value) {
		if (fnmatch("net.*.address", key, 0) != 0)
			continue;
		struct pk_strs parts = pk_strs_split(json_string_value(value), ", /");
		for (size_t i = 0; found == NULL && i < parts.count; i++)
			if (prefix_parse(&ip, parts.items[i]) && ip.is_v6 == is_v6 &&
			    (!in_members ||
			     member_number(seed, prefix_format(&ip, false).text) > 0))
				found = json_string(prefix_format(&ip, false).text);
		pk_strs_release(&parts);
	}
	return found;
}

static int number_founder(json_t *seed, struct pk_err *err)
{
	size_t number = member_number(seed, value_str(seed, "address"));

	if (number == 0)
		return pk_err_set(err, PK_EINVAL,
				  "members lacks this node's address %s; set address to the one "
				  "that it lists, or give a later node join instead",
				  seed_text(seed, "address"));
	json_object_set_new(seed, "number", json_sprintf("%zu", number));
	return 0;
}

void seed_follow_address(json_t *seed)
{
	const char *address = seed_text(seed, "address");
	size_t number = (size_t)seed_number(seed, "number");
	struct pk_buf text = PK_BUF_INIT;

	if (address == NULL || !seed_runs(seed, "store") || !has(seed, "members") ||
	    member_number(seed, address) == number)
		return;
	struct pk_strs members = seed_list(seed, "members");
	/* The place gives the store's number. A former founder that had the new address gets the old one. */
	for (size_t i = 0; i < members.count && number > 0 && number <= members.count; i++) {
		const char *other = strcmp(members.items[i], address) == 0
					    ? members.items[number - 1]
					    : members.items[i];

		pk_buf_printf(&text, "%s%s", i > 0 ? "," : "", i + 1 == number ? address : other);
	}
	json_object_set_new(seed, "members", json_string(pk_buf_str(&text)));
	pk_strs_release(&members);
	pk_buf_release(&text);
}

static const char *contradiction(const json_t *seed)
{
	bool control = seed_runs(seed, "store");

	if (!has(seed, "name"))
		return "name is missing";
	if (has(seed, "members") == has(seed, "join"))
		return "want either members (the first control machines) or join (running ones)";
	if (control && !has(seed, "address"))
		return "a control machine needs a lasting address: set address or net.eth0.address";
	if (has(seed, "replace") && !(control && has(seed, "join")))
		return "replace is for a control machine with join";
	if (seed_number(seed, "health.hold") >= seed_number(seed, "health.deadline"))
		return "health.hold must be shorter than health.deadline";
	if (seed_flag(seed, "public") && has(seed, "run.lb") && !seed_flag(seed, "run.lb"))
		return "a public node runs the balancer: remove public=true or run.lb=false";
	if (has(seed, "floating.id") && !has(seed, "floating.address"))
		return "floating.id has no effect without floating.address";
	if (has(seed, "floating.address") &&
	    (value_is(seed, "address", seed_text(seed, "floating.address")) ||
	     member_number(seed, seed_text(seed, "floating.address")) > 0))
		return "floating.address is a machine's own address: choose an unused one";
	if (has(seed, "tls.authority") && !(control && seed_secure(seed)))
		return "tls.authority is for a control machine with security=true";
	return NULL;
}

int seed_resolve(json_t *seed, struct pk_err *err)
{
	bool is_founder = seed_runs(seed, "store") && has(seed, "members");
	json_t *address = has(seed, "address") || !is_founder ? NULL : static_address(seed, true);

	if (address == NULL && !has(seed, "address"))
		address = static_address(seed, false);
	if (address != NULL)
		json_object_set_new(seed, "address", address);
	const char *wrong = contradiction(seed);
	if (wrong != NULL)
		return pk_err_set(err, PK_EINVAL, "%s", wrong);
	return is_founder ? number_founder(seed, err) : 0;
}

int seed_finish(json_t *seed, struct pk_err *err)
{
	const char *needed[] = { "tls.ca", "tls.identity", "number",
				 has(seed, "join") ? "token" : "cluster.key" };
	size_t count = seed_runs(seed, "store") ? PK_COUNT(needed) : 2;
	struct pk_buf text = PK_BUF_INIT;
	int rc = seed_resolve(seed, err);

	for (size_t i = 0; rc == 0 && i < count; i++)
		if (!has(seed, needed[i]))
			rc = pk_err_set(err, PK_EINVAL, "%s is missing; paddock image seed adds it",
					needed[i]);
	if (rc == 0 && seed_secure(seed) &&
	    (!has(seed, "cluster.id") ||
	     (seed_runs(seed, "store") && has(seed, "members") && !has(seed, "tls.authority"))))
		rc = pk_err_set(err, PK_EINVAL,
				"security=true needs the keys of a directory that paddock cluster "
				"create has made");
	if (rc == 0 && seed_secure(seed))
		rc = seed_refuse_passwords(seed, err);
	/* An accepted seed must be readable again once it is saved. */
	seed_format(seed, false, &text);
	if (rc == 0 && (text.len > SEED_BYTES_MAX || json_object_size(seed) >= SEED_KEYS_MAX))
		rc = pk_err_set(err, PK_ELIMIT,
				"a seed has at most %u bytes and fewer than %d keys",
				SEED_BYTES_MAX, SEED_KEYS_MAX);
	pk_buf_release(&text);
	return rc;
}
