#include "cli/machines/image_io.h"

#include <errno.h>
#include <limits.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/security/cluster_keys_io.h"
#include "net/crypto/signature.h"
#include "seed/credentials_io.h"
#include "seed/flag_check_io.h"
#include "seed/site.h"
#include "seed/trust_io.h"
#include "seed/word.h"

#define WORD_BYTES_MAX 1750 /* beside the image's own arguments */
#define VOLUME_BYTES   ((size_t)1440 * 1024)

static void on_tool_exit(void *owner, int64_t status, int term_signal)
{
	*(int *)owner = status != 0 || term_signal != 0;
}

int image_tool(struct remote *r, const char *package, struct net_proc_opts opts)
{
	int failed = -1;

	opts.stderr_fd = STDERR_FILENO;
	struct net_proc *proc = net_proc_spawn(r->loop, &opts, on_tool_exit, &failed, &r->err);
	if (proc == NULL)
		return pk_err_wrap(&r->err, "this needs the package %s", package);
	while (failed < 0)
		net_loop_turn(r->loop, true);
	net_proc_free(proc);
	return failed ? pk_err_set(&r->err, PK_EIO, "%s failed", opts.argv[0]) : 0;
}

int image_put_seed(struct remote *r, int fd, const char *volume, const char *target,
		   struct pk_bytes seed)
{
	const char *const argv[] = { "mcopy", "-o", "-i", volume, "-", target, NULL };
	int input = memfd_create("seed", MFD_CLOEXEC), rc;

	if (input < 0)
		return pk_err_sys(&r->err, errno, "hold the seed");
	if (pwrite(input, seed.data, seed.len, 0) != (ssize_t)seed.len)
		rc = pk_err_sys(&r->err, errno, "hold the seed");
	else
		rc = image_tool(
			r, "mtools",
			(struct net_proc_opts){ .argv = argv, .stdin_fd = input, .extra_fd = fd });
	close(input);
	return rc;
}

static bool ends_in(const char *path, const char *ending)
{
	const char *dot = strrchr(path, '.');

	return dot != NULL && strcasecmp(dot, ending) == 0;
}

int image_read_seed(struct remote *r, const char *path, struct pk_buf *out)
{
	if (ends_in(path, ".img") || ends_in(path, ".cmdline"))
		return pk_err_set(&r->err, PK_EINVAL,
				  "%s is no text seed; make one under a name such as " SEED_FILE,
				  path);
	if (pk_file_read(path, SEED_BYTES_MAX, out, &r->err) != 0)
		return r->err.code;
	json_auto_t *seed = seed_parse(pk_buf_bytes(out), SEED_NEW, &r->err);
	if (seed == NULL)
		return pk_err_wrap(&r->err, "%s", path);
	return 0;
}

static bool mentions(struct pk_bytes text, const char *words)
{
	return memmem(text.data, text.len, words, strlen(words)) != NULL;
}

/* A useless key would show only when a node cannot be updated or entered. NULL: it is good. */
static const char *key_fault(struct pk_bytes text, bool for_ssh)
{
	if (mentions(text, "PRIVATE KEY") || mentions(text, "Private-Lines:"))
		return "is a private key; give the public one";
	if (!for_ssh && !net_signature_has_key(text))
		return "holds no RSA or EC key or certificate in PEM; `openssl x509 -inform der` "
		       "converts DER";
	/* The key, in base64, begins with the 32-bit length of its type's name. */
	if (for_ssh && !mentions(text, " AAAA") && !mentions(text, "\tAAAA"))
		return "holds no line such as \"ssh-ed25519 AAAA...\"; `ssh-keygen -i -f` converts "
		       "a key of PuTTY";
	return NULL;
}

