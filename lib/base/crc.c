#include "base/crc.h"

#include <zlib.h>

#if defined(__x86_64__)
#include <nmmintrin.h>
#include <wmmintrin.h>
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <sys/auxv.h>
#endif

static uint32_t crc32c_table[256];

__attribute__((constructor)) static void crc32c_table_make(void)
{
	for (uint32_t i = 0; i < 256; i++) {
		uint32_t c = i;
		for (int k = 0; k < 8; k++)
			c = c & 1 ? (c >> 1) ^ 0x82f63b78u : c >> 1;
		crc32c_table[i] = c;
	}
}

static uint32_t crc32c_plain(uint32_t crc, const uint8_t *at, size_t len)
{
	while (len-- > 0)
		crc = crc32c_table[(crc ^ *at++) & 0xff] ^ (crc >> 8);
	return crc;
}

#if defined(__x86_64__)
__attribute__((target("sse4.2"))) static uint32_t crc32c_sse42(uint32_t crc, const uint8_t *at,
							       size_t len)
{
	uint64_t c = crc;

	for (; len >= 8; at += 8, len -= 8)
		c = _mm_crc32_u64(c, pk_get_le64(at));
	for (; len > 0; at++, len--)
		c = _mm_crc32_u8((uint32_t)c, *at);
	return (uint32_t)c;
}

#define CACHE_LINE_BYTES 64
#define STRIPE_BYTES     512
#define STRIPE_FACTOR                                                                              \
	0xdd7e3b0c /* x^(8 * STRIPE_BYTES - 33) modulo the polynomial, bit-reflected */
#define STRIPED __attribute__((target("sse4.2,pclmul")))

/* Returns what the sum would be after a stripe of zeros. */
STRIPED static inline uint64_t behind_stripe(uint64_t crc)
{
	__m128i product = _mm_clmulepi64_si128(_mm_cvtsi64_si128((long long)crc),
					       _mm_cvtsi64_si128(STRIPE_FACTOR), 0x00);

	return _mm_crc32_u64(0, (uint64_t)_mm_cvtsi128_si64(product));
}

/* The instruction takes three cycles, and one can begin in each. So three stripes are summed side by side. */
STRIPED static uint32_t crc32c_striped(uint32_t crc, const uint8_t *at, size_t len)
{
	for (; len >= 3 * STRIPE_BYTES; at += 3 * STRIPE_BYTES, len -= 3 * STRIPE_BYTES) {
		uint64_t first = crc, second = 0, third = 0;

		/* Large inputs are often not in the cache. A prefetch past the end never faults. */
		for (size_t i = 0; i < 3 * STRIPE_BYTES; i += CACHE_LINE_BYTES)
			__builtin_prefetch((const void *)((uintptr_t)at + 6 * STRIPE_BYTES + i));
		for (size_t i = 0; i < STRIPE_BYTES; i += 8) {
			first = _mm_crc32_u64(first, pk_get_le64(at + i));
			second = _mm_crc32_u64(second, pk_get_le64(at + STRIPE_BYTES + i));
			third = _mm_crc32_u64(third, pk_get_le64(at + 2 * STRIPE_BYTES + i));
		}
		crc = (uint32_t)(behind_stripe(behind_stripe(first) ^ second) ^ third);
	}
	return crc32c_sse42(crc, at, len);
}
#elif defined(__aarch64__)
/* ARMv8.0 may lack the instructions. They serve both polynomials. */
static bool has_crc_instructions(void)
{
	return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
}

__attribute__((target("+crc"))) static uint32_t crc32c_arm(uint32_t crc, const uint8_t *at,
							   size_t len)
{
	for (; len >= 8; at += 8, len -= 8)
		crc = __crc32cd(crc, pk_get_le64(at));
	for (; len > 0; at++, len--)
		crc = __crc32cb(crc, *at);
	return crc;
}

__attribute__((target("+crc"))) static uint32_t crc32_arm(uint32_t crc, const uint8_t *at,
							  size_t len)
{
	for (; len >= 8; at += 8, len -= 8)
		crc = __crc32d(crc, pk_get_le64(at));
	for (; len > 0; at++, len--)
		crc = __crc32b(crc, *at);
	return crc;
}
#endif

uint32_t pk_crc32c(uint32_t crc, const void *data, size_t len)
{
	crc = ~crc;
#if defined(__x86_64__)
	if (__builtin_cpu_supports("sse4.2"))
		return len >= 3 * STRIPE_BYTES && __builtin_cpu_supports("pclmul")
			       ? ~crc32c_striped(crc, data, len)
			       : ~crc32c_sse42(crc, data, len);
#elif defined(__aarch64__)
	if (has_crc_instructions())
		return ~crc32c_arm(crc, data, len);
#endif
	return ~crc32c_plain(crc, data, len);
}

#if defined(__x86_64__)
#define LANE_BYTES 16

