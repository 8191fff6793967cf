#include "report/mask.h"

#include <ctype.h>
#include <strings.h>
#include <sys/param.h>

#define LOGIN_BYTES_MAX         512 /* bounds each search for one, so that no text takes quadratic time */
#define NAME_BYTES_MAX          200
#define RANDOM_WORD_BYTES_LEAST 32
#define TOKEN_BYTES_LEAST       16
#define SUSPECT_BYTES_LEAST     8  /* of a value that is remembered only because of `hides_all` */
#define PIECE_BYTES_MAX         64 /* of a known secret; each length has a bit in a uint64_t */

/* ---- names ----------------------------------------------------------------------------------- */

static bool is_one_of(struct pk_bytes word, const char *const *words, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (word.len == strlen(words[i]) &&
		    strncasecmp((const char *)word.data, words[i], word.len) == 0)
			return true;
	return false;
}

/* Removes the first word from *name and returns it. Words end at a sign, and before the capital in camelCase. */
static struct pk_bytes next_word(struct pk_bytes *name)
{
	size_t from = 0, to;

	while (from < name->len && !isalpha(name->data[from]))
		from++;
	for (to = from; to < name->len && isalpha(name->data[to]); to++)
		if (to > from && isupper(name->data[to]) && islower(name->data[to - 1]))
			break;
	struct pk_bytes word = pk_bytes(name->data + from, to - from);

	*name = pk_bytes(name->data + to, name->len - to);
	return word;
}

static bool word_is_secret(struct pk_bytes word)
{
	static const char *const whole[] = { "pass", "pw",   "key",    "keys",      "auth",
					     "salt", "dsn",  "cookie", "signature", "creds",
					     "jwt",  "pin",  "bearer", "webhook",   "sig",
					     "psk",  "login" };
	static const char *const parts[] = {
		"password",   "passwd",    "passphrase", "secret",       "token",   "credential",
		"apikey",     "accesskey", "privatekey", "masterkey",    "authkey", "requirepass",
		"masterauth", "dbpass",    "sshpass",    "authorization"
	};

	for (size_t i = 0; i < PK_COUNT(parts); i++)
		for (size_t at = 0, len = strlen(parts[i]); at + len <= word.len; at++)
			if (strncasecmp((const char *)word.data + at, parts[i], len) == 0)
				return true;
	return is_one_of(word, whole, PK_COUNT(whole));
}

bool mask_name_is_secret(struct pk_bytes name)
{
	/* POSTGRES_PASSWORD_FILE names the place of a secret, and is what an operator looks for. */
	static const char *const places[] = { "file", "path", "dir", "stdin" };
	static const char *const directories[] = { "PWD", "OLDPWD" };
	struct pk_bytes word, last = PK_BYTES_NONE;
	bool is_secret = false;

	if (name.len == 0 || pk_bytes_is(name, directories[0]) || pk_bytes_is(name, directories[1]))
		return false;
	while ((word = next_word(&name)).len > 0) {
		is_secret = is_secret || word_is_secret(word) || is_one_of(word, directories, 1);
		last = word;
	}
	return is_secret && !is_one_of(last, places, PK_COUNT(places));
}

/* ---- values ---------------------------------------------------------------------------------- */

static bool is_name_byte(uint8_t c)
{
	return isalnum(c) || c == '_' || c == '-' || c == '.';
}

/* Returns whether the word mixes both cases and digits as only a machine does. Hex digests do not count. */
static bool is_random(struct pk_bytes word)
{
	size_t upper = 0, lower = 0, digits = 0;

	for (size_t i = 0; i < word.len; i++) {
		upper += isupper(word.data[i]) != 0;
		lower += islower(word.data[i]) != 0;
		digits += isdigit(word.data[i]) != 0;
	}
	return word.len >= RANDOM_WORD_BYTES_LEAST && upper * 5 >= word.len &&
	       lower * 5 >= word.len && digits >= 2;
}

