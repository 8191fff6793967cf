/*
 * master/server/senders_io.h - who may send which libprocess message to the master of a secure cluster.
 */
#ifndef PK_MASTER_SENDERS_IO_H
#define PK_MASTER_SENDERS_IO_H

#include "trust/trust_io.h"

/*
 * Returns whether the message `name` from the process `from` may be delivered, and logs a refusal. In mode
 * enforce, the messages of agents need an agent's certificate that lists the address in `from`, and such a
 * certificate is good for no message of a framework.
 */
bool master_admits_sender(const struct trust *t, const struct net_http_req *r, const char *from,
			  const char *name);

#endif
