/*
 * cli/security/cluster_keys_io.h - the administrator's folder for one cluster of appliances.
 *
 *     ca.pem, admin.pem       what `paddock node` needs
 *     authority.pem           signs certificates
 *     cluster.key             the stores' shared key; signs join tokens
 *     nodes.json              {"format":1, "last":NUMBER, "nodes":{ADDRESS:NUMBER}}; a worker has 0.
 *                             Optional: "names":{NAME:ADDRESS}, "forwards":{ADDRESS:"HOST:PORT"}
 *     cluster.id              only for a secure cluster
 *     admin.password          only for a secure cluster: the first password of the user admin
 *     retired-FINGERPRINT/    ca.pem and admin.pem of a replaced authority, for nodes that missed that
 *
 * Where no folder is named or found, root on a control machine uses that machine's administrator.
 * For other users, `paddock node` and `paddock cluster` use the folder of the current context. They warn if
 * they find a ./paddock-secrets of another cluster, which comes first.
 */
#ifndef PK_CLI_CLUSTER_KEYS_IO_H
#define PK_CLI_CLUSTER_KEYS_IO_H

#include "cli/remote_io.h"

/* Sets r->tls to the administrator's identity. */
PK_CHECKED int secrets_login(struct remote *r);
/* Adds a node's credentials to its seed and records it. The first founder makes the folder. */
PK_CHECKED int secrets_enrol(struct remote *r, json_t *seed);
/* Appends the addresses in nodes.json. Without a folder, it appends the control machines of this machine's
 * cluster. */
PK_CHECKED int secrets_nodes(struct remote *r, bool only_control, struct pk_strs *addresses);
/* Returns nodes.json, owned; or NULL if it cannot be read. */
json_t *secrets_index(struct remote *r);
/* Returns, owned, the name of a context whose key folder has a node of that name at another address; or NULL. */
char *secrets_context_with_node(const char *name, const char *address);
/* Records where the API of each address is reached from this machine. */
PK_CHECKED int secrets_set_forwards(struct remote *r, json_t *forwards);
/* Saves a context for the folder of a secure cluster, with the addresses of its control nodes. A failure is
 * only noted. */
void secrets_save_context(struct remote *r, const char *gateway_port);

/* Corrects the folder, if it lists the node with that name at another address. */
PK_CHECKED int secrets_follow_address(struct remote *r, const char *name, const char *address);

#endif
