#include "container/images/platform.h"

#include <stdlib.h>
#include <strings.h>

enum { RANK_UNSTATED = 1, RANK_32_BITS, RANK_VARIANT };

static const struct architecture {
	const char *name;
	const char *kernel_name; /* some tools write this name into images */
	const char *narrow;      /* the architecture of 32 bits that it runs too */
} architectures[] = {
	{ "amd64", "x86_64", "386" },
	{ "arm64", "aarch64", "arm" },
	{ "386", "i386", "" },
};

static struct architecture architecture_of(const char *name)
{
	for (size_t i = 0; i < PK_COUNT(architectures); i++) {
		if (strcasecmp(name, architectures[i].name) == 0 ||
		    strcasecmp(name, architectures[i].kernel_name) == 0)
			return architectures[i];
	}
	return (struct architecture){ name, name, "" };
}

struct cpu platform_cpu(void)
{
#if defined(__x86_64__)
#define HAS __builtin_cpu_supports
	bool v2 = HAS("popcnt") && HAS("ssse3") && HAS("sse4.2");
	bool v3 = v2 && HAS("avx2") && HAS("bmi") && HAS("bmi2") && HAS("fma");
	bool v4 = v3 && HAS("avx512f") && HAS("avx512bw") && HAS("avx512dq") && HAS("avx512vl");

	return (struct cpu){ IMAGE_ARCHITECTURE, 1, 1 + v2 + v3 + v4 };
#else
	return (struct cpu){ IMAGE_ARCHITECTURE, 8, 8 }; /* arm64/v8 */
#endif
}

int platform_rank(const Ct__Platform *on, struct cpu cpu)
{
	if (on != NULL && text_set(on->os) && strcasecmp(on->os, "linux") != 0)
		return 0;
	if (on == NULL || !text_set(on->architecture))
		return RANK_UNSTATED;
	const char *name = architecture_of(on->architecture).name;

	if (strcmp(name, cpu.architecture) != 0)
		return strcmp(name, architecture_of(cpu.architecture).narrow) == 0 ? RANK_32_BITS
										   : 0;
	long level = strtol(on->variant + (on->variant[0] == 'v'), NULL, 10);

	if (!text_set(on->variant) || level == cpu.plain_level)
		return PLATFORM_RANK_MAX;
	return level >= 0 && level <= cpu.level ? RANK_VARIANT + (int)level : 0;
}

const char *platform_name(struct pk_arena *a, const Ct__Platform *on)
{
	return arena_printf(a, "%.20s/%.20s%s%.20s", text_set(on->os) ? on->os : "linux",
			    on->architecture, text_set(on->variant) ? "/" : "", on->variant);
}

const char *platform_emulator(struct pk_arena *a, const Ct__Platform *on)
{
	return arena_printf(a, "qemu-%.20s", architecture_of(on->architecture).kernel_name);
}
