/*
 * The functions that Debian's static libarchive, libstdc++ and libgcc want from glibc 2.36. The programs of the
 * portable archive are linked with this file, so that they load with glibc 2.34.
 */
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

#define HIDDEN __attribute__((visibility("hidden")))

HIDDEN void arc4random_buf(void *buffer, size_t len)
{
	for (size_t done = 0; done < len;) {
		ssize_t got = getrandom((char *)buffer + done, len - done, 0);

		done += got > 0 ? (size_t)got : 0;
	}
}

HIDDEN uint32_t arc4random(void)
{
	uint32_t number;

	arc4random_buf(&number, sizeof(number));
	return number;
}

/* Only the unwinding of a C++ exception in libsnappy calls it. No code catches one, so the program ends either way. */
HIDDEN int find_no_object(void *address, void *result) __asm__("_dl_find_object");
HIDDEN int find_no_object(void *address, void *result)
{
	(void)address;
	(void)result;
	return -1;
}
