/*
 * audit/copier_io.h - keeps a copy of every other gateway's chains, so that the trail outlives a machine.
 *
 * When a head in the store moves, the copier fetches the missing bytes from any gateway that has them, one chain
 * at a time. It keeps only lines that continue the chain, so a forged file does not spread.
 */
#ifndef PK_AUDIT_COPIER_IO_H
#define PK_AUDIT_COPIER_IO_H

#include "audit/writer_io.h"

#define COPIER_PIECE_BYTES (1u << 20)
#define COPIER_RETRY_MS    10000 /* for chains that no gateway could give */

struct chain_copier;

struct chain_copier *chain_copier_new(const struct trail_place *place);
void chain_copier_free(struct chain_copier *c);
/* Makes the copier compare that chain's file with its head, soon. */
void chain_copier_want(struct chain_copier *c, const char *id);
/* Returns whether the file may still be behind its head, because the copier has not finished trying. */
bool chain_copier_is_behind(const struct chain_copier *c, const char *id);

#endif
