/* The directories of the agent and of the store, where they have outlived the machine's identity. */
#include <unistd.h>

#include "base/file.h"
#include "cli/machines/image_io.h"
#include "cli/machines/machine_io.h"
#include "cli/table.h"
#include "seed/disk_owner_io.h"
#include "seed/local_volumes_io.h"

#define DISCARD_CONFIG "/run/paddock-discard.cfg"

static size_t volume_count(void)
{
	json_auto_t *volumes = local_volumes_list(LOCAL_VOLUMES_DIR);

	return json_array_size(volumes);
}

bool machine_note_old_data(const struct remote *r)
{
	pk_buf_auto_t path = PK_BUF_INIT;
	json_auto_t *owner = NULL;

	if (r->cli->set.join_keeps_volumes ||
	    !machine_find_path("{" PACKAGED_AGENT_DIR "," PACKAGED_STORE_DIR "}/*", &path))
		return false;
	pk_ignore(disk_owner_read("", &owner, &PK_ERR_INIT), "--keep-volumes names the damage");
	size_t count = volume_count();

	if (owner != NULL)
		cli_note("- " PACKAGED_HOME
			 " still has the data of the machine %s, with %zu volume%s.",
			 value_str(owner, "name"), count, plural(count));
	else
		cli_note("- %s belongs to daemons that were set up by hand, or to an earlier "
			 "installation.",
			 pk_buf_str(&path));
	if (owner != NULL || count > 0)
		cli_note("  To take its former place in its cluster with that data, run paddock "
			 "cluster join with --keep-volumes.");
	cli_note("  To begin anew, move the files in " PACKAGED_AGENT_DIR " and " PACKAGED_STORE_DIR
		 " away.");
	return true;
}

int machine_former_owner(struct remote *r, json_t **out)
{
	if (disk_owner_read("", out, &r->err) != 0)
		return r->err.code;
	if (*out == NULL && volume_count() == 0)
		return pk_err_set(
			&r->err, PK_ESTATE,
			PACKAGED_AGENT_DIR
			" has no volumes; mount its disk first, or leave out --keep-volumes");
	return 0;
}

/* The store reads the data as the server that its file myid names, so the configuration must list that one. */
int machine_discard_store(struct remote *r)
{
	const char *const argv[] = { "paddock-store", "discard", DISCARD_CONFIG, "--yes", NULL };
	pk_buf_auto_t text = PK_BUF_INIT;
	int rc = pk_file_read(PACKAGED_STORE_DIR "/myid", SEED_BYTES_MAX, &text, &r->err);
	long number = strtol(pk_buf_str(&text), NULL, 10);

	pk_buf_clear(&text);
	pk_buf_printf(&text,
		      "dataDir=" PACKAGED_STORE_DIR "\nclientPort=2181\nstandaloneEnabled=false\n"
		      "server.%ld=127.0.0.1:2888:3888\n",
		      number);
	bool has_no_store = rc == PK_ENOENT;

	if (rc == 0)
		rc = pk_file_replace(DISCARD_CONFIG, pk_buf_bytes(&text), 0644, false, &r->err);
	if (rc == 0)
		rc = image_tool(r, "paddock", (struct net_proc_opts){ .argv = argv });
	pk_ignore(unlink(DISCARD_CONFIG), "the next boot removes it");
	return rc == 0 || has_no_store ? 0
				       : pk_err_wrap(&r->err, "move the former store's data aside");
}
