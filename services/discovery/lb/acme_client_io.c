#include "discovery/lb/acme_client_io.h"

#include <signal.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "discovery/lb/acme.h"
#include "net/proc.h"

#define KEY_FILE         "acme.key"
#define RESULT_FILE      "acme.pem"
#define OUTPUT_FILE      "acme.out" /* it stays, for the operator */
#define OUTPUT_BYTES_MAX (1u << 20)

static const char key_script[] = "umask 077; openssl genrsa -out " RESULT_FILE " 2048";

/* The arguments are the host, the directory's URL, the mail address and the file of authorities. dehydrated reads
 * its configuration as a script, so they reach it only through the environment. */
static const char order_script[] =
	"umask 077; trap 'rm -rf acme' EXIT; rm -rf acme; mkdir -p acme/challenges\n"
	"mv " KEY_FILE " acme/account.pem\n"
	"command -v dehydrated >/dev/null || { echo 'ERROR: install the package dehydrated'; exit "
	"1; }\n"
	"export ACME_DIRECTORY=\"$2\" ACME_EMAIL=\"$3\"\n"
	"[ -z \"$4\" ] || export CURL_CA_BUNDLE=\"$4\"\n"
	"echo 'CA=$ACME_DIRECTORY CONTACT_EMAIL=$ACME_EMAIL WELLKNOWN=$BASEDIR/challenges' "
	">acme/config\n"
	"echo 'KEY_ALGO=prime256v1 CURL_OPTS=\"--max-time 60\"' >>acme/config\n"
	/* A client should repeat a request whose nonce was refused (RFC 8555, section 6.5), and dehydrated gives up. */
	"client() {\n"
	"  for attempt in $(seq 10); do\n"
	"    dehydrated --config \"$PWD/acme/config\" --privkey \"$PWD/acme/account.pem\" \"$@\" "
	"2>acme/errors && return\n"
	"    grep -q badNonce acme/errors || break\n"
	"  done\n"
	"  cat acme/errors; return 1\n"
	"}\n"
	"client --register --accept-terms\n"
	"client --cron --domain \"$1\"\n"
	"cat \"acme/certs/$1/fullchain.pem\" \"acme/certs/$1/privkey.pem\" >" RESULT_FILE "\n";

struct acme_client {
	struct net_loop *loop;
	const struct lb_config *cfg;
	acme_client_done_f *done;
	void *owner;
	struct net_proc *process;
	struct net_timer *timer; /* the timeout, or the report of a run that did not start */
	struct pk_err failure;
};

static char *path_of(const struct acme_client *c, const char *name)
{
	return pk_asprintf("%s/%s", c->cfg->work_dir, name);
}

static void read_file(const struct acme_client *c, const char *name, struct pk_buf *out)
{
	char *path = path_of(c, name);

	pk_ignore(pk_file_read(path, OUTPUT_BYTES_MAX, out, NULL), "as good as empty");
	free(path);
}

static void remove_file(const struct acme_client *c, const char *name)
{
	char *path = path_of(c, name);

	pk_ignore(unlink(path), "it may not exist");
	free(path);
}

static void on_exit_of_script(void *owner, int64_t exit_status, int term_signal)
{
	struct acme_client *c = owner;
	struct pk_buf pem = PK_BUF_INIT, output = PK_BUF_INIT;

	net_proc_free(c->process);
	c->process = NULL;
	net_timer_stop(c->timer);
	read_file(c, RESULT_FILE, &pem);
	remove_file(c, RESULT_FILE);
	if (c->failure.code == 0 && (exit_status != 0 || term_signal != 0 || pem.len == 0)) {
		read_file(c, OUTPUT_FILE, &output);
		char *reason = acme_failure(pk_buf_str(&output));
		pk_err_set(&c->failure, PK_EIO, "%s (see " OUTPUT_FILE " in --work_dir)", reason);
		free(reason);
	}
	c->done(c->owner, pk_buf_bytes(&pem), c->failure.code != 0 ? c->failure.text : NULL);
	pk_buf_release(&pem);
	pk_buf_release(&output);
}

/* The script leads a process group, which also holds the client and its curl. */
static void kill_script(const struct acme_client *c)
{
	pk_ignore(kill(-net_proc_pid(c->process), SIGKILL), "it may have ended");
}

static void on_timer(void *owner)
{
	struct acme_client *c = owner;

	if (c->process == NULL) {
		c->done(c->owner, PK_BYTES_NONE, c->failure.text);
		return;
	}
	pk_err_set(&c->failure, PK_ETIMEDOUT, "the ACME server has not finished within %d s",
		   ACME_CLIENT_TIMEOUT_MS / 1000);
	kill_script(c);
}

static void start(struct acme_client *c, const char *script, const char *host)
{
	const struct lb_config *cfg = c->cfg;
	const char *argv[] = { "sh",
			       "-ec",
			       script,
			       "paddock-lb",
			       host,
			       cfg->acme_directory,
			       cfg->acme_email != NULL ? cfg->acme_email : "",
			       cfg->acme_ca_file != NULL ? cfg->acme_ca_file : "",
			       NULL };
	char *output = path_of(c, OUTPUT_FILE);

	remove_file(c, OUTPUT_FILE);
	if (c->failure.code == 0)
		c->process = net_proc_spawn(c->loop,
					    &(struct net_proc_opts){ .argv = argv,
								     .cwd = cfg->work_dir,
								     .stdout_file = output,
								     .stderr_file = output,
								     .detached = true },
					    on_exit_of_script, c, &c->failure);
	net_timer_start(c->timer, c->process != NULL ? ACME_CLIENT_TIMEOUT_MS : 0, 0);
	free(output);
}

void acme_client_make_key(struct acme_client *c)
{
	c->failure = PK_ERR_INIT;
	start(c, key_script, "");
}

void acme_client_order(struct acme_client *c, const char *host, struct pk_bytes account_key)
{
	char *path = path_of(c, KEY_FILE);

	c->failure = PK_ERR_INIT;
	pk_ignore(pk_file_replace(path, account_key, 0600, false, &c->failure), "start reports it");
	free(path);
	start(c, order_script, host);
}

struct acme_client *acme_client_new(struct net_loop *l, const struct lb_config *cfg,
				    acme_client_done_f *done, void *owner)
{
	struct acme_client *c = pk_alloc(sizeof(*c));

	*c = (struct acme_client){ .loop = l,
				   .cfg = cfg,
				   .done = done,
				   .owner = owner,
				   .timer = net_timer_new(l, on_timer, c) };
	return c;
}

void acme_client_free(struct acme_client *c)
{
	if (c == NULL)
		return;
	if (c->process != NULL)
		kill_script(c);
	net_proc_free(c->process);
	net_timer_free(c->timer);
	free(c);
}
