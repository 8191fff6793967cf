/*
 * probe/docker_streams_io.h - the controls of a Docker container that carry output. Each takes a new job.
 */
#ifndef PK_PROBE_DOCKER_STREAMS_IO_H
#define PK_PROBE_DOCKER_STREAMS_IO_H

#include "probe/docker_job_io.h"

/* Answers with a pipe of the container's earlier lines and live output. The pipe takes input if the container does. */
void docker_streams_attach(struct docker_job *j);
/* Answers with a pipe to a new shell, which is hung up when the pipe closes. */
void docker_streams_open_terminal(struct docker_job *j);
/* Runs the argument `cmd`, and answers with its exit code and output. */
void docker_streams_run_command(struct docker_job *j);

#endif
