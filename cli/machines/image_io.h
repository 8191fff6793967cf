/*
 * cli/machines/image_io.h - what the commands for seeds and disks share. Failures are in r->err.
 */
#ifndef PK_CLI_IMAGE_IO_H
#define PK_CLI_IMAGE_IO_H

#include "cli/remote_io.h"
#include "net/proc.h"

#define IMAGE_TOOL_FILE "/dev/fd/3" /* a tool's name for its extra_fd */

/* Runs a tool to its end; `package` is what to install if it is missing. */
PK_CHECKED int image_tool(struct remote *r, const char *package, struct net_proc_opts opts);
/* Copies a seed to `target` of the FAT file system `volume`, both in mtools' terms. */
PK_CHECKED int image_put_seed(struct remote *r, int fd, const char *volume, const char *target,
			      struct pk_bytes seed);
/* Appends a seed file's text, if a node would accept it. */
PK_CHECKED int image_read_seed(struct remote *r, const char *path, struct pk_buf *out);
/* Appends each argument from `first` on, KEY=VALUE or KEY=@FILE, as a line of a seed. */
PK_CHECKED int image_seed_lines(struct remote *r, size_t first, struct pk_buf *out);
/* Refuses a seed that has one of the keys, which the command sets itself. They are separated by blanks. */
PK_CHECKED int image_refuse_keys(struct remote *r, const json_t *seed, const char *keys);
/* Has the daemons judge their flags among the keys, and prints their warnings. */
PK_CHECKED int image_check_flags(struct remote *r, const json_t *seed);
/* Sets the keys of --from, of the arguments from `first` on, and of --update-key and --ssh-key. The daemons
 * then judge their flags. */
PK_CHECKED int image_gather(struct remote *r, size_t first, json_t *seed);
/* Refuses a path that is a setting, a disk or a folder. */
PK_CHECKED int image_check_seed_path(struct remote *r, const char *path);
/* Checks the seed, adds its credentials, and writes it in the form that the path's ending asks for. */
PK_CHECKED int image_write_seed(struct remote *r, const char *path, json_t *seed);
/* Writes a .raw or .raw.zst image to the empty file `fd`, and checks that it is whole. */
PK_CHECKED int image_unpack(struct remote *r, const char *path, int fd);
/* Returns the sector size for which a raw image was made, or 0 if it has no partition table. */
int image_sector_bytes(int fd);
bool image_boots_by_bios(int fd); /* false: the disk is for UEFI */
/* Waits for a line of standard input, and returns whether it is `answer`. */
bool image_user_types(struct remote *r, const char *answer);
/* Asks for confirmation. Succeeds with --yes, or when the user types `name`. */
PK_CHECKED int image_confirm(struct remote *r, const char *name);

#endif