static bool is_token(struct pk_bytes word)
{
	static const char *const prefixes[] = { "eyJ",         "ghp_",     "gho_",  "ghs_",
						"github_pat_", "glpat-",   "xoxb-", "xoxp-",
						"sk_live_",    "sk_test_", "sk-",   "AKIA",
						"ASIA",        "AIza",     "hvs." };

	for (size_t i = 0; word.len >= TOKEN_BYTES_LEAST && i < PK_COUNT(prefixes); i++)
		if (pk_bytes_starts(word, pk_bytes_str(prefixes[i])))
			return true;
	return is_random(word);
}

/* Marks the bytes of a text that are secret. Each run of marks becomes one MASK_TEXT. */
struct marks {
	struct pk_bytes text;
	uint8_t *is_secret;
};

static void mark(const struct marks *k, size_t from, size_t to)
{
	memset(k->is_secret + from, 1, to - from);
}

static bool has_at(const struct marks *k, size_t at, const char *signs)
{
	return at < k->text.len && k->text.data[at] != '\0' && strchr(signs, k->text.data[at]);
}

static size_t find_end(const struct marks *k, size_t at, const char *ends)
{
	while (at < k->text.len && !has_at(k, at, ends))
		at++;
	return at;
}

/* Returns the marks of a text that ends where a login at `at` would end at the latest. */
static struct marks near(const struct marks *k, size_t at)
{
	size_t end = at + LOGIN_BYTES_MAX < k->text.len ? at + LOGIN_BYTES_MAX : k->text.len;

	return (struct marks){ pk_bytes(k->text.data, end), k->is_secret };
}

/* Marks the value that begins at `at`, which may stand in quotes. Returns its end. */
static size_t mark_value(const struct marks *k, size_t at, const char *ends)
{
	if (has_at(k, at, "\"'"))
		ends = k->text.data[at++] == '"' ? "\"" : "'";
	size_t end = find_end(k, at, ends);

	mark(k, at, end);
	return end;
}

/* Marks the password of USER:PASSWORD@HOST, where `at` follows the "://". It may itself hold an @ or a slash. */
static void mark_url_password(const struct marks *k, size_t at)
{
	size_t colon = find_end(k, at, ":/@ \t\n"), end = find_end(k, colon, " \t\n\"'");

	while (end > colon && k->text.data[end - 1] != '@')
		end--;
	if (has_at(k, colon, ":") && end > colon)
		mark(k, colon + 1, end - 1);
}

/* Marks the password of USER:PASSWORD@tcp(HOST)/DB, the form of Go's MySQL driver, where `at` follows the colon. */
static void mark_dsn_password(const struct marks *k, size_t at)
{
	static const char *const addresses[] = { "@tcp(",  "@tcp4(",     "@tcp6(", "@tcp/",
						 "@unix(", "@cloudsql(", "@(",     "@/" };

	if (memchr(k->text.data + at, '@', k->text.len - at) == NULL)
		return;
	for (size_t end = find_end(k, at, " \t\n"); end-- > at;) {
		struct pk_bytes rest = pk_bytes(k->text.data + end, k->text.len - end);

		for (size_t i = 0; *rest.data == '@' && i < PK_COUNT(addresses); i++) {
			if (pk_bytes_starts(rest, pk_bytes_str(addresses[i]))) {
				mark(k, at, end);
				return;
			}
		}
	}
}

/* Marks what follows a word, if the word announces a secret. Returns where the search goes on. */
static size_t mark_after(const struct marks *k, struct pk_bytes word, size_t at)
{
	static const char *const schemes[] = { "Bearer", "Basic" };
	static const char *const user_flags[] = { "-u", "--user" };
	const struct marks login = near(k, at);
	size_t sign = at + has_at(k, at, "\"'");

	if (has_at(k, at, ":") && has_at(k, at + 1, "/") && has_at(k, at + 2, "/")) {
		mark_url_password(&login, at + 3);
		return at;
	}
	if (has_at(k, at, ":"))
		mark_dsn_password(&login, at + 1);
	if (has_at(k, at, " =") && is_one_of(word, user_flags, PK_COUNT(user_flags))) {
		size_t colon = find_end(&login, at + 1, ": ");
		bool has_password = has_at(k, colon, ":") && !has_at(k, at + 1, "0123456789");

		return has_password ? mark_value(k, colon + 1, " ") : at;
	}
	if (has_at(k, at, " ") && is_one_of(word, schemes, PK_COUNT(schemes)))
		return mark_value(k, at + 1, " \"'");
	if (word.len > NAME_BYTES_MAX || !has_at(k, sign, "=: ") || !mask_name_is_secret(word))
		return at;
	if (has_at(k, sign, "="))
		return mark_value(k, sign + 1, " \t\n&;");
	if (has_at(k, sign, ":") && (sign > at || has_at(k, sign + 1, " ")))
		return mark_value(k, sign + 1 + has_at(k, sign + 1, " "), "\n\"',}");
	if (has_at(k, sign, " ") && word.data[0] == '-' && !has_at(k, sign + 1, "-"))
		return mark_value(k, sign + 1, " \t\n;");
	return at;
}

