/*
 * sdk/call_reader.h - reads and checks a call that a program has passed to paddock_send. A core.
 *
 * A program may leave out what its driver knows: the ids of the framework and the executor, and the
 * framework's user. The result lives in the arena, which needs a limit of at least CALL_ARENA_BYTES.
 */
#ifndef PK_SDK_CALL_READER_H
#define PK_SDK_CALL_READER_H

#include "mesosproto/executor.pb-c.h"
#include "mesosproto/message.h"
#include "mesosproto/scheduler.pb-c.h"

/* Masters and agents take 32 MiB, and the driver still adds ids. */
#define SDK_CALL_BYTES_MAX (31u << 20)
#define CALL_ARENA_BYTES   (512u << 20)

/* Both return NULL with PK_EINVAL, PK_EPROTO or PK_ELIMIT. `flags` are those of paddock.h. */
Mesos__Scheduler__Call *call_read_scheduler(struct pk_bytes in, unsigned flags, struct pk_arena *a,
					    struct pk_err *err);
Mesos__Executor__Call *call_read_executor(struct pk_bytes in, unsigned flags, struct pk_arena *a,
					  struct pk_err *err);

#endif
