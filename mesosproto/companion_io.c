#include "mesosproto/companion_io.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/version.h"

int companion_main(const struct pk_cmd *cmd, void *options, companion_f *run, int argc, char **argv)
{
	struct pk_strs args = PK_STRS_INIT;
	struct pk_buf text = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	int status = 0;

	pk_opt_defaults(cmd->opts, cmd->opts_count, options);
	int rc = pk_cmd_parse(cmd, argc, argv, options, &args, &err);
	if (rc == PK_CMD_HELP)
		pk_cmd_help(cmd, &text);
	else if (rc == PK_CMD_VERSION)
		pk_buf_printf(&text, "%s %s\n", cmd->name, pk_version_shown());
	else
		status = rc == PK_CMD_RUN ? run(options, &err) : rc;
	fputs(pk_buf_str(&text), stdout);
	if (status < 0)
		fprintf(stderr, "%s: %s\n", cmd->name, err.text);
	pk_buf_release(&text);
	pk_strs_release(&args);
	pk_opt_release(cmd->opts, cmd->opts_count, options);
	return status < 0 ? EXIT_FAILURE : status;
}