static int add_file(struct remote *r, const char *key, const char *path, struct pk_buf *out)
{
	pk_buf_auto_t content = PK_BUF_INIT;
	bool for_ssh = seed_suffix(key, "ssh.key.") != NULL;
	bool is_key = for_ssh || seed_suffix(key, "update.key.") != NULL;

	if (pk_file_read(path, SEED_BYTES_MAX, &content, &r->err) != 0)
		return r->err.code;
	struct pk_bytes bytes = pk_buf_bytes(&content);
	if (is_key && pk_text_unmark(&bytes, &r->err) != 0)
		return pk_err_wrap(&r->err, "%s", path);
	if (bytes.len == 0)
		return pk_err_set(&r->err, PK_EINVAL, "%s is empty", path);
	const char *fault = is_key ? key_fault(bytes, for_ssh) : NULL;
	if (fault != NULL)
		return pk_err_set(&r->err, PK_EINVAL, "%s %s", path, fault);
	pk_base64_encode(bytes, out);
	return 0;
}

static int add_line(struct remote *r, const char *argument, struct pk_buf *out)
{
	const char *equals = strchr(argument, '=');
	pk_buf_auto_t value = PK_BUF_INIT;

	if (equals == NULL)
		return pk_err_set(&r->err, PK_EINVAL, "%s: want KEY=VALUE", argument);
	pk_text_auto_t *key = pk_strndup(argument, (size_t)(equals - argument));
	json_auto_t *trial = json_object();
	if (equals[1] != '@' || !seed_is_content(key))
		pk_buf_add_str(&value, equals + 1);
	else if (add_file(r, key, equals + 2, &value) != 0)
		return r->err.code;
	if (seed_set(trial, key, pk_buf_str(&value), SEED_NEW, &r->err) != 0)
		return r->err.code;
	pk_buf_printf(out, "%s=%s\n", key, pk_buf_str(&value));
	return 0;
}

int image_seed_lines(struct remote *r, size_t first, struct pk_buf *out)
{
	for (size_t i = first; i < r->cli->args.count; i++)
		if (add_line(r, r->cli->args.items[i], out) != 0)
			return r->err.code;
	return 0;
}

int image_refuse_keys(struct remote *r, const json_t *seed, const char *keys)
{
	pk_strs_auto_t own = pk_strs_split(keys, " ");

	for (size_t i = 0; i < own.count; i++)
		if (json_object_get(seed, own.items[i]) != NULL)
			return pk_err_set(&r->err, PK_EINVAL, "%s is set by this command itself",
					  own.items[i]);
	return 0;
}

bool image_user_types(struct remote *r, const char *answer)
{
	char line[PATH_MAX];
	bool is_typed = fgets(line, sizeof(line), stdin) != NULL;

	net_loop_turn(r->loop, false); /* the loop's clock stood still while the person typed */
	return is_typed && pk_bytes_is(pk_text_trim(pk_bytes_str(line)), answer);
}

int image_confirm(struct remote *r, const char *name)
{
	if (r->cli->set.yes)
		return 0;
	if (!isatty(STDIN_FILENO))
		return pk_err_set(&r->err, PK_EINVAL,
				  "this erases all data on %s; confirm with --yes", name);
	cli_note("This erases all data on %s. To go on, type that name:", name);
	if (image_user_types(r, name))
		return 0;
	return pk_err_set(&r->err, PK_ESTATE, "not confirmed; nothing was changed");
}

static int add_keys(struct remote *r, const char *family, const struct pk_strs *paths,
		    struct pk_buf *out)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < paths->count; i++) {
		pk_text_auto_t *argument = pk_asprintf("%s.%zu=@%s", family, i + 1,
						       paths->items[i]);

		rc = add_line(r, argument, out);
	}
	return rc;
}

int image_check_flags(struct remote *r, const json_t *seed)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	int rc = flag_check_run(r->loop, seed, &text, &r->err);
	pk_strs_auto_t warnings = pk_strs_split(pk_buf_str(&text), "\n");

	for (size_t i = 0; i < warnings.count; i++)
		cli_note("Warning: %s", warnings.items[i]);
	return rc;
}

int image_gather(struct remote *r, size_t first, json_t *seed)
{
	const struct cli *c = r->cli;
	pk_buf_auto_t text = PK_BUF_INIT;

	if (c->set.from != NULL && pk_file_read(c->set.from, SEED_BYTES_MAX, &text, &r->err) != 0)
		return r->err.code;
	if (text.len > 0 && seed_read(seed, pk_buf_bytes(&text), SEED_NEW, &r->err) != 0)
		return pk_err_wrap(&r->err, "%s", c->set.from);
	pk_buf_clear(&text);
	if (image_seed_lines(r, first, &text) != 0 ||
	    add_keys(r, "update.key", &c->set.update_keys, &text) != 0 ||
	    add_keys(r, "ssh.key", &c->set.ssh_keys, &text) != 0 ||
	    seed_read(seed, pk_buf_bytes(&text), SEED_NEW, &r->err) != 0)
		return r->err.code;
	return image_check_flags(r, seed);
}

