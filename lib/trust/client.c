#include "trust/client.h"

#include <ctype.h>

int trust_client_name_check(const char *name, struct pk_err *err)
{
	bool valid = isalnum((unsigned char)*name) && strlen(name) <= TRUST_CLIENT_NAME_BYTES;

	for (const char *at = name; valid && *at != '\0'; at++)
		valid = isalnum((unsigned char)*at) || strchr("-._", *at) != NULL;
	if (valid)
		return 0;
	return pk_err_set(err, PK_EINVAL,
			  "a client's name has 1 to %d letters, digits, dots, hyphens and "
			  "underscores, and begins with a letter or a digit",
			  TRUST_CLIENT_NAME_BYTES);
}

bool trust_client_of_names(const char *names, char id[TRUST_NODE_ID_BYTES])
{
	size_t len = strcspn(names, ".");

	if (strcmp(names + len, TRUST_CLIENT_SUFFIX) != 0 ||
	    !trust_node_id_is_valid(pk_bytes(names, len)))
		return false;
	memcpy(id, names, len);
	id[len] = '\0';
	return true;
}

bool trust_subject_is_reserved(const char *subject)
{
	const char *last = strrchr(subject, ',');

	return last != NULL && strcmp(last, ",O=paddock") == 0;
}