static void mark_suspects(const struct marks *k)
{
	if (memmem(k->text.data, k->text.len, "PRIVATE KEY-----", 16) != NULL)
		mark(k, 0, k->text.len);
	for (size_t at = 0; at < k->text.len;) {
		size_t end = at;

		while (end < k->text.len && is_name_byte(k->text.data[end]))
			end++;
		struct pk_bytes word = pk_bytes(k->text.data + at, end - at);

		if (is_token(word))
			mark(k, at, end);
		at = word.len > 0 ? mark_after(k, word, end) : at + 1;
	}
}

/* These programs take a password behind a flag whose name does not say so. */
static const struct client {
	const char *name_start, *flag;
	bool takes_next_word; /* as well as the rest of the flag's own word */
} clients[] = {
	{ "mysql", "-p", false },
	{ "mariadb", "-p", false },
	{ "redis-cli", "-a", true },
	{ "sshpass", "-p", true },
};

/* Moves on by one byte of a shell's text, or two for an escape. *closer is the sign that ends the open quote, or 0. */
static size_t shell_step(const struct marks *k, size_t at, uint8_t *closer)
{
	uint8_t c = k->text.data[at];

	if (c == '\\' && *closer != '\'')
		return MIN(at + 2, k->text.len);
	if (c == *closer)
		*closer = 0;
	else if (*closer == 0 && has_at(k, at, "\"'`("))
		*closer = c == '(' ? ')' : c;
	return at + 1;
}

/* Marks the password that follows the client's flag, which ends at `at`. Returns the password's end. */
static size_t mark_shell_password(const struct marks *k, const struct client *client, size_t at)
{
	uint8_t closer = 0;

	while (client->takes_next_word &&
	       (has_at(k, at, " \t") || (has_at(k, at, "\\") && has_at(k, at + 1, "\n"))))
		at = shell_step(k, at, &closer);
	size_t end = at;

	while (end < k->text.len && (closer != 0 || !has_at(k, end, " \t\n;|&")))
		end = shell_step(k, end, &closer);
	mark(k, at, end);
	return end;
}

/* Marks the passwords in the client's command, whose name ends at `at`. Returns the command's end. */
static size_t mark_shell_command(const struct marks *k, const struct client *client, size_t at)
{
	uint8_t closer = 0;

	while (at < k->text.len) {
		struct pk_bytes rest = pk_bytes(k->text.data + at, k->text.len - at);

		if (closer == 0 &&
		    (has_at(k, at, ";|\n") || pk_bytes_starts(rest, pk_bytes_str("&&"))))
			break;
		if (has_at(k, at - 1, " \t\n\"'") &&
		    pk_bytes_starts(rest, pk_bytes_str(client->flag)))
			at = mark_shell_password(k, client, at + strlen(client->flag));
		else
			at = shell_step(k, at, &closer);
	}
	return at;
}

/* Marks the clients' passwords in a text that a shell would run, such as the argument of `sh -c`. */
static void mark_shell_commands(const struct marks *k)
{
	for (size_t i = 0; i < PK_COUNT(clients); i++) {
		const char *name = clients[i].name_start;
		const uint8_t *found;
		size_t at = 0;

		while ((found = memmem(k->text.data + at, k->text.len - at, name, strlen(name))))
			at = mark_shell_command(k, &clients[i],
						(size_t)(found - k->text.data) + strlen(name));
	}
}

