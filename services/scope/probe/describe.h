/*
 * probe/describe.h - turns what a runtime says about a container into the facts of its node. Pure.
 *
 * All runtimes get the keys of Weave Scope's Docker containers, so that one view shows them alike. Everything
 * that may hold a secret passes the mask.
 * Source: the Docker Engine API, GET /containers/ID/json; the OCI runtime specification, config.md.
 */
#ifndef PK_PROBE_DESCRIBE_H
#define PK_PROBE_DESCRIBE_H

#include "api/value.h"
#include "report/mask.h"
#include "report/node.h"

#define COMMAND_BYTES_MAX   4096 /* of a command line as it is shown */
/* Only so much of a command line is searched for secrets. It is far more than is shown, so that a secret at the end
 * of the shown part is still found whole. */
#define ARGUMENTS_BYTES_MAX 32768

/* Both teach `m` the container's secrets first. The caller sets its `names` and `hides_all` before. */
void describe_docker_container(struct map_node *n, const json_t *inspected, struct mask *m);
/* Names the pod of a container; `uid` may be NULL. Kubernetes itself lists no sandbox among a pod's containers. */
void describe_pod(struct map_node *n, const char *uid);
/* `name` is used unless Kubernetes has given the container one. `config` may be NULL. */
void describe_oci_container(struct map_node *n, const json_t *config, const char *name,
			    struct mask *m);

/* Sets the rows of the environment from "NAME=value" texts, after teaching them to `m`. */
void describe_environment(struct map_node *n, const char *const *variables, size_t count,
			  struct mask *m);
/* Sets `key` to arguments that each end with a NUL, masked and each followed by a blank. */
void describe_command(struct map_node *n, const char *key, struct pk_bytes arguments,
		      const struct mask *m);
/* Sets the name and the tag of an image such as "registry:5000/shop/web:1.2". */
void describe_image(struct map_node *n, const char *reference);

/* Returns an owned copy of a container's definition, in which every text has passed the mask. */
json_t *describe_definition(const json_t *definition, const struct mask *m);

#endif
