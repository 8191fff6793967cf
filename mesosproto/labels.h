/*
 * mesosproto/labels.h - reading the labels of a Mesos message.
 */
#ifndef PK_MESOSPROTO_LABELS_H
#define PK_MESOSPROTO_LABELS_H

#include "mesosproto/mesos.pb-c.h"

/* Returns the value of the last label with that key, borrowed; "" if it has none; or NULL. `labels` may be NULL. */
const char *labels_value(const Mesos__Labels *labels, const char *key);

#endif
