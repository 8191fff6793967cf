/*
 * tests/fuzz/fuzz_zk_stored.c - the input as a snapshot body and as a transaction. A snapshot's
 * items encode to the bytes they came from; a transaction's encoding is a fixed point.
 */
#include "zkproto/snapshot_file.h"
#include "zkproto/transaction.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_snapshot(struct pk_bytes input)
{
	struct zk_snapshot_reader reader = { 0 };
	struct zk_snapshot_item item;
	struct pk_buf out = PK_BUF_INIT;
	struct pk_bytes left = input;

	while (reader.next != ZK_SNAPSHOT_END && zk_snapshot_next(&reader, &left, &item, NULL) == 1)
		zk_snapshot_encode(&out, &item);
	PK_ASSERT(out.len == reader.offset);
	PK_ASSERT(pk_bytes_starts(input, pk_buf_bytes(&out)));
	pk_buf_release(&out);
}

/* The input is tried as a whole file, and as the body of a sealed one that arrives in two pieces. */
static void try_file(struct pk_bytes input)
{
	struct zk_snapshot_check check = { 0 };
	struct pk_buf file = PK_BUF_INIT;
	uint32_t adler;

	pk_ignore(zk_snapshot_check_end(&(struct zk_snapshot_check){ 0 }, input, NULL),
		  "either result is fine");
	zk_snapshot_file_begin(&adler, &file);
	zk_snapshot_file_add(&adler, input, &file);
	if (zk_snapshot_check_more(&check, pk_buf_bytes(&file), NULL) == 0) {
		bool is_body = check.body_ended && check.checked_bytes == file.len;

		zk_snapshot_file_end(&adler, 1, 2, &file);
		PK_ASSERT(zk_snapshot_check_end(&check, pk_buf_bytes(&file), NULL) == 0 ||
			  !is_body);
	}
	pk_buf_release(&file);
}

static void try_transaction(struct pk_bytes input)
{
	struct pk_buf first = PK_BUF_INIT, second = PK_BUF_INIT;
	struct zk_txn_body part;
	struct zk_txn txn;

	if (zk_txn_decode(input, &txn, NULL) != 0)
		return;
	zk_txn_encode(&first, &txn);
	PK_ASSERT(zk_txn_decode(pk_buf_bytes(&first), &txn, NULL) == 0);
	zk_txn_encode(&second, &txn);
	PK_ASSERT(pk_bytes_eq(pk_buf_bytes(&first), pk_buf_bytes(&second)));
	while (zk_txn_parts_next(&txn.body.parts, &part))
		PK_ASSERT(part.type != ZK_OP_MULTI);
	pk_buf_release(&first);
	pk_buf_release(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	try_snapshot(pk_bytes(data, size));
	try_file(pk_bytes(data, size));
	try_transaction(pk_bytes(data, size));
	return 0;
}
