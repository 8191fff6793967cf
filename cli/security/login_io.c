/*
 * paddock login: decides whom to trust, gets a token, and saves both as a context.
 */
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <strings.h>
#include <sys/mman.h>
#include <unistd.h>

#include "auth/token_io.h"
#include "base/file.h"
#include "base/mem.h"
#include "cli/gateway_io.h"
#include "cli/security/password_io.h"
#include "trust/issue_io.h"

#define PEM_BEGIN "-----BEGIN CERTIFICATE-----"
#define PROBE     "/pkgpanda/active.buildinfo.full.json" /* 401 means that logins are on */

#define KEY_BYTES_MAX 32768
#define PROOF_LIFE_S                                                                               \
	300 /* of what a service account signs; this machine's clock may be that slow */

struct login {
	struct remote *r;
	char *name, *address; /* of the context; "host:port" */
	bool plain;
	int ca_fd; /* holds authorities that are not saved yet, or -1 */
};

/* Makes l->r use the gateway with these authorities, and returns 0 if it then answers. */
static int try_trusting(struct login *l, const char *ca_file, bool by_host_name)
{
	struct context c = { .name = pk_strdup(l->name),
			     .gateways = pk_strs_split(l->address, ","),
			     .plain = l->plain,
			     .by_host_name = by_host_name,
			     .ca_file = ca_file != NULL ? pk_strdup(ca_file) : NULL };

	if (gateway_use_context(l->r, &c) != 0)
		return l->r->err.code;
	int rc = remote_ask(l->r, &l->r->gateways.all[0], &(struct request){ .target = PROBE },
			    NULL);
	if (l->r->status == 200 || l->r->status == 401)
		return 0;
	if (l->r->status != 0)
		return pk_err_set(&l->r->err, PK_EPROTO,
				  "%s answers, but is not a gateway: its port is usually %d",
				  l->address, CONTEXT_GATEWAY_PORT);
	return rc;
}

/* Fetches the cluster's authorities from a server that is not yet trusted. It sends no login. */
static int fetch_authorities(struct login *l, struct pk_buf *out)
{
	const struct cli unchecked = { .set = { .insecure = true,
						.timeout_ms = l->r->timeout_ms } };
	struct remote r = { .cli = &unchecked, .loop = l->r->loop, .timeout_ms = l->r->timeout_ms };
	struct peer gateway = l->r->gateways.all[0];
	int rc = remote_ask(&r, &gateway, &(struct request){ .target = "/ca/dcos-ca.crt" }, NULL);

	if (rc == 0)
		rc = trust_certificates_of(pk_buf_bytes(&r.body), out, &r.err);
	if (rc != 0 && r.status == 0)
		pk_err_set(&l->r->err, rc, "no gateway answers HTTPS at %s: %s", l->address,
			   r.err.text);
	else if (rc != 0)
		pk_err_set(
			&l->r->err, PK_EPROTO,
			"%s has no certificate authority to offer: name its signer with --ca FILE",
			l->address);
	remote_release(&r);
	return rc == 0 ? 0 : l->r->err.code;
}

/* Compares as people copy it: in any case of letters, with or without colons and "sha256:". */
static bool is_fingerprint(const char *typed, const char *hex)
{
	if (strncasecmp(typed, "sha256", 6) == 0)
		typed += 6;
	for (; *typed != '\0'; typed++)
		if (strchr(":= ", *typed) == NULL && tolower((unsigned char)*typed) != *hex++)
			return false;
	return *hex == '\0';
}

static bool is_confirmed(const char *fingerprint)
{
	cli_note("The cluster's certificate authority has the SHA-256 fingerprint");
	cli_note("  %s", fingerprint);
	cli_note("On a control machine, sudo paddock context shows the true one.");
	return terminal_agrees("Are they the same? [y/N] ");
}

/* Appends those of the offered authorities that the person vouches for. */
static int choose_authorities(struct login *l, const char *offered, struct pk_buf *out)
{
	const char *wanted = l->r->cli->set.fingerprint;
	struct trust_cert_info info = { 0 };

	for (const char *at = strstr(offered, PEM_BEGIN), *next; at != NULL; at = next) {
		next = strstr(at + 1, PEM_BEGIN);
		struct pk_bytes one = pk_bytes(at, next != NULL ? (size_t)(next - at) : strlen(at));

		if (trust_cert_read(one, &info, &l->r->err) != 0)
			return l->r->err.code;
		if (wanted != NULL ? is_fingerprint(wanted, info.fingerprint)
				   : is_confirmed(info.fingerprint))
			pk_buf_add_bytes(out, one);
	}
	if (out->len > 0)
		return 0;
	if (wanted != NULL)
		return pk_err_set(
			&l->r->err, PK_EAUTH,
			"the authority at %s has the fingerprint %s, not the one that you "
			"gave: this is another cluster, or its authority was replaced",
			l->address, info.fingerprint);
	return pk_err_set(&l->r->err, PK_EAUTH,
			  "the authority is not confirmed: give --fingerprint HEX or --ca FILE");
}