/*
 * The keys of `known` are the pieces of the secrets, and the first MASK_KNOWN_BYTES_LEAST bytes of each piece. The
 * value of such a start has the bit n - 1 set if a piece of n bytes begins with it. So the cost of a search does not
 * grow with the number of secrets.
 */
static uint64_t piece_lengths_at(const struct mask *m, const uint8_t *start)
{
	return (uint64_t)json_integer_value(
		json_object_getn(m->known, (const char *)start, MASK_KNOWN_BYTES_LEAST));
}

static void mark_known(const struct marks *k, const struct mask *m)
{
	if (m == NULL || m->known == NULL)
		return;
	for (size_t at = 0; at + MASK_KNOWN_BYTES_LEAST <= k->text.len; at++) {
		const uint8_t *start = k->text.data + at;
		uint64_t lengths = piece_lengths_at(m, start);

		for (size_t len = MIN(k->text.len - at, PIECE_BYTES_MAX); lengths != 0 && len > 0;
		     len--) {
			if ((lengths >> (len - 1) & 1) &&
			    json_object_getn(m->known, (const char *)start, len) != NULL) {
				mark(k, at, at + len);
				break;
			}
		}
	}
}

static void add_masked(const struct mask *m, struct pk_bytes text, struct pk_buf *out)
{
	struct pk_buf flags = PK_BUF_INIT;

	if (text.len == 0)
		return;
	const struct marks k = { text, memset(pk_buf_grow(&flags, text.len), 0, text.len) };

	mark_suspects(&k);
	mark_shell_commands(&k);
	mark_known(&k, m);
	for (size_t i = 0; i < text.len; i++) {
		if (!k.is_secret[i])
			pk_buf_add(out, text.data + i, 1);
		else if (i == 0 || !k.is_secret[i - 1])
			pk_buf_add_str(out, MASK_TEXT);
	}
	pk_buf_release(&flags);
}

void mask_value(const struct mask *m, struct pk_bytes name, struct pk_bytes value,
		struct pk_buf *out)
{
	if (value.len > 0 && mask_name_is_secret(name))
		pk_buf_add_str(out, MASK_TEXT);
	else
		add_masked(m, value, out);
}

/* ---- arguments ------------------------------------------------------------------------------- */

/* Returns the length of the name that the argument begins with. */
static size_t name_bytes(struct pk_bytes argument)
{
	size_t len = 0;

	while (len < argument.len && is_name_byte(argument.data[len]))
		len++;
	return len;
}

/* Returns a bit for each row of `clients` that the argument names, with or without a folder. */
static unsigned clients_named(struct pk_bytes argument)
{
	const uint8_t *slash = memrchr(argument.data, '/', argument.len);
	size_t folder = slash != NULL ? (size_t)(slash - argument.data) + 1 : 0;
	struct pk_bytes name = pk_bytes(argument.data + folder, argument.len - folder);
	unsigned named = 0;

	for (size_t i = 0; i < PK_COUNT(clients); i++)
		if (pk_bytes_starts(name, pk_bytes_str(clients[i].name_start)))
			named |= 1u << i;
	return named;
}

/*
 * Returns how many bytes of an argument may be shown before a secret that fills its rest, or SIZE_MAX. `named` has
 * the clients of all earlier arguments, since `env` or `docker exec` may stand before a client.
 */
static size_t bytes_before_secret(unsigned named, struct pk_bytes before, struct pk_bytes argument)
{
	const uint8_t *colon = memchr(argument.data, ':', argument.len);
	size_t name = name_bytes(argument);

	if (before.len > 1 && before.data[0] == '-' && name_bytes(before) == before.len &&
	    mask_name_is_secret(before) && !pk_bytes_starts(argument, pk_bytes_str("--")))
		return 0;
	if ((pk_bytes_is(before, "-u") || pk_bytes_is(before, "--user")) && colon != NULL &&
	    !isdigit(argument.data[0]))
		return (size_t)(colon - argument.data) + 1;
	for (size_t i = 0; i < PK_COUNT(clients); i++) {
		struct pk_bytes flag = pk_bytes_str(clients[i].flag);

		if (!(named >> i & 1))
			continue;
		if (clients[i].takes_next_word && pk_bytes_is(before, clients[i].flag))
			return 0;
		if (argument.len > flag.len && pk_bytes_starts(argument, flag))
			return flag.len;
	}
	if (name + 1 < argument.len && argument.data[name] == '=' &&
	    mask_name_is_secret(pk_bytes(argument.data, name)))
		return name + 1;
	return SIZE_MAX;
}

