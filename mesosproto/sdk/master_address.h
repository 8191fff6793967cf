/*
 * sdk/master_address.h - the master's address, in the forms that frameworks are given.
 */
#ifndef PK_SDK_MASTER_ADDRESS_H
#define PK_SDK_MASTER_ADDRESS_H

#include "base/bytes.h"
#include "base/err.h"

struct master_address { /* owns its texts */
	char *masters;  /* for struct scheduler_driver_config */
	char *prefix;   /* "/mesos" of a gateway's URL, or NULL */
	bool https;
};

/*
 * Reads zk://[USER:PASSWORD@]HOSTS/PATH, or a list of [http[s]://][master@]HOST[:PORT][/PREFIX]. White space
 * around the text does not count. PK_EINVAL: the message quotes the text, without any password.
 */
PK_CHECKED int master_address_parse(struct master_address *out, struct pk_bytes text,
				    struct pk_err *err);
void master_address_release(struct master_address *a);

#endif