static int trust_on_confirmation(struct login *l)
{
	pk_buf_auto_t offered = PK_BUF_INIT, chosen = PK_BUF_INIT;
	char path[64];

	if (fetch_authorities(l, &offered) != 0 ||
	    choose_authorities(l, pk_buf_str(&offered), &chosen) != 0)
		return l->r->err.code;
	l->ca_fd = memfd_create("ca.pem", MFD_CLOEXEC);
	if (l->ca_fd < 0 || write(l->ca_fd, chosen.data, chosen.len) != (ssize_t)chosen.len)
		return pk_err_set(&l->r->err, PK_EIO, "a file in memory: %s", strerror(errno));
	snprintf(path, sizeof(path), "/proc/self/fd/%d", l->ca_fd);
	return try_trusting(l, path, false);
}

/* Leaves l->r with a verified connection, and with the probe's status. `before` may be empty. */
static int establish_trust(struct login *l, const struct context *before)
{
	const struct cli_settings *set = &l->r->cli->set;
	char ca[PATH_MAX];

	if (l->plain)
		return try_trusting(l, NULL, true);
	if (set->ca != NULL) {
		if (realpath(set->ca, ca) == NULL)
			return pk_err_set(&l->r->err, PK_EINVAL, "%s: %s", set->ca,
					  strerror(errno));
		return try_trusting(l, ca, false) == 0 ? 0 : try_trusting(l, ca, true);
	}
	if (set->fingerprint == NULL && before->ca_file != NULL &&
	    try_trusting(l, before->ca_file, before->by_host_name) == 0)
		return 0;
	int rc = try_trusting(l, NULL, true);
	if (l->r->gateways.count == 0 || (set->fingerprint == NULL && l->r->status != 0))
		return rc;
	return trust_on_confirmation(l);
}

/* ---- getting a token ---- */

/* Logs r->context.user in. `member` is "password" or "token". */
static int ask_for_token(struct remote *r, const char *member, const char *secret,
			 const char *refusal)
{
	json_auto_t *answer = NULL;
	json_auto_t *body = json_pack("{s:o, s:o}", "uid", value_string(r->context.user), member,
				      value_string(secret));
	int rc = remote_gateway(
		r, &(struct request){ .target = "/acs/api/v1/auth/login", .json = body }, &answer);

	if (r->status == 401)
		return pk_err_set(&r->err, PK_EAUTH, "%s", refusal);
	if (rc == 0)
		r->context.token = pk_strdup(value_str(answer, "token"));
	return rc;
}

static int log_in_by_password(struct remote *r)
{
	pk_buf_auto_t password = PK_BUF_INIT;
	pk_text_auto_t *what = pk_asprintf("Password of %s", r->context.user);

	if (password_read(r->cli->set.password_file, what, false, &password, &r->err) != 0)
		return r->err.code;
	return ask_for_token(r, "password", pk_buf_str(&password),
			     "the user or the password is wrong");
}

/* Returns an owned token that proves the possession of the key; or NULL with r->err. */
static char *sign_proof(struct remote *r, const char *key_file)
{
	pk_buf_auto_t key = PK_BUF_INIT;
	json_auto_t *claims = json_pack("{s:o, s:I}", "uid", value_string(r->context.user), "exp",
					(json_int_t)(net_wall_ms() / 1000 + PROOF_LIFE_S));
	char *proof = NULL;

	if (pk_file_read(key_file, KEY_BYTES_MAX, &key, &r->err) == 0 &&
	    (proof = token_sign(claims, NULL, pk_buf_str(&key))) == NULL)
		pk_err_set(
			&r->err, PK_EINVAL,
			"%s is not a private key: it must be RSA or P-256, as PEM text without a "
			"passphrase",
			key_file);
	if (key.data != NULL)
		explicit_bzero(key.data, key.len);
	return proof;
}

static int log_in_by_key(struct remote *r, const char *key_file)
{
	pk_text_auto_t *proof = sign_proof(r, key_file);

	if (proof == NULL)
		return r->err.code;
	r->context.key_file = realpath(key_file, NULL); /* NULL for a pipe */

	return ask_for_token(
		r, "token", proof,
		"the service account or its key is wrong, or this machine's clock is slow");
}

/* A login of the same service account as before needs no option. */
static int log_in_by_name(struct remote *r, const struct context *before)
{
	const struct cli_settings *set = &r->cli->set;
	const char *known = set->login_user != NULL ? set->login_user : before->user;
	pk_buf_auto_t typed = PK_BUF_INIT;

	if (known == NULL && (!terminal_ask("User: ", &typed) || typed.len == 0))
		return pk_err_set(&r->err, PK_EINVAL,
				  "say who you are: give --user NAME, or --sso");
	r->context.user = pk_strdup(known != NULL ? known : pk_buf_str(&typed));
	if (set->private_key != NULL)
		return log_in_by_key(r, set->private_key);
	if (set->password_file == NULL && before->key_file != NULL && before->user != NULL &&
	    strcmp(before->user, r->context.user) == 0)
		return log_in_by_key(r, before->key_file);
	return log_in_by_password(r);
}

