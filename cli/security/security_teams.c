#include "cli/security/security_teams.h"

#include <fnmatch.h>

#include "base/config/removed_flags.h"
#include "base/mem.h"
#include "base/upgrade.h"
#include "base/version.h"
#include "seed/machine_flags.h"
#include "seed/protections.h"

/* These removed flags guarded data and services, and SECURITY.md does not speak of them. */
#define NOT_PROMISED                                                                               \
	"@(repeat_gets|stop_budget|strict_@(drains|single_instances|volumes)|*enforceAllSettings)"
#define EXAMPLES_MAX 4

/* ---- flags ---- */

/* The same sentence usually holds for many daemons, so each is a key with the set of their machines. */
struct tally {
	json_t *weak;    /* {sentence: {"kind", "cure", "nodes": {name: name}}} */
	json_t *changes; /* {sentence: {"nodes"}} */
	json_t *chosen;  /* the set of sentences on what SECURITY.md leaves to the owner */
};

/* Takes `sentence`, and `cure`, which may be NULL. */
static void count(json_t *sentences, const json_t *daemon, char *sentence, char *cure)
{
	const char *node = value_str(daemon, value_is(daemon, "node", "") ? "host" : "node");
	json_t *entry = value_ensure(sentences, sentence,
				     json_pack("{ss ss* s{}}", "kind", value_str(daemon, "kind"),
					       "cure", cure, "nodes"));

	json_object_set_new(value_at(entry, "nodes"), node, json_string(node));
	free(sentence);
	free(cure);
}

bool security_is_older(const json_t *daemon)
{
	struct pk_series its, ours;

	return pk_series_parse(value_text(daemon, "version"), &its) &&
	       pk_series_parse(pk_version, &ours) &&
	       (its.major != ours.major ? its.major < ours.major : its.minor < ours.minor);
}

/* Returns NULL if the value is not known. */
static const char *flag_of(const json_t *daemon, const char *key)
{
	return json_string_value(json_object_get(value_at(daemon, "flags"), key));
}

static const char *doubt(const json_t *daemon, const char *key)
{
	return flag_of(daemon, key) != NULL || value_flag(daemon, "has_all_flags")
		       ? ""
		       : ", unless its flags say so already";
}

static void judge_removed(const json_t *daemon, const struct pk_removed_flag *flag,
			  const struct tally *t)
{
	pk_text_auto_t *key = pk_asprintf("%s%s", flag->daemon->prefix, flag->name);
	const char *value = flag_of(daemon, key);
	bool is_older = security_is_older(daemon);
	bool holds = value != NULL ? pk_opt_says(value, flag->value) : !is_older;

	if (!holds && is_older)
		count(t->changes, daemon,
		      pk_asprintf("%s=%s%s: %s. %s%s.", key, flag->value ? "true" : "false",
				  doubt(daemon, key), flag->rule,
				  strcmp(flag->name, "private_package_secrets") == 0
					  ? "The apps that use one today keep it. "
					  : "",
				  flag->cure),
		      NULL);
	if (!holds && *doubt(daemon, key) == '\0' &&
	    fnmatch(NOT_PROMISED, flag->name, FNM_EXTMATCH) != 0)
		count(t->weak, daemon, pk_asprintf("does not ensure that %s", flag->rule),
		      is_older ? pk_asprintf("upgrade to %s", pk_version)
			       : pk_strdup("this ends soon after all gateways are upgraded; "
					   "their logs name any other obstacle"));
}

/* A daemon that shows its own flags shows also those that have their default. */
static bool has_old_default(const json_t *daemon, const struct protection *p)
{
	const char *value = flag_of(daemon, p->key);

	if (value != NULL && p->weak == WEAK_ALL)
		return value_flag(daemon, "has_unchosen_balancers");
	return value == NULL || (!value_flag(daemon, "has_all_flags") &&
				 (strcmp(value, p->before) == 0 ||
				  (strcmp(p->before, "0") == 0 && strtod(value, NULL) == 0)));
}

static void judge_protection(const json_t *daemon, const struct pk_daemon *row,
			     const struct protection *p, const struct tally *t)
{
	json_auto_t *of_machines = machine_flags(row);
	const char *name = p->key + strlen(row->prefix), *value = flag_of(daemon, p->key);
	const char *usual = p->dflt != NULL ? p->dflt : value_str(of_machines, name);
	bool will_change = security_is_older(daemon) && has_old_default(daemon, p);

	if (will_change)
		count(t->changes, daemon,
		      p->weak == WEAK_ALL
			      ? pk_asprintf("%s: %s. The workers that serve HTTPS "
					    "today are written into it, if paddock-node runs them.",
					    p->key, p->gives)
			      : pk_asprintf("%s=%s%s%s: %s.", p->key, usual, doubt(daemon, p->key),
					    p->dflt == NULL ? ", on machines and in paddock up"
							    : "",
					    p->gives),
		      NULL);
	if (value == NULL && will_change && value_flag(daemon, "has_all_flags"))
		value = p->before;
	if (value == NULL || !protection_is_weakened(p, value))
		return;
	if (p->weak == WEAK_ALL && !has_old_default(daemon, p))
		value_set_add(t->chosen, "Root on any worker can read the keys of all HTTPS sites, "
					 "because gateway.balancers is all.");
	else
		count(t->weak, daemon,
		      pk_asprintf("has %s=%.80s, so it does not ensure that %s", name, value,
				  p->gives),
		      pk_asprintf(value_flag(daemon, "has_all_flags")
					  ? "paddock cluster settings %s=%s"
					  : "give it the flag --%s=%s",
				  value_flag(daemon, "has_all_flags") ? p->key : name,
				  p->weak == WEAK_ALL ? "control,WORKER,..." : usual));
}

