/*
 * agent/volumes/stream_io.h - the requests that stream a volume's data: export, import, and the sending side of a move.
 *
 *     request body ──> paddock-transfer ──> answer
 *
 * An agent's certificate alone opens no volume of another agent. The scheduler gets a ticket for each pass from the
 * agent that has the volume, and hands it to the agent that is to fetch it (pull_io.h).
 */
#ifndef PK_AGENT_STREAM_IO_H
#define PK_AGENT_STREAM_IO_H

#include "agent/volumes/table_io.h"

#define VOLUME_CHANGES_PATH "/paddock/volumes/changes"
#define VOLUME_TICKET_FIELD "X-Paddock-Ticket"

route_f volume_route_export, volume_route_ticket;
route_f volume_route_import, volume_route_changes; /* these two need ROUTE_STREAMED */

bool volume_is_importing(const struct volume *v);
/* Ends all of the volume's streams, or only the last pass of a move, which needs the volume to stay unchanged. */
void volume_streams_end(struct volume *v, bool all, const char *reason);

#endif
