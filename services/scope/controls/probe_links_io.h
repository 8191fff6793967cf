/*
 * controls/probe_links_io.h - the WebSockets over which probes take controls (report/control.h). Paddock's probe and
 * Weave Scope's own speak the same here.
 */
#ifndef PK_CONTROLS_PROBE_LINKS_IO_H
#define PK_CONTROLS_PROBE_LINKS_IO_H

#include "controls/controls_io.h"

struct probe_links *probe_links_new(struct controls *c);
void probe_links_free(struct probe_links *links); /* refuses the calls that are under way */
/* Gives up the calls that have taken too long, and the connections of silent probes. Call it once a second. */
void probe_links_sweep(struct probe_links *links);

void probe_links_accept(struct probe_links *links, const struct request *q);
bool probe_links_has(const struct probe_links *links, const char *probe_id);
/* Returns whether the request comes from the probe that it names, and sets *is_asked if that has a call to answer. */
bool probe_links_made(const struct probe_links *links, const struct request *q, bool *is_asked);

/* Takes the call, and has the probe answer it. */
void probe_links_call(struct probe_links *links, const char *probe_id, struct control_call *call);

#endif
