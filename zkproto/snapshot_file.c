#include "zkproto/snapshot_file.h"

#include <zlib.h>

#define MAGIC_BYTES    8 /* with the version; the database id that follows means nothing */
#define DIGEST_VERSION 2

static const uint8_t header[ZK_SNAPSHOT_HEADER_BYTES] =
	"ZKSN\0\0\0\2\xff\xff\xff\xff\xff\xff\xff\xff";

static void sum(uint32_t *adler, const uint8_t *data, size_t len)
{
	if (len > 0)
		*adler = (uint32_t)adler32_z(*adler, data, len);
}

/* ---- writing ---- */

void zk_snapshot_file_add(uint32_t *adler, struct pk_bytes body, struct pk_buf *out)
{
	sum(adler, body.data, body.len);
	pk_buf_add_bytes(out, body);
}

void zk_snapshot_file_begin(uint32_t *adler, struct pk_buf *out)
{
	*adler = 1;
	zk_snapshot_file_add(adler, pk_bytes(header, sizeof(header)), out);
}

static void make_seal(uint32_t adler, uint8_t seal[ZK_SNAPSHOT_SEAL_BYTES])
{
	pk_put_be64(seal, adler);
	pk_put_be32(seal + 8, 1);
	seal[12] = '/';
}

void zk_snapshot_file_seal(uint32_t *adler, struct pk_buf *out)
{
	uint8_t seal[ZK_SNAPSHOT_SEAL_BYTES];

	make_seal(*adler, seal);
	zk_snapshot_file_add(adler, pk_bytes(seal, sizeof(seal)), out);
}

void zk_snapshot_file_end(uint32_t *adler, int64_t zxid, int64_t digest, struct pk_buf *out)
{
	uint8_t section[ZK_SNAPSHOT_DIGEST_BYTES];

	pk_put_be64(section, (uint64_t)zxid);
	pk_put_be32(section + 8, DIGEST_VERSION);
	pk_put_be64(section + 12, (uint64_t)digest);
	zk_snapshot_file_seal(adler, out);
	zk_snapshot_file_add(adler, pk_bytes(section, sizeof(section)), out);
	zk_snapshot_file_seal(adler, out);
	zk_snapshot_file_add(adler, pk_bytes(section, ZK_SNAPSHOT_ZXID_BYTES), out);
	zk_snapshot_file_seal(adler, out);
}

/* ---- checking ---- */

bool zk_snapshot_is_sealed(uint32_t adler, struct pk_bytes rest, size_t bytes)
{
	uint8_t seal[ZK_SNAPSHOT_SEAL_BYTES];

	if (rest.len < bytes + sizeof(seal))
		return false;
	sum(&adler, rest.data, bytes);
	make_seal(adler, seal);
	return memcmp(rest.data + bytes, seal, sizeof(seal)) == 0;
}

static void note_zxid(struct zk_snapshot_check *c, int64_t zxid)
{
	if (zxid > c->zxid)
		c->zxid = zxid;
}

static void advance(struct zk_snapshot_check *c, struct pk_bytes file, size_t bytes)
{
	sum(&c->adler, file.data + c->checked_bytes, bytes);
	c->checked_bytes += bytes;
	if (bytes > c->item_bytes_max)
		c->item_bytes_max = bytes;
}

int zk_snapshot_check_more(struct zk_snapshot_check *c, struct pk_bytes file, struct pk_err *err)
{
	if (file.len < sizeof(header))
		return 0;
	if (c->checked_bytes == 0) {
		if (memcmp(file.data, header, MAGIC_BYTES) != 0)
			return pk_err_set(err, PK_ECORRUPT,
					  "it does not begin as an uncompressed snapshot does");
		c->adler = 1;
		advance(c, file, sizeof(header));
	}
	while (!c->body_ended) {
		struct pk_bytes rest = pk_bytes(file.data + c->checked_bytes,
						file.len - c->checked_bytes);
		struct zk_snapshot_item item;
		int rc = zk_snapshot_next(&c->reader, &rest, &item, err);

		if (rc <= 0)
			return rc;
		advance(c, file, file.len - rest.len - c->checked_bytes);
		if (item.kind == ZK_SNAPSHOT_NODE) {
			note_zxid(c, item.node.mzxid);
			note_zxid(c, item.node.pzxid);
		}
		c->body_ended = item.kind == ZK_SNAPSHOT_END;
	}
	return 0;
}

/* Takes a section of that length off *rest if its seal is right. A section that is not empty begins with a zxid. */
static bool take_sealed(struct zk_snapshot_check *c, struct pk_bytes *rest, size_t bytes)
{
	if (!zk_snapshot_is_sealed(c->adler, *rest, bytes))
		return false;
	if (bytes > 0)
		note_zxid(c, (int64_t)pk_get_be64(rest->data));
	bytes += ZK_SNAPSHOT_SEAL_BYTES;
	sum(&c->adler, rest->data, bytes);
	*rest = pk_bytes(rest->data + bytes, rest->len - bytes);
	return true;
}

int zk_snapshot_check_end(struct zk_snapshot_check *c, struct pk_bytes file, struct pk_err *err)
{
	int rc = zk_snapshot_check_more(c, file, err);

	if (rc != 0)
		return rc;
	if (!c->body_ended)
		return pk_err_set(err, PK_ECORRUPT, "it ends before its last node");
	struct pk_bytes rest = pk_bytes(file.data + c->checked_bytes, file.len - c->checked_bytes);
	bool sealed = take_sealed(c, &rest, 0);

	pk_ignore(take_sealed(c, &rest, ZK_SNAPSHOT_DIGEST_BYTES), "the digest is optional");
	pk_ignore(take_sealed(c, &rest, ZK_SNAPSHOT_ZXID_BYTES), "so is the last zxid");
	return sealed && rest.len == 0
		       ? 0
		       : pk_err_set(err, PK_ECORRUPT, "its checksum does not match");
}
