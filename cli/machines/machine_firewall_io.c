/* paddock cluster firewall, and what init and join say about the machine's firewall and resolver. */
#include <stdio.h>
#include <sys/stat.h>

#include "api/prefix.h"
#include "base/file.h"
#include "cli/machines/firewall.h"
#include "cli/machines/machine_io.h"

#define RUNNING(unit)          "/run/systemd/units/invocation:" unit ".service" /* a dangling link */
#define UFW_SETTINGS_BYTES_MAX 65536

static bool has_entry(const char *path)
{
	struct stat st;

	return lstat(path, &st) == 0;
}

static bool firewalld_is_active(void)
{
	return has_entry(RUNNING("firewalld"));
}

/* The unit of ufw is active even while the firewall is disabled. */
static bool ufw_is_active(void)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	return has_entry("/usr/sbin/ufw") &&
	       pk_file_read("/etc/ufw/ufw.conf", UFW_SETTINGS_BYTES_MAX, &text, NULL) == 0 &&
	       strstr(pk_buf_str(&text), "\nENABLED=yes") != NULL;
}

static const struct firewall {
	const char *name, *our_file;
	const char *before_port, *after_port; /* the command that opens a port */
	bool (*is_active)(void);
	void (*script)(const json_t *seed, const struct pk_strs *networks, struct pk_buf *out);
} firewalls[] = {
	{ "firewalld", FIREWALLD_POLICY, "firewall-cmd --permanent --add-port=",
	  " && firewall-cmd --reload", firewalld_is_active, firewall_script_firewalld },
	{ "ufw", UFW_PROFILES, "ufw allow ", "", ufw_is_active, firewall_script_ufw },
};

static void note_own_ports(const struct firewall *f)
{
	cli_note("%s keeps a port that an application chooses closed to other machines. Open one "
		 "with: %s3000/tcp%s",
		 f->name, f->before_port, f->after_port);
}

void machine_note_own_ports(void)
{
	for (const struct firewall *f = firewalls; f < firewalls + PK_COUNT(firewalls); f++)
		if (f->is_active())
			note_own_ports(f);
}

bool machine_has_firewall(void)
{
	for (const struct firewall *f = firewalls; f < firewalls + PK_COUNT(firewalls); f++)
		if (f->is_active())
			return true;
	return false;
}

void machine_note_fixed_ports(const json_t *definition)
{
	json_auto_t *ports = json_object();

	firewall_add_fixed_ports(definition, ports);
	for (const struct firewall *f = firewalls; f < firewalls + PK_COUNT(firewalls); f++) {
		if (json_object_size(ports) == 0 || !f->is_active())
			continue;
		cli_note("%s keeps fixed ports closed to other machines, also to other members. "
			 "Unless they are open already, run this on each agent:",
			 f->name);
		DOC_KEYS (ports, port)
			cli_note("  %s%s%s", f->before_port, port, f->after_port);
	}
}

void machine_note_network(void)
{
	for (const struct firewall *f = firewalls; f < firewalls + PK_COUNT(firewalls); f++) {
		if (!f->is_active())
			continue;
		if (has_entry(f->our_file)) {
			cli_note("%s is active, and has Paddock's rules.", f->name);
		} else {
			cli_note("%s is active without Paddock's rules, so it cuts off other "
				 "machines and containers. Run this with the network of your "
				 "machines:",
				 f->name);
			cli_note("  sudo paddock cluster firewall 10.0.0.0/24 | sudo sh");
		}
		note_own_ports(f);
	}
	if (has_entry(RUNNING("systemd-resolved")))
		cli_note("systemd-resolved is active, and stays as it is. Tasks resolve the "
			 "cluster's names without it.");
}

static int read_arguments(struct remote *r, json_t *seed, struct pk_strs *networks)
{
	struct prefix network;

	for (size_t i = 0; i < r->cli->args.count; i++) {
		const char *word = r->cli->args.items[i];
		json_auto_t *setting = json_object();

		if (prefix_parse(&network, word)) {
			network = prefix_network(&network);
			pk_strs_add(networks, pk_bytes_str(prefix_format(&network, true).text));
		} else if (strchr(word, '=') == NULL) {
			return pk_err_set(
				&r->err, PK_EINVAL,
				"'%s' is neither a network such as 10.0.0.0/24 nor KEY=VALUE",
				word);
		} else if (seed_read(setting, pk_bytes_str(word), SEED_NEW, &r->err) != 0) {
			return r->err.code;
		}
		json_object_update(seed, setting);
	}
	if (networks->count == 0)
		return pk_err_set(
			&r->err, PK_EINVAL,
			"name the network of the cluster's machines, such as 10.0.0.0/24");
	return 0;
}

int cmd_cluster_firewall(struct remote *r)
{
	json_auto_t *seed = machine_seed(r);
	pk_strs_auto_t networks = PK_STRS_INIT;
	pk_buf_auto_t script = PK_BUF_INIT;

	if (seed == NULL && r->err.code != PK_ENOENT)
		return pk_err_wrap(&r->err, "read this machine's settings, which needs root");
	if (seed == NULL)
		seed = json_object();
	int rc = read_arguments(r, seed, &networks);

	for (size_t i = 0; rc == 0 && i < PK_COUNT(firewalls); i++)
		if (firewalls[i].is_active())
			firewalls[i].script(seed, &networks, &script);
	if (script.len > 0)
		printf("set -e\n%s", pk_buf_str(&script));
	else if (rc == 0)
		cli_note("Neither firewalld nor ufw is active. For another firewall, see the "
			 "manual's page on ports.");
	return rc;
}
