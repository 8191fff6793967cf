#include "cli/machines/recovery_key_io.h"

#include <stdio.h>

#include "cli/machines/node_io.h"
#include "cli/security/cluster_keys_impl.h"
#include "seed/form.h"

#define NAME_BYTES_MAX 200

static bool file_holds(struct remote *r, const char *file, const struct pk_buf *key)
{
	pk_buf_auto_t saved = PK_BUF_INIT;

	return secrets_load(r, file, &saved) == 0 &&
	       pk_bytes_eq(pk_buf_bytes(&saved), pk_buf_bytes(key));
}

static int store_once(struct remote *r, const char *name, const struct pk_buf *key)
{
	char file[NAME_MAX];

	if (!form_spelled(name, FORM_ALNUM "-._", NAME_BYTES_MAX))
		return pk_err_set(&r->err, PK_EINVAL, "its name does not suit a file");
	for (unsigned number = 1;; number++) {
		snprintf(file, sizeof(file), "recovery-%s.%u.key", name, number);
		if (!secrets_has(r, file))
			break;
		if (file_holds(r, file, key))
			return 0;
	}
	if (secrets_store(r, file, key) != 0)
		return r->err.code;
	cli_note("%s: saved its recovery key as %s. If the TPM refuses its key, as after a "
		 "firmware update, put that file on the seed volume as data.key.",
		 name, secrets_path(secrets_folder(r), file).text);
	return 0;
}

void recovery_key_save(struct remote *r, const char *node, const json_t *status)
{
	const struct node_request q = { .target = "/v1/recovery-key" };
	pk_buf_auto_t key = PK_BUF_INIT;

	if (value_flag(status, "has_recovery_key") &&
	    (secrets_require(r, "admin.pem") != 0 || node_ask(r, node, q, &key) != 0 ||
	     store_once(r, value_str(status, "name"), &key) != 0))
		cli_note("Warning: the recovery key of %s was not saved, and paddock node status "
			 "tries again: %s",
			 node, r->err.text);
}
