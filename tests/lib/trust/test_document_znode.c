#include "tests/lib/test.h"

#include "base/rng.h"
#include "trust/document_znode_io.h"

/* Returns whether a text of that many machines fits, and checks that it comes back unchanged. */
static bool round_trip(size_t machines, bool *is_plain)
{
	struct pk_buf text = PK_BUF_INIT, data = PK_BUF_INIT, back = PK_BUF_INIT;
	struct pk_rng rng;

	pk_rng_seed(&rng, machines);
	for (size_t i = 0; i < machines; i++)
		pk_buf_printf(
			&text,
			"\"%016llx\":{\"name\":\"worker-%016llx.rack-%zu.example\",\"address\":"
			"\"10.1.%zu.%zu\",\"role\":\"worker\",\"epoch\":1,\"token\":\"%012llx\"},",
			(unsigned long long)pk_rng_below(&rng, UINT64_MAX),
			(unsigned long long)pk_rng_below(&rng, UINT64_MAX), i / 40, i / 250,
			i % 250, (unsigned long long)pk_rng_below(&rng, UINT64_C(1) << 48));
	bool fits = trust_document_pack(pk_buf_bytes(&text), &data);

	*is_plain = pk_bytes_eq(pk_buf_bytes(&data), pk_buf_bytes(&text));
	if (fits) {
		assert_int_equal(trust_document_unpack(pk_buf_bytes(&data), &back, &PK_ERR_INIT),
				 0);
		assert_true(pk_bytes_eq(pk_buf_bytes(&back), pk_buf_bytes(&text)));
	}
	pk_buf_release(&text);
	pk_buf_release(&data);
	pk_buf_release(&back);
	return fits;
}

static void test_only_a_document_that_older_daemons_never_had_is_compressed(void **state)
{
	bool is_plain;

	(void)state;
	assert_true(round_trip(3000, &is_plain));
	assert_true(is_plain);
	assert_true(round_trip(10000, &is_plain));
	assert_false(is_plain);
	assert_false(round_trip(40000, &is_plain));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_a_document_that_older_daemons_never_had_is_compressed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