void mask_arguments(const struct mask *m, struct pk_bytes arguments, struct pk_buf *out)
{
	struct pk_bytes before = PK_BYTES_NONE;
	unsigned named = 0;

	for (size_t at = 0; at < arguments.len; at += before.len + 1) {
		const char *text = (const char *)arguments.data + at;
		struct pk_bytes argument = pk_bytes(text, strnlen(text, arguments.len - at));
		size_t shown = argument.len > 0 ? bytes_before_secret(named, before, argument)
						: SIZE_MAX;

		add_masked(m, pk_bytes(text, shown != SIZE_MAX ? shown : argument.len), out);
		if (shown != SIZE_MAX)
			pk_buf_add_str(out, MASK_TEXT);
		pk_buf_add_u8(out, '\0');
		named |= clients_named(argument);
		before = argument;
	}
}

/* ---- known secrets --------------------------------------------------------------------------- */

static void learn_piece(struct mask *m, const uint8_t *start, size_t len)
{
	uint64_t lengths = piece_lengths_at(m, start) | UINT64_C(1) << (len - 1);

	json_object_setn_new_nocheck(m->known, (const char *)start, len, json_true());
	json_object_setn_new_nocheck(m->known, (const char *)start, MASK_KNOWN_BYTES_LEAST,
				     json_integer((json_int_t)lengths));
}

static void learn(struct mask *m, struct pk_bytes secret)
{
	/* A shell drops the line end behind a secret when it puts the secret into an argument. */
	while (secret.len > 0 && isspace(secret.data[secret.len - 1]))
		secret.len--;
	if (secret.len < MASK_KNOWN_BYTES_LEAST ||
	    m->known_bytes + secret.len > MASK_KNOWN_BYTES_MAX)
		return;
	size_t len = MIN(secret.len, PIECE_BYTES_MAX);

	if (m->known == NULL)
		m->known = json_object();
	size_t pieces = json_object_size(m->known);

	/* The last piece overlaps the one before it, since a short rest would match in other places. */
	for (size_t at = 0; at < secret.len; at += len)
		learn_piece(m, secret.data + MIN(at, secret.len - len), len);
	if (json_object_size(m->known) > pieces)
		m->known_bytes += secret.len;
}

void mask_add_name(struct mask *m, const char *name)
{
	if (m->names == NULL)
		m->names = json_object();
	json_object_set_new_nocheck(m->names, name, json_true());
}

static bool is_listed(const struct mask *m, struct pk_bytes name)
{
	return json_object_getn(m->names, (const char *)name.data, name.len) != NULL;
}

void mask_learn_variable(struct mask *m, const char *variable)
{
	/* These are the values of switches such as USE_AUTH, and are everywhere. */
	static const char *const common[] = { "true", "false", "none", "enabled", "disabled" };
	struct pk_bytes name = pk_bytes(variable, strcspn(variable, "="));

	if (variable[name.len] != '=')
		return;
	struct pk_bytes value = pk_bytes_str(variable + name.len + 1);
	bool is_suspect = m->hides_all && value.len >= SUSPECT_BYTES_LEAST && value.data[0] != '/';

	if (is_listed(m, name) || is_suspect ||
	    (mask_name_is_secret(name) && !is_one_of(value, common, PK_COUNT(common))))
		learn(m, value);
}

void mask_variable(const struct mask *m, struct pk_bytes name, struct pk_bytes value,
		   struct pk_buf *out)
{
	if (m != NULL && (m->hides_all || is_listed(m, name)))
		pk_buf_add_str(out, MASK_TEXT);
	else
		mask_value(m, name, value, out);
}

void mask_release(struct mask *m)
{
	json_decref(m->names);
	json_decref(m->known);
	*m = (struct mask){ 0 };
}
