/*
 * controls/nodes_io.h - the routes that name a node by its id: Weave Scope's route for controls, and ours for a node's
 * controls, definition and files. The owner of each handler is the struct controls.
 */
#ifndef PK_CONTROLS_NODES_IO_H
#define PK_CONTROLS_NODES_IO_H

#include "controls/controls_io.h"

route_f nodes_run_control, nodes_get_controls, nodes_get_definition, nodes_list_files,
	nodes_get_file;

/* Is the hub_part's write_controls. */
void nodes_write_controls(void *owner, const struct map_node *n, const struct caller *caller,
			  struct pk_json *out);

/* Answers 200 with the value. */
void nodes_answer(const struct request *q, const json_t *value);
/* Answers with the outcome's sentence. */
void nodes_refuse(const struct request *q, unsigned status, const struct control_outcome *outcome);

#endif
