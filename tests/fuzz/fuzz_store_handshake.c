/* The frames that a store server sends to the executor's relay. */
#include "executor/store_handshake.h"
#include "zkproto/frame.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pk_strs logins = pk_strs_split("dcos-service-db:one replicator:two", " ");
	struct store_handshake h = { .logins = &logins };
	struct pk_buf requests = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	struct zk_frame frames;
	struct pk_bytes body;

	zk_frame_init(&frames, UINT16_MAX);
	zk_frame_feed(&frames, pk_bytes(data, size));
	while (!h.is_done && zk_frame_next(&frames, &body, &err) == 1 &&
	       store_handshake_step(&h, body, &requests, &err) == 0)
		PK_ASSERT(h.greeting.len > 0);
	PK_ASSERT(!h.is_done || err.code == 0);
	zk_frame_release(&frames);
	pk_buf_release(&h.greeting);
	pk_buf_release(&requests);
	pk_strs_release(&logins);
	return 0;
}
