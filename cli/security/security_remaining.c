#include "cli/security/security_remaining.h"

#include "api/value.h"
#include "base/mem.h"

/* The gateway's own answer tells of these, also where no paddock-node runs. */
static const struct {
	const char *flag, *sentence;
} gateway_rules[] = {
	{ "pages_are_apart",
	  "The task pages of groups without a port in gateway.group_pages share one origin, and "
	  "can call each other with the viewer's login. Set gateway.groups_share_pages=false." },
	{ "package_secrets_are_private",
	  "Every app may use the generated password of a package outside any group. Set "
	  "gateway.private_package_secrets=true, after paddock secret share for each package's "
	  "clients." },
	{ "balancers_are_chosen",
	  "Root on any worker can read the keys of all HTTPS sites. Name the machines that serve "
	  "them, as in gateway.balancers=control,edge1." },
};

/* These rows of seed/recommended.tbl are needed for the promises of SECURITY.md. */
static const char *const guarding_keys[] = {
	"agent.paddock.hideGpus=",
	"agent.paddock.outputSize=",
	"agent.paddock.pidsMax=",
	"dns.ipsources=",
	"gateway.audit_user_shares=",
	"gateway.strict_memory=",
	"lb.strict_vips=",
	"marathon.strict_ports=",
	"marathon.strict_requests=",
	"marathon.strict_vip_names=",
	"master.offer_timeout=",
	"master.strict_framework_names=",
	"network.strict_addresses=",
	"network.strict_encryption=",
	"network.strict_policies=",
	"store.paddock.daemonReserveBytes=",
	"store.paddock.strictLeases=",
};

#define OPEN_ZNODE "any client of the store can change its znodes"

static const struct {
	const char *name, *version; /* NULL: every version, unless network policies guard it */
	const char *fault;
} package_faults[] = {
	{ "registry", "1.0",
	  "whoever may push can replace every team's images, and nothing has TLS" },
	{ "postgres-ha", "1.0",
	  "a stranger may have made its znodes, and its password reaches the store without TLS" },
	{ "hdfs", "1.0", OPEN_ZNODE },
	{ "flink", "1.0", OPEN_ZNODE },
	{ "spark", "1.0", OPEN_ZNODE },
	{ "hdfs", NULL, "whoever reaches its ports can read and change its files" },
	{ "flink", NULL, "whoever reaches its ports can run programs in its group" },
	{ "spark", NULL, "whoever reaches its ports can run programs in its group" },
};

static void list_settings(const json_t *daemon_list, json_t *sentences)
{
	json_auto_t *missing = json_object();
	const char *setting;
	json_t *each;
	size_t i;

	json_array_foreach (value_at(daemon_list, "daemons"), i, each)
		json_object_update(missing, value_at(each, "recommended"));
	json_object_foreach (missing, setting, each)
		for (i = 0; i < PK_COUNT(guarding_keys); i++)
			if (json_is_string(each) &&
			    pk_bytes_starts(pk_bytes_str(setting), pk_bytes_str(guarding_keys[i])))
				json_array_append_new(
					sentences, json_sprintf("Run paddock cluster settings %s, "
								"which gives this: %s",
								setting, json_string_value(each)));
}

static bool has_network_policies(const json_t *service)
{
	json_t *app;
	size_t i;

	json_array_foreach (value_at(service, "apps"), i, app)
		if (!value_flag(app, "hasNetworkPolicy"))
			return false;
	return value_count(service, "apps") > 0;
}

static void list_service(const json_t *service, json_t *sentences)
{
	const json_t *package = value_at(service, "packageInformation.packageDefinition");
	const char *id = value_str(service, "appId");

	if (value_flag(service, "znodeIsOpen"))
		json_array_append_new(
			sentences,
			json_sprintf("%s: " OPEN_ZNODE ". Run paddock package update %s.", id, id));
	for (size_t i = 0; i < PK_COUNT(package_faults); i++) {
		const char *version = package_faults[i].version, *fault = package_faults[i].fault;

		if (!value_is(package, "name", package_faults[i].name))
			continue;
		if (version == NULL && !has_network_policies(service))
			json_array_append_new(sentences,
					      json_sprintf("%s has no logins: %s.", id, fault));
		else if (version != NULL && value_is(package, "version", version))
			json_array_append_new(
				sentences,
				json_sprintf(
					"%s has version %s: %s. Run paddock package update %s.", id,
					version, fault, id));
	}
}

void security_list_remaining(const struct remaining_facts *f, json_t *sentences)
{
	json_t *service;
	size_t i;

	for (i = 0; f->info != NULL && i < PK_COUNT(gateway_rules); i++)
		if (!value_flag(f->info, gateway_rules[i].flag))
			json_array_append_new(sentences, json_string(gateway_rules[i].sentence));
	list_settings(f->daemon_list, sentences);
	json_array_foreach (value_at(f->packages, "packages"), i, service)
		list_service(service, sentences);
	json_array_append_new(sentences, json_string("A task on the host's network passes network "
						     "policies if it runs as a named user."));
	json_array_append_new(sentences,
			      json_string("Every task reaches host ports and the balancer's ports, "
					  "so give services logins of their own."));
}
