/*
 * master/succession.h - taking over from an Apache Mesos leader. A part of the core.
 *
 * The copy of its registry becomes our own records, so later leaders need no copy. Our records may be
 * left from a term before the Apache leader's, and the copy wins over them. Until the agents have had
 * reregister_timeout_ms to come back, their reports win too, and no task is called unknown. That wait
 * is stored, and begins anew with each leader.
 */
#ifndef PK_MASTER_SUCCESSION_H
#define PK_MASTER_SUCCESSION_H

#include "master/apache_registry.h"
#include "master/master.h"

/*
 * Applies the copy; call it right after master_lead. `copy` is NULL if nothing could be read.
 * `problems` holds the known gaps of the copy, and gets a sentence for each part that is refused.
 * `leader_id` is the id of the Apache leader. Returns false, and changes nothing, if an earlier
 * Paddock leader has already stored a copy from that leader.
 */
bool succession_apply(struct master *m, const char *leader_id, const Apache__Registry *copy,
		      struct pk_strs *problems);
/* Adds to `problems` the parts of the copy that a master with this configuration would refuse. */
void succession_rehearse(const struct master_config *cfg, const Apache__Registry *copy,
			 struct pk_strs *problems);
/* Returns the record of the last succession, borrowed until the next input, or NULL if there was
 * none. */
const Mesos__Registry__Succession *succession_last(const struct master *m);

#endif
