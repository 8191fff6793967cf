/*
 * image/secure_boot.h - whether this machine's firmware will start a kernel. One that it refuses
 * leaves the machine at the firmware's message, where no boot counter brings it back.
 */
#ifndef PK_IMAGE_SECURE_BOOT_H
#define PK_IMAGE_SECURE_BOOT_H

#include "base/bytes.h"
#include "base/err.h"

/*
 * PK_EAUTH: Secure Boot is on, and no certificate in db vouches for the signer of `kernel`. Hashes
 * in db and revocations in dbx are not read. Blocks; sys/ is that of the working directory.
 */
PK_CHECKED int secure_boot_check(struct pk_bytes kernel, struct pk_err *err);

#endif
