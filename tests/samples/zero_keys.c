/*
 * Preloaded while a gateway's sample is recorded. The key of each audit chain then consists of zeros, so that the
 * sample holds no secret. That key cannot be replaced afterwards, because every record of the chain depends on it.
 */
#include <string.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

#define KEY_BYTES 32

ssize_t getrandom(void *buffer, size_t length, unsigned flags)
{
	if (length != KEY_BYTES)
		return syscall(SYS_getrandom, buffer, length, flags);
	memset(buffer, 0, length);
	return KEY_BYTES;
}
