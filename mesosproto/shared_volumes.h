/*
 * mesosproto/shared_volumes.h - the Docker parameters by which a task mounts a persistent volume that is not among its
 * resources. An agent of an earlier release refuses them, so no task starts without its data.
 */
#ifndef PK_MESOSPROTO_SHARED_VOLUMES_H
#define PK_MESOSPROTO_SHARED_VOLUMES_H

/* A task with this label is a provider. It holds its volumes for the tasks of its group, and mounts none itself. */
#define SHARED_VOLUMES_LABEL    "PADDOCK_VOLUMES_SHARED"
/* The value is the id of a running provider's volume. A definition has APP:NAME, which its scheduler replaces. */
#define SHARED_VOLUME_PARAMETER "shared-volume"
/* The value is the id of a volume whose owner need not run. The task's group path must lie below the owner's. */
#define OWNER_VOLUME_PARAMETER  "owner-volume"
/* Such a volume appears under its name in this directory of the sandbox. */
#define SHARED_VOLUMES_DIR      "shared-volumes/"

#endif
