/*
 * probe/plugins_io.h - finds the plugins' sockets, asks each for its report, and passes controls on.
 *
 * Each plugin has its own connection and its own report, so a slow or broken one delays and spoils nothing else. Its
 * status says what is wrong, and its last good report counts for 15 s.
 */
#ifndef PK_PROBE_PLUGINS_IO_H
#define PK_PROBE_PLUGINS_IO_H

#include "probe/calls_io.h"

#define PLUGINS_MAX 32

struct plugin_host *plugin_host_new(struct probe *p);
void plugin_host_free(struct plugin_host *h); /* after all calls have ended; NULL is allowed */
/* Sends the whole report of each plugin. */
void plugin_host_write_whole(const struct plugin_host *h, probe_send_f *send, void *arg);
/* Takes a call whose control is named "ID~NAME". */
void plugin_host_run(struct plugin_host *h, struct call *c);

#endif