/*
 * CRC-32 by carry-less multiplication, as in Gopal and others, "Fast CRC Computation for Generic
 * Polynomials Using PCLMULQDQ Instruction" (Intel, 2009): 128 bits are multiplied onto those behind
 * them, and what is left is reduced, first to 64 bits, then by Barrett. The factors are powers of x
 * modulo the polynomial, bit-reflected and shifted by one. zlib's tables take three instructions a
 * byte and eight KiB of the first cache; this takes less than one and none.
 */
#define CLMUL __attribute__((target("pclmul,sse4.1")))

CLMUL static inline __m128i lane(const uint8_t *at)
{
	return _mm_loadu_si128((const __m128i *)(const void *)at);
}

CLMUL static inline __m128i fold(__m128i x, __m128i by, __m128i onto)
{
	return _mm_xor_si128(onto, _mm_xor_si128(_mm_clmulepi64_si128(x, by, 0x00),
						 _mm_clmulepi64_si128(x, by, 0x11)));
}

/* Moves the bytes of x by `places` towards its start (above 0) or its end, and fills with zeros. */
CLMUL static inline __m128i shift(__m128i x, int places)
{
	const __m128i rising = _mm_set_epi8(15, 14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0);
	__m128i from = _mm_add_epi8(rising, _mm_set1_epi8((char)places));

	return _mm_shuffle_epi8(x, _mm_or_si128(from, _mm_cmpgt_epi8(from, _mm_set1_epi8(15))));
}

/* len is at least LANE_BYTES; crc as it is inside, inverted. */
CLMUL static uint32_t crc32_clmul(uint32_t crc, const uint8_t *at, size_t len)
{
	const __m128i by_4 = _mm_set_epi64x(0x1c6e41596, 0x154442bd4); /* x^480, x^544 */
	const __m128i by_1 = _mm_set_epi64x(0x0ccaa009e, 0x1751997d0); /* x^96, x^160 */
	const __m128i by_half = _mm_set_epi64x(0, 0x163cd6124);        /* x^64 */
	const __m128i barrett = _mm_set_epi64x(0x1f7011641, 0x1db710641);
	const __m128i low = _mm_set_epi32(0, -1, 0, -1);
	const __m128i start = _mm_cvtsi32_si128((int)crc);
	const int odd = (int)(len % LANE_BYTES);
	__m128i x = _mm_xor_si128(lane(at), start);

	/* Leading zeros do not change the sum, so the odd bytes make a first lane with them. */
	if (odd > 0)
		x = fold(shift(x, odd - LANE_BYTES), by_1,
			 _mm_xor_si128(lane(at + odd), shift(start, odd)));
	at += LANE_BYTES + odd;
	len -= LANE_BYTES + (size_t)odd;
	if (len >= 7 * LANE_BYTES) { /* four sums at once: one would wait for each product */
		__m128i x1 = lane(at), x2 = lane(at + LANE_BYTES), x3 = lane(at + 2 * LANE_BYTES);

		at += 3 * LANE_BYTES;
		len -= 3 * LANE_BYTES;
		for (; len >= 4 * LANE_BYTES; at += 4 * LANE_BYTES, len -= 4 * LANE_BYTES) {
			x = fold(x, by_4, lane(at));
			x1 = fold(x1, by_4, lane(at + LANE_BYTES));
			x2 = fold(x2, by_4, lane(at + 2 * LANE_BYTES));
			x3 = fold(x3, by_4, lane(at + 3 * LANE_BYTES));
		}
		x = fold(fold(fold(x, by_1, x1), by_1, x2), by_1, x3);
	}
	for (; len > 0; at += LANE_BYTES, len -= LANE_BYTES)
		x = fold(x, by_1, lane(at));
	x = _mm_xor_si128(_mm_srli_si128(x, 8), _mm_clmulepi64_si128(x, by_1, 0x10));
	x = _mm_xor_si128(_mm_srli_si128(x, 4),
			  _mm_clmulepi64_si128(_mm_and_si128(x, low), by_half, 0x00));
	__m128i q = _mm_and_si128(_mm_clmulepi64_si128(_mm_and_si128(x, low), barrett, 0x10), low);
	x = _mm_xor_si128(x, _mm_clmulepi64_si128(q, barrett, 0x00));
	return (uint32_t)_mm_extract_epi32(x, 1);
}
#endif

uint32_t pk_crc32(uint32_t crc, const void *data, size_t len)
{
#if defined(__x86_64__)
	if (len >= LANE_BYTES && __builtin_cpu_supports("pclmul"))
		return ~crc32_clmul(~crc, data, len);
#elif defined(__aarch64__)
	if (has_crc_instructions())
		return ~crc32_arm(~crc, data, len);
#endif
	/* zlib takes a NULL buffer as "give me the start value" */
	return len > 0 ? (uint32_t)crc32_z(crc, data, len) : crc;
}