static void judge_daemon(const json_t *daemon, const struct tally *t)
{
	const struct pk_daemon *row = pk_daemon_of_kind(value_str(daemon, "kind"));

	if (row == NULL || row == &pk_daemons[DAEMON_NODE])
		return;
	for (size_t i = 0; i < pk_removed_flag_count; i++)
		if (pk_removed_flags[i].daemon == row)
			judge_removed(daemon, &pk_removed_flags[i], t);
	for (size_t i = 0; i < protection_count; i++)
		if (seed_suffix(protections[i].key, row->prefix) != NULL)
			judge_protection(daemon, row, &protections[i], t);
}

void security_add_examples(const json_t *texts, struct pk_buf *out)
{
	size_t count = json_array_size(texts);

	for (size_t i = 0; i < count && i < EXAMPLES_MAX; i++)
		pk_buf_printf(out, "%s%s", i > 0 ? ", " : "",
			      json_string_value(json_array_get(texts, i)));
	if (count > EXAMPLES_MAX)
		pk_buf_printf(out, " and %zu more", count - EXAMPLES_MAX);
}

static json_t *describe_change(const char *sentence, const json_t *entry)
{
	json_auto_t *nodes = doc_values(value_at(entry, "nodes"));
	pk_buf_auto_t names = PK_BUF_INIT;

	security_add_examples(nodes, &names);
	return json_sprintf("%s (%s)", sentence, pk_buf_str(&names));
}

void security_judge_flags(const json_t *daemon_list, const struct teams_verdict *v)
{
	json_auto_t *weak = json_object(), *changes = json_object(), *chosen = json_object();
	bool has_older = false;

	DOC_EACH (daemon, value_at(daemon_list, "daemons")) {
		judge_daemon(daemon.at, &(struct tally){ weak, changes, chosen });
		has_older |= security_is_older(daemon.at);
	}
	DOC_MEMBERS (weak, sentence, each)
		json_array_append_new(v->findings,
				      json_pack("{ss ss so ss}", "kind", value_str(each, "kind"),
						"finding", sentence, "examples",
						doc_values(value_at(each, "nodes")), "cure",
						value_str(each, "cure")));
	DOC_MEMBERS (changes, sentence, each)
		json_array_append_new(v->upgrade, describe_change(sentence, each));
	DOC_KEYS (chosen, sentence)
		json_array_append_new(v->remaining, json_string(sentence));
	if (has_older)
		json_array_append_new(
			v->upgrade,
			json_sprintf("The manual's page on upgrades lists the other changes of %s.",
				     pk_version));
}

/* ---- packages ---- */

#define OPEN_ZNODE    "any client of the store can change its znodes"
#define RUNS_PROGRAMS "whoever reaches its ports can run programs in its group"

static const struct {
	const char *name, *version; /* NULL: every version, unless network policies guard it */
	const char *fault;
} package_faults[] = {
	{ "registry", "1.0",
	  "whoever may push can replace every team's images, and nothing has TLS" },
	{ "registry", "1.1", "everybody can pull every team's images" },
	{ "postgres-ha", "1.0",
	  "a stranger may have made its znodes, and its password reaches the store without TLS" },
	{ "hdfs", "1.0", OPEN_ZNODE },
	{ "flink", "1.0", OPEN_ZNODE },
	{ "spark", "1.0", OPEN_ZNODE },
	{ "hdfs", NULL, "whoever reaches its ports can read and change its files" },
	{ "flink", NULL, RUNS_PROGRAMS },
	{ "spark", NULL, RUNS_PROGRAMS },
	{ "storm", NULL, RUNS_PROGRAMS },
	{ "yarn", NULL, RUNS_PROGRAMS },
};

static bool has_network_policies(const json_t *service)
{
	DOC_EACH (app, value_at(service, "apps"))
		if (!value_flag(app.at, "hasNetworkPolicy"))
			return false;
	return value_count(service, "apps") > 0;
}

static void add_package_finding(const char *id, const char *fault, const struct teams_verdict *v)
{
	json_array_append_new(v->findings,
			      json_pack("{ss so s[s] so}", "kind", "package", "finding",
					json_sprintf("has a known fault, by which %s", fault),
					"examples", id, "cure",
					json_sprintf("paddock package update %s", id)));
}

static void judge_service(const json_t *service, const struct teams_verdict *v)
{
	const json_t *package = value_at(service, "packageInformation.packageDefinition");
	const char *id = value_str(service, "appId");
	size_t before = json_array_size(v->findings);

	for (size_t i = 0; i < PK_COUNT(package_faults); i++) {
		const char *version = package_faults[i].version, *fault = package_faults[i].fault;

		if (!value_is(package, "name", package_faults[i].name))
			continue;
		if (version == NULL && !has_network_policies(service))
			json_array_append_new(v->remaining,
					      json_sprintf("%s has no logins: %s.", id, fault));
		else if (version != NULL && value_is(package, "version", version))
			add_package_finding(id, fault, v);
	}
	if (value_flag(service, "znodeIsOpen") && json_array_size(v->findings) == before)
		add_package_finding(id, OPEN_ZNODE, v);
}

void security_judge_packages(const json_t *packages, const struct teams_verdict *v)
{
	DOC_EACH (service, value_at(packages, "packages"))
		judge_service(service.at, v);
	json_array_append_new(v->remaining,
			      json_string("A task on the host's network passes network "
					  "policies if it runs as a named user."));
	json_array_append_new(v->remaining,
			      json_string("Every task reaches host ports and the balancer's ports, "
					  "so give services logins of their own."));
}
