/*
 * mesosproto/container_labels.h - values of the Docker parameter `label` that change how an agent runs a container.
 *
 * They are labels, because masters and agents of earlier releases refuse a parameter that they do not know.
 */
#ifndef PK_MESOSPROTO_CONTAINER_LABELS_H
#define PK_MESOSPROTO_CONTAINER_LABELS_H

/* The mesos containerizer runs the container if it can, even beside a Docker Engine. */
#define CONTAINER_LABEL_NATIVE    "paddock.containerizer=mesos"
/* The path of a mount follows. That mount becomes read-only after the mounts below it are made. */
#define CONTAINER_LABEL_READ_ONLY "paddock.read-only="

#endif
