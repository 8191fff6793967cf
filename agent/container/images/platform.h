/*
 * container/images/platform.h - which images this machine can run. Pure.
 *
 * Source: OCI Image Format 1.1, image-index.md.
 */
#ifndef PK_CONTAINER_PLATFORM_H
#define PK_CONTAINER_PLATFORM_H

#include "container/arena_text.h"

#if defined(__x86_64__)
#define IMAGE_ARCHITECTURE "amd64"
#define IMAGE_ELF_MACHINE  EM_X86_64
#elif defined(__aarch64__)
#define IMAGE_ARCHITECTURE "arm64"
#define IMAGE_ELF_MACHINE  EM_AARCH64
#elif defined(__powerpc64__)
#define IMAGE_ARCHITECTURE "ppc64le"
#define IMAGE_ELF_MACHINE  EM_PPC64
#elif defined(__riscv)
#define IMAGE_ARCHITECTURE "riscv64"
#define IMAGE_ELF_MACHINE  EM_RISCV
#else
#define IMAGE_ARCHITECTURE "unknown"
#define IMAGE_ELF_MACHINE  EM_NONE
#endif

#define PLATFORM_RANK_MAX 20

struct cpu {
	const char *architecture; /* as images name it */
	int plain_level;          /* the variant of an image that names none: 1 for amd64/v1 */
	int level;                /* the highest variant that it can run */
};

struct cpu platform_cpu(void); /* this machine's */

/*
 * Returns how well an image suits the CPU, from 0 (it cannot run) to PLATFORM_RANK_MAX. As in Docker,
 * the plain variant is best. Then come higher variants that the CPU can run, its architecture of 32
 * bits, and last an image that does not say what it is for (`on` may be NULL).
 */
int platform_rank(const Ct__Platform *on, struct cpu cpu);
const char *platform_name(struct pk_arena *a, const Ct__Platform *on);     /* "linux/arm/v7" */
const char *platform_emulator(struct pk_arena *a, const Ct__Platform *on); /* "qemu-aarch64" */

#endif
