/*
 * logs/positions_io.h - how far one receiver has confirmed each source: a folder with a small file for each.
 *
 * A file is overwritten in place and never synced. So a full disk stops only new files, and the worst that a
 * power cut does is that lines are sent again. All functions block on the disk.
 */
#ifndef PK_LOGS_POSITIONS_IO_H
#define PK_LOGS_POSITIONS_IO_H

#include "api/value.h"
#include "base/opt.h"

#define POSITION_BYTES 512 /* of a file: one sector, which a disk writes whole */

struct position_text {
	char text[POSITION_BYTES];
};

/* Returns the text that was saved under the key, or "". */
struct position_text positions_load(const char *folder, const char *key);
/* Saves the members of `changes`, where null removes a key, and takes them out. Those that fail stay in `changes`. */
PK_CHECKED int positions_save(const char *folder, json_t *changes, struct pk_err *err);
void positions_list(const char *folder, struct pk_strs *keys);

#endif