/* Replaces a seed's text by a FAT volume that holds it. */
static int wrap_in_volume(struct remote *r, struct pk_buf *content)
{
	static const char *const argv[] = { "mformat",       "-C", "-f", "1440", "-v", "SEED", "-i",
					    IMAGE_TOOL_FILE, "::", NULL };
	int fd = memfd_create("volume", MFD_CLOEXEC);

	if (fd < 0)
		return pk_err_sys(&r->err, errno, "make a volume");
	int rc = image_tool(r, "mtools", (struct net_proc_opts){ .argv = argv, .extra_fd = fd });
	if (rc == 0)
		rc = image_put_seed(r, fd, IMAGE_TOOL_FILE, "::/" SEED_FILE, pk_buf_bytes(content));
	pk_buf_clear(content);
	if (rc == 0 &&
	    pread(fd, pk_buf_grow(content, VOLUME_BYTES), VOLUME_BYTES, 0) != (ssize_t)VOLUME_BYTES)
		rc = pk_err_set(&r->err, PK_EIO, "mformat made a short volume");
	close(fd);
	return rc;
}

static int write_word(struct remote *r, json_t *seed, struct pk_buf *content)
{
	pk_buf_clear(content);
	pk_buf_add_str(content, SEED_WORD_PREFIX);
	int rc = seed_word_encode(seed, content, &r->err);
	if (rc == 0 && content->len > WORD_BYTES_MAX)
		cli_note("%zu bytes suit SMBIOS, but a kernel command line has room for about %d; "
			 "paddock node settings can add keys later.",
			 content->len, WORD_BYTES_MAX);
	return rc;
}

static int add_credentials(struct remote *r, json_t *seed)
{
	if (credentials_has_join_token(seed))
		return credentials_enrol_by_token(r->loop, TRUST_API_PORT, seed, &r->err);
	if (secrets_enrol(r, seed) != 0)
		return r->err.code;
	if (!seed_secure(seed))
		cli_note("Warning: this cluster is open: whoever reaches its network can run "
			 "programs as root. paddock security enable secures it.");
	else if (seed_runs(seed, "store"))
		secrets_save_context(r, seed_text(seed, "gateway.port"));
	return 0;
}

int image_check_seed_path(struct remote *r, const char *path)
{
	struct stat old;

	if (strchr(basename(path), '=') != NULL ||
	    (lstat(path, &old) == 0 && !S_ISREG(old.st_mode)))
		return pk_err_set(&r->err, PK_EINVAL,
				  "%s: the first argument is a plain file to write", path);
	return 0;
}

int image_write_seed(struct remote *r, const char *path, json_t *seed)
{
	pk_buf_auto_t content = PK_BUF_INIT;

	if (seed_site_check(seed, &r->err) != 0 || add_credentials(r, seed) != 0)
		return r->err.code;
	seed_format(seed, false, &content);
	bool updatable = strstr(pk_buf_str(&content), "\nupdate.key.") != NULL;
	if ((ends_in(path, ".img") && wrap_in_volume(r, &content) != 0) ||
	    (ends_in(path, ".cmdline") && write_word(r, seed, &content) != 0) ||
	    pk_file_replace(path, pk_buf_bytes(&content), 0600, true, &r->err) != 0)
		return r->err.code;
	cli_say("%s is the seed of %s; it holds the node's keys.%s", path, seed_text(seed, "name"),
		updatable ? "" : " Without --update-key the node takes no update.");
	return 0;
}

int cmd_image_seed(struct remote *r)
{
	const char *path = r->cli->args.items[0];
	json_auto_t *seed = json_object();

	if (image_check_seed_path(r, path) != 0 || image_gather(r, 1, seed) != 0)
		return r->err.code;
	return image_write_seed(r, path, seed);
}
