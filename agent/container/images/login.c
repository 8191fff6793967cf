/* Reading Docker's files of logins, and the answers of credential helpers. */
#include "container/images/login.h"

#include <jansson.h>
#include <strings.h>

#include "base/base64.h"
#include "base/text.h"
#include "container/images/reference.h"

#define HUB_SERVER "https://index.docker.io/v1/" /* the name under which Docker keeps its Hub */

enum { FITS_NOT, FITS_HOST_OF_URL, FITS_HOST, FITS_PATH };

bool login_is_set(const struct login *login)
{
	return login->user != NULL || login->identity_token != NULL ||
	       login->registry_token != NULL;
}

/* Returns a copy of the member, or NULL if it is absent or empty. Like Go, it ignores case. */
static const char *text_at(struct pk_arena *a, json_t *object, const char *name)
{
	const char *key;
	json_t *value;

	json_object_foreach (object, key, value) {
		if (strcasecmp(key, name) == 0 && json_string_length(value) > 0)
			return arena_printf(a, "%s", json_string_value(value));
	}
	return NULL;
}

static int read_auth(struct pk_arena *a, const char *auth, struct login *login, struct pk_err *err)
{
	struct pk_buf plain = PK_BUF_INIT;
	int rc = pk_base64_decode_any(pk_text_trim(pk_bytes_str(auth)), &plain, err);
	/* Take only the first line: `echo user:password | base64` encodes the newline too. */
	char *pair = pk_arena_text(a, pk_text_line(pk_bytes_str(pk_buf_str(&plain))));
	char *colon = strchr(pair, ':');

	pk_buf_release(&plain);
	if (rc != 0 || colon == NULL)
		return pk_err_set(err, PK_EINVAL, "\"auth\" is not USER:PASSWORD in base64");
	*colon = '\0';
	login->user = pair;
	login->password = colon + 1;
	return 0;
}

static int read_entry(struct pk_arena *a, json_t *entry, struct login *login, struct pk_err *err)
{
	const char *auth = text_at(a, entry, "auth"), *password = text_at(a, entry, "password");

	*login = (struct login){ .user = text_at(a, entry, "username"),
				 .identity_token = text_at(a, entry, "identitytoken"),
				 .registry_token = text_at(a, entry, "registrytoken") };
	if (login->user != NULL)
		login->password = password != NULL ? password : "";
	if (login->registry_token != NULL && strpbrk(login->registry_token, "\r\n") != NULL)
		return pk_err_set(err, PK_EINVAL, "\"registrytoken\" has more than one line");
	return auth != NULL ? read_auth(a, auth, login, err) : 0;
}

/* Returns how closely the key of an entry names the repository. */
static size_t fit(struct pk_arena *a, const char *key, const char *repository)
{
	const char *path = reference_url_path(a, key);
	const char *rest = text_after(reference_url_path(a, repository), path);

	if (strcasecmp(reference_host(a, key), reference_host(a, repository)) != 0)
		return FITS_NOT;
	if (!text_set(path))
		return FITS_HOST;
	return rest != NULL && (*rest == '\0' || *rest == '/') ? FITS_PATH + strlen(path)
							       : FITS_HOST_OF_URL;
}

/* Returns the key that fits best, or NULL. With `filled`, entries without a login do not count. */
static const char *best_key(struct pk_arena *a, json_t *entries, const char *repository,
			    bool filled)
{
	const char *key, *best = NULL;
	size_t best_fit = FITS_NOT;
	struct login login;
	json_t *entry;

	json_object_foreach (entries, key, entry) {
		size_t this_fit = fit(a, key, repository);

		if (this_fit > best_fit &&
		    (!filled || read_entry(a, entry, &login, &PK_ERR_INIT) != 0 ||
		     login_is_set(&login))) {
			best = key;
			best_fit = this_fit;
		}
	}
	return best;
}

/* An empty name in credHelpers exempts a registry from credsStore. */
static void read_helper(struct pk_arena *a, json_t *file, const char *repository,
			struct login *login)
{
	json_t *helpers = json_object_get(file, "credHelpers");
	const char *key = best_key(a, helpers, repository, false);
	const char *host = reference_host(a, repository);

	login->helper = key != NULL ? text_at(a, helpers, key) : text_at(a, file, "credsStore");
	if (key == NULL)
		key = best_key(a, json_object_get(file, "auths"), repository, false);
	login->server = strcmp(host, DOCKER_HUB) == 0
				? HUB_SERVER
				: arena_printf(a, "%s", key != NULL ? key : host);
}

int login_parse(struct pk_arena *a, const char *text, const char *repository, struct login *login,
		struct pk_err *err)
{
	struct pk_bytes bytes = pk_text_trim(pk_bytes_str(text));
	json_error_t error;
	json_auto_t *file = json_loadb((const char *)bytes.data, bytes.len, 0, &error);
	json_t *auths = json_object_get(file, "auths"), *entries = auths != NULL ? auths : file;
	const char *key = best_key(a, entries, repository, true);

	*login = (struct login){ 0 };
	if (file == NULL)
		return pk_err_set(err, PK_EINVAL, "not JSON at line %d, column %d", error.line,
				  error.column);
	int rc = key != NULL ? read_entry(a, json_object_get(entries, key), login, err) : 0;

	read_helper(a, file, repository, login);
	return rc;
}

bool login_parse_answer(struct pk_arena *a, const char *text, struct login *login)
{
	json_auto_t *answer = json_loads(text, JSON_DISABLE_EOF_CHECK, NULL);
	const char *user = text_at(a, answer, "Username"), *secret = text_at(a, answer, "Secret");

	if (secret != NULL && user != NULL && strcmp(user, "<token>") == 0)
		*login = (struct login){ .identity_token = secret };
	else if (secret != NULL)
		*login = (struct login){ .user = user != NULL ? user : "", .password = secret };
	return json_is_object(answer);
}
