#include "api/secret_name.h"

#include <string.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.@"

static const char *after(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

bool secret_source_is_url(const char *text)
{
	return text != NULL && after(text, SECRET_URL_PREFIX) != NULL;
}

const char *secret_source_name(const char *source)
{
	const char *name = secret_source_is_url(source) ? after(source, SECRET_URL_PREFIX) : source;

	return name + strspn(name, "/");
}

const char *secret_name_in_vault(const char *name)
{
	return after(name, SECRET_VAULT_PREFIX);
}

const char *secret_name_in_aws(const char *name)
{
	return after(name, SECRET_AWS_PREFIX);
}

bool secret_name_is_external(const char *name)
{
	return secret_name_in_vault(name) != NULL || secret_name_in_aws(name) != NULL;
}

int secret_name_check(const char *name, struct pk_err *err)
{
	if (strlen(name) > SECRET_NAME_BYTES_MAX)
		return pk_err_set(err, PK_EINVAL, "a secret's name has at most %d bytes",
				  SECRET_NAME_BYTES_MAX);
	if (secret_name_in_vault(name) != NULL)
		return pk_err_set(err, PK_EINVAL,
				  "names below vault/ belong to HashiCorp Vault: change the secret "
				  "there, or choose another name");
	if (secret_name_in_aws(name) != NULL)
		return pk_err_set(err, PK_EINVAL,
				  "names that begin with aws: belong to AWS Secrets Manager: "
				  "change the secret there");
	for (const char *at = name;; at++) {
		size_t len = strspn(at, NAME_CHARACTERS);

		if (len <= strspn(at, ".") || (at[len] != '/' && at[len] != '\0'))
			return pk_err_set(err, PK_EINVAL,
					  "a secret's name is a path such as shop/db-password, of "
					  "letters, digits and the signs - _ . @");
		at += len;
		if (*at == '\0')
			return 0;
	}
}

bool secret_path_is_below(const char *path, const char *directory, size_t len)
{
	path += strspn(path, "/");
	for (; len > 0 && *directory == '/'; len--)
		directory++;
	while (len > 0 && directory[len - 1] == '/')
		len--;
	return len == 0 ||
	       (strncmp(path, directory, len) == 0 && (path[len] == '/' || path[len] == '\0'));
}

int secret_name_check_user(const char *name, const char *path, struct pk_err *err)
{
	const char *slash = strrchr(name, '/');
	int len = slash != NULL ? (int)(slash - name) : 0;

	if (secret_path_is_below(path, name, (size_t)len))
		return 0;
	return pk_err_set(err, PK_EAUTH, "it is only for apps and jobs below /%.*s", len, name);
}
