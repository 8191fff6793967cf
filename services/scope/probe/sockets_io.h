/*
 * probe/sockets_io.h - connects the module flows to the probe. It passes the messages about flows on to the apps,
 * and puts listening ports, the means in use and the lost events into the report.
 */
#ifndef PK_PROBE_SOCKETS_IO_H
#define PK_PROBE_SOCKETS_IO_H

#include "probe/probe_io.h"

struct sockets *sockets_new(struct probe *p); /* needs the probe's processes */
void sockets_free(struct sockets *s);         /* NULL is allowed */

void sockets_update_report(struct sockets *s);
void sockets_write_whole(struct sockets *s, probe_send_f *send, void *arg);

#endif
