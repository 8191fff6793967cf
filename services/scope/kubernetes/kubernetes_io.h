/*
 * kubernetes/kubernetes_io.h - the part of the app that --kubernetes turns on.
 */
#ifndef PK_KUBERNETES_KUBERNETES_IO_H
#define PK_KUBERNETES_KUBERNETES_IO_H

#include "hub/hub_io.h"

extern const struct hub_part kubernetes_part; /* it must stand after controls_part and past_part */

#endif