static int log_in_by_browser(struct remote *r)
{
	json_auto_t *providers = NULL;
	pk_buf_auto_t token = PK_BUF_INIT, gateway = PK_BUF_INIT;
	size_t count = 0;

	if (remote_gateway(r, &(struct request){ .target = "/acs/api/v1/auth/providers" },
			   &providers) != 0)
		return r->err.code;
	peer_format(&r->gateways.all[0], &gateway);
	DOC_MEMBERS (providers, id, provider) {
		if (!value_is(provider, "client-method", "browser-prompt-authtoken"))
			continue;
		cli_note("To log in with %s, open this address, and paste the token that it ends "
			 "with:",
			 id);
		cli_note("  https://%s%s", pk_buf_str(&gateway),
			 value_str(provider, "config.start_flow_url"));
		count++;
	}
	if (count == 0)
		return pk_err_set(&r->err, PK_ESTATE,
				  "this cluster has no single sign-on: give --user NAME");
	if (password_read(r->cli->set.password_file, "Token", false, &token, &r->err) != 0)
		return r->err.code;
	r->context.token = pk_strdup(pk_buf_str(&token));
	return 0;
}

static int log_in_by_certificate(struct remote *r)
{
	r->context.identity_file = realpath(r->cli->set.cert, NULL);
	if (r->context.identity_file == NULL)
		return pk_err_set(&r->err, PK_EINVAL, "%s: %s", r->cli->set.cert, strerror(errno));
	return 0;
}

static int log_in(struct remote *r, const struct context *before)
{
	const struct cli_settings *set = &r->cli->set;

	if (set->cert != NULL)
		return log_in_by_certificate(r);
	if (r->status == 200) {
		cli_note("warning: this cluster asks for no login; anybody who reaches it controls "
			 "it");
		return 0;
	}
	if (r->context.plain)
		return pk_err_set(&r->err, PK_EINVAL,
				  "a password is only sent to an https:// address");
	return set->sso ? log_in_by_browser(r) : log_in_by_name(r, before);
}

/* ---- the command ---- */

/* The refresh needs the new login, so nothing is saved unless that login works. */
static int save(struct login *l)
{
	struct remote *r = l->r;
	struct context c = r->context;

	r->context = (struct context){ 0 };
	if (gateway_use_context(r, &c) != 0 || gateway_refresh(r) != 0)
		return r->status == 401 ? pk_err_set(&r->err, PK_EAUTH, "the login was refused")
					: r->err.code;
	if (context_use(l->name, &r->err) != 0)
		return r->err.code;
	cli_say("Logged in to %s%s%s. The current context is now %s.", l->address,
		r->context.user != NULL ? " as " : "",
		r->context.user != NULL ? r->context.user : "", l->name);
	gateway_warn_of_local_cluster(l->name);
	return 0;
}

/* Sets the address and the name. *before becomes the saved context of that name and address, if there is one. */
static int choose_cluster(struct login *l, struct context *before)
{
	const struct cli *c = l->r->cli;
	const char *name = c->set.context_name;
	pk_buf_auto_t address = PK_BUF_INIT;
	struct peer gateway;

	if (c->args.count == 0 &&
	    (context_load(before, name, &l->r->err) != 0 || before->gateways.count == 0))
		return pk_err_set(&l->r->err, PK_EINVAL,
				  "name the cluster: paddock login https://HOST:%d",
				  CONTEXT_GATEWAY_PORT);
	if (peer_parse(&gateway, c->args.count > 0 ? c->args.items[0] : before->gateways.items[0],
		       CONTEXT_GATEWAY_PORT, !before->plain, &l->r->err) != 0)
		return l->r->err.code;
	peer_format(&gateway, &address);
	l->address = pk_strdup(pk_buf_str(&address));
	l->name = pk_strdup(name != NULL           ? name
			    : before->name != NULL ? before->name
						   : gateway.host);
	l->plain = !gateway.https;
	if (before->name == NULL && context_load(before, l->name, &l->r->err) == 0 &&
	    (before->gateways.count == 0 || strcmp(before->gateways.items[0], l->address) != 0))
		context_release(before);
	return 0;
}

int cmd_login(struct remote *r)
{
	struct login l = { .r = r, .ca_fd = -1 };
	struct context before = { 0 };
	const struct cli_settings *set = &r->cli->set;

	if (set->private_key != NULL &&
	    (set->sso || set->password_file != NULL || set->cert != NULL))
		return pk_err_set(&r->err, PK_EINVAL,
				  "give --private-key without --password-file, --sso and --cert");
	free(r->authorization); /* $PADDOCK_LOGIN is not for a server that nobody has verified */
	r->authorization = NULL;
	int rc = choose_cluster(&l, &before);
	if (rc == 0)
		rc = establish_trust(&l, &before);
	if (rc == 0)
		rc = log_in(r, &before);
	if (rc == 0)
		rc = save(&l);
	if (l.ca_fd >= 0)
		pk_ignore(close(l.ca_fd), "it was in memory");
	context_release(&before);
	free(l.name);
	free(l.address);
	return rc;
}
