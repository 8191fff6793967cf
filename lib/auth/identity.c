#include "auth/identity.h"

#include <inttypes.h>
#include <strings.h>

#include "base/base64.h"
#include "base/mem.h"
#include "base/opt.h"
#include "base/text.h"

#define PROOF_BYTES_MAX 256
#define DIGITS_MAX      18

static bool is_word(struct pk_bytes text, size_t bytes_max, const char *signs)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (!(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') && !(c >= '0' && c <= '9') &&
		    (c == '\0' || strchr(signs, c) == NULL))
			return false;
	}
	return text.len > 0 && text.len <= bytes_max;
}

bool identity_name_is_valid(struct pk_bytes name)
{
	bool is_address = name.len > 0 && memchr(name.data, '@', name.len) != NULL;

	/* An e-mail address may have an apostrophe, as pat.o'neil@example.com does. */
	return is_word(name, USER_NAME_BYTES - 1, is_address ? "._@+-'" : "._@+-") &&
	       name.data[0] != '.' && name.data[0] != '-';
}

bool identity_set(struct auth_identity *id, struct pk_bytes user, struct pk_bytes session)
{
	if (!identity_name_is_valid(user) || !is_word(session, SESSION_BYTES - 1, "-"))
		return false;
	memcpy(id->user, user.data, user.len);
	id->user[user.len] = '\0';
	memcpy(id->session, session.data, session.len);
	id->session[session.len] = '\0';
	return true;
}

/* ---- delegation ------------------------------------------------------------------------------ */

static bool read_number(const char *text, int64_t *out)
{
	size_t len = strlen(text);

	if (len > DIGITS_MAX || strspn(text, "0123456789") != len)
		return false;
	*out = strtoll(text, NULL, 10);
	return true;
}

static bool read_user(char *const *words, struct auth_identity *user)
{
	return identity_set(user, pk_bytes_str(words[0]), pk_bytes_str(words[2])) &&
	       read_number(words[1], &user->stamp) && read_number(words[3], &user->revision);
}

static bool read_daemon(char *const *words, struct trust_peer *daemon)
{
	*daemon = (struct trust_peer){ .kind = trust_kind_parse(words[0]) };
	if (trust_node_id_is_valid(pk_bytes_str(words[1])))
		memcpy(daemon->node_id, words[1], strlen(words[1]) + 1);
	else if (strcmp(words[1], "-") != 0)
		return false;
	return daemon->kind != TRUST_KIND_NONE;
}

enum proof_kind proof_parse(const char *text, struct auth_identity *user, struct trust_peer *daemon)
{
	struct pk_strs words = pk_strs_split(strlen(text) <= PROOF_BYTES_MAX ? text : "", " ");
	enum proof_kind kind = PROOF_MALFORMED;

	if (words.count == 1 && strcmp(words.items[0], "nobody") == 0)
		kind = PROOF_NOBODY;
	else if (words.count == 5 && strcmp(words.items[0], "user") == 0 &&
		 read_user(words.items + 1, user))
		kind = PROOF_USER;
	else if (words.count == 3 && strcmp(words.items[0], "daemon") == 0 &&
		 read_daemon(words.items + 1, daemon))
		kind = PROOF_DAEMON;
	pk_strs_release(&words);
	return kind;
}

char *proof_format(const struct auth_identity *user)
{
	return pk_asprintf("user %s %" PRId64 " %s %" PRId64, user->user, user->stamp,
			   user->session, user->revision);
}

bool proof_is_believed(enum trust_kind self, enum trust_kind peer, const char *method)
{
	bool is_mesos = self == TRUST_KIND_MASTER || self == TRUST_KIND_AGENT;

	if (peer == TRUST_KIND_SCHEDULER) /* its pages read sandboxes through the master */
		return self == peer || (is_mesos && strcmp(method, "GET") == 0);
	if (peer == TRUST_KIND_SCOPE) /* the map runs the controls of tasks for its users */
		return is_mesos || self == TRUST_KIND_SCHEDULER;
	return peer == TRUST_KIND_GATEWAY || (peer == TRUST_KIND_MASTER && is_mesos);
}

/* ---- tokens and passwords in a request ------------------------------------------------------- */

struct pk_bytes login_cookie_find(const char *cookies, const char *name)
{
	size_t name_len = strlen(name);

	for (const char *at = cookies; at != NULL && *at != '\0'; at += strspn(at, "; ")) {
		size_t len = strcspn(at, ";");

		if (len > name_len && strncmp(at, name, name_len) == 0 && at[name_len] == '=')
			return pk_text_trim(pk_bytes(at + name_len + 1, len - name_len - 1));
		at += len;
	}
	return PK_BYTES_NONE;
}

enum login_kind login_secret_find(const char *authorization, const char *cookies,
				  struct pk_bytes *out)
{
	static const struct {
		const char *prefix;
		enum login_kind kind;
	} schemes[] = { { "token=", LOGIN_TOKEN },
			{ "Bearer ", LOGIN_TOKEN },
			{ "Basic ", LOGIN_BASIC } };

	if (authorization == NULL) {
		*out = login_cookie_find(cookies, AUTH_COOKIE);
		return out->len > 0 ? LOGIN_TOKEN : LOGIN_NONE;
	}
	for (size_t i = 0; i < PK_COUNT(schemes); i++) {
		size_t len = strlen(schemes[i].prefix);

		if (strncasecmp(authorization, schemes[i].prefix, len) == 0) {
			*out = pk_text_trim(pk_bytes_str(authorization + len));
			return out->len > 0 ? schemes[i].kind : LOGIN_MALFORMED;
		}
	}
	return LOGIN_MALFORMED;
}

const char *login_basic_split(struct pk_bytes encoded, struct pk_buf *pair)
{
	if (pk_base64_decode(encoded, pair, NULL) != 0 || strlen(pk_buf_str(pair)) != pair->len)
		return NULL;
	char *colon = strchr((char *)pair->data, ':');

	if (colon == NULL || strlen(colon + 1) > LOGIN_PASSWORD_BYTES_MAX)
		return NULL;
	*colon = '\0';
	return identity_name_is_valid(pk_bytes_str((char *)pair->data)) ? colon + 1 : NULL;
}
