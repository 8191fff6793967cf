/*
 * hub/hub_impl.h - what the files of the hub share.
 */
#ifndef PK_HUB_HUB_IMPL_H
#define PK_HUB_HUB_IMPL_H

#include "hub/hub_io.h"

/* port_io.c */
PK_CHECKED int hub_port_prepare(struct hub *h,
				struct pk_err *err); /* reads logins and certificates */
PK_CHECKED int hub_port_listen(struct hub *h, struct pk_err *err);
void hub_port_close(struct hub *h);

/* answers_io.c */
void hub_answers_abandon(struct hub *h);

#endif
