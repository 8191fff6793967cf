/*
 * libmesos/subscribe_io.h - opening a scheduler's driver from the fields of a Java driver object.
 */
#ifndef PK_LIBMESOS_SUBSCRIBE_IO_H
#define PK_LIBMESOS_SUBSCRIBE_IO_H

#include "libmesos/binding_io.h"

/*
 * Opens a driver with the fields `master` and `credential`. Unless `flags` has PADDOCK_MANUAL, it
 * subscribes with the field `framework`, and with `suppressedRoles` if the jar has that field. `v1`
 * tells in which package the fields' message classes are. Fails like a binding_open_f.
 */
struct paddock_driver *subscribe_from_fields(JNIEnv *env, jobject self, bool v1, unsigned flags,
					     struct paddock_error *error);

#endif
