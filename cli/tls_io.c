#include "cli/tls_io.h"

#include "base/file.h"
#include "cli/security/password_io.h"

int cli_tls(const struct cli *cli, struct net_tls **out, struct pk_err *err)
{
	struct net_tls_opts opts = { .cert_file = cli->set.cert,
				     .key_file = cli->set.key,
				     .trust_file = cli->set.ca,
				     .no_hostname_check = cli->set.insecure,
				     .no_verify = cli->set.insecure };
	pk_buf_auto_t password = PK_BUF_INIT;
	int rc = 0;

	*out = NULL;
	if (!cli->set.tls)
		return 0;
	if (cli->set.key_password_file != NULL) {
		rc = pk_file_read(cli->set.key_password_file, PASSWORD_BYTES_MAX, &password, err);
		while (password.len > 0 && strchr("\r\n", password.data[password.len - 1]) != NULL)
			password.len--;
		opts.key_password = opts.trust_password = pk_buf_str(&password);
	}
	if (rc == 0) {
		*out = net_tls_new(&opts, err);
		rc = *out != NULL ? 0 : err->code;
	}
	return rc;
}
