#include "migrate/datafile_io.h"

#include <errno.h>
#include <snappy-c.h>
#include <unistd.h>
#include <zlib.h>

#include "zkproto/snapshot_file.h"
#include "zkproto/transaction.h"

#define HEADER_BYTES           16
#define RECORD_HEAD_BYTES      12
#define RECORD_BYTES_MAX       (40u << 20)
#define CHUNK_BYTES            (256u << 10)
#define SNAPPY_MAGIC           "\x82SNAPPY"
#define SNAPPY_BLOCK_BYTES_MAX (16u << 20)

/* ---- a file's bytes, decompressed ---- */

struct input {
	const char *path;
	gzFile file; /* zlib passes other files through */
	bool snappy, ended;
	const char *fault; /* why it ended early */
	struct pk_buf buffer, block;
	size_t used;    /* of the buffer */
	int64_t offset; /* of the first unused byte */
	uint32_t adler; /* of the used bytes */
};

static bool read_raw(struct input *in, struct pk_buf *to, size_t count)
{
	int got = gzread(in->file, pk_buf_reserve(to, count + 1), (unsigned)count);

	if (got < 0)
		in->fault = "the file cannot be read, or its compression is damaged";
	to->len += got > 0 ? (size_t)got : 0;
	in->ended = got != (int)count;
	return !in->ended;
}

static void read_snappy_block(struct input *in)
{
	size_t plain_bytes = 0;

	pk_buf_clear(&in->block);
	if (!read_raw(in, &in->block, 4))
		return;
	size_t bytes = pk_get_be32(in->block.data);
	pk_buf_clear(&in->block);
	if (bytes <= SNAPPY_BLOCK_BYTES_MAX && read_raw(in, &in->block, bytes) &&
	    snappy_uncompressed_length((char *)in->block.data, bytes, &plain_bytes) == SNAPPY_OK &&
	    plain_bytes <= SNAPPY_BLOCK_BYTES_MAX &&
	    snappy_uncompress((char *)in->block.data, bytes,
			      (char *)pk_buf_reserve(&in->buffer, plain_bytes),
			      &plain_bytes) == SNAPPY_OK) {
		in->buffer.len += plain_bytes;
	} else {
		in->ended = true;
		in->fault = "a snappy block is damaged";
	}
}

/* The unused bytes: at least `count`, unless the file ends. Borrowed until the next call. */
static struct pk_bytes peek(struct input *in, size_t count)
{
	while (in->buffer.len - in->used < count && !in->ended) {
		if (in->used > 0)
			pk_buf_drop(&in->buffer, in->used);
		in->used = 0;
		if (in->snappy)
			read_snappy_block(in);
		else
			read_raw(in, &in->buffer, CHUNK_BYTES);
	}
	return pk_bytes(in->buffer.data + in->used, in->buffer.len - in->used);
}

static void consume(struct input *in, size_t count)
{
	in->adler = (uint32_t)adler32_z(in->adler, in->buffer.data + in->used, count);
	in->used += count;
	in->offset += (int64_t)count;
}

static int damaged(const struct input *in, const char *why, struct pk_err *err)
{
	return mig_fail(err, PK_ECORRUPT,
			"Take the files of another server of the ensemble. If only the newest "
			"snapshot is damaged, move it away.",
			"%s is damaged at byte offset %" PRId64 ": %s", in->path, in->offset,
			in->fault != NULL ? in->fault : why);
}

static int input_open(struct input *in, const char *path, struct pk_err *err)
{
	*in = (struct input){ .path = path, .file = gzopen(path, "rbe"), .adler = 1 };
	if (in->file == NULL)
		return pk_err_sys(err, errno, "open %s", path);
	in->snappy = read_raw(in, &in->buffer, HEADER_BYTES) &&
		     memcmp(in->buffer.data, SNAPPY_MAGIC, sizeof(SNAPPY_MAGIC)) == 0;
	if (in->snappy)
		pk_buf_clear(&in->buffer);
	return 0;
}

static void input_close(struct input *in)
{
	gzclose(in->file);
	pk_buf_release(&in->buffer);
	pk_buf_release(&in->block);
}

static bool take_header(struct input *in, const char *magic)
{
	struct pk_bytes header = peek(in, HEADER_BYTES);

	if (header.len < HEADER_BYTES || memcmp(header.data, magic, 4) != 0 ||
	    pk_get_be32(header.data + 4) != 2)
		return false;
	consume(in, HEADER_BYTES);
	return true;
}

static int deliver(struct mig_sink sink, struct pk_bytes bytes, struct mig_file_totals *totals,
		   struct pk_err *err)
{
	totals->bytes += (int64_t)bytes.len;
	return sink.take != NULL ? sink.take(sink.owner, bytes, err) : 0;
}

/* ---- snapshots ---- */

static int read_body(struct input *in, struct mig_sink sink, struct mig_file_totals *totals,
		     struct pk_err *err)
{
	struct zk_snapshot_reader reader = { 0 };
	struct zk_snapshot_item item;
	size_t wanted = 1;

	while (reader.next != ZK_SNAPSHOT_END) {
		struct pk_bytes all = peek(in, wanted), left = all;
		int rc = zk_snapshot_next(&reader, &left, &item, err);

		if (rc < 0 || (rc == 0 && in->ended))
			return damaged(
				in, rc < 0 ? err->text : "the file ends before the tree does", err);
		wanted = rc == 0 ? all.len * 2 : 1;
		if (rc == 0)
			continue;
		totals->nodes += item.kind == ZK_SNAPSHOT_NODE;
		rc = deliver(sink, pk_bytes(all.data, all.len - left.len), totals, err);
		if (rc != 0)
			return rc;
		consume(in, all.len - left.len);
	}
	return 0;
}

static bool take_sealed(struct input *in, size_t bytes)
{
	if (!zk_snapshot_is_sealed(in->adler, peek(in, bytes + ZK_SNAPSHOT_SEAL_BYTES), bytes))
		return false;
	consume(in, bytes + ZK_SNAPSHOT_SEAL_BYTES);
	return true;
}

/* Like ZooKeeper, it accepts a file that ends inside an optional section. */
static int read_seals(struct input *in, struct mig_file_totals *totals, struct pk_err *err)
{
	const size_t digest_bytes = ZK_SNAPSHOT_DIGEST_BYTES + ZK_SNAPSHOT_SEAL_BYTES;

	if (!take_sealed(in, 0) || (peek(in, digest_bytes).len >= digest_bytes &&
				    !take_sealed(in, ZK_SNAPSHOT_DIGEST_BYTES)))
		return damaged(in, "the checksum there does not match the bytes before it", err);
	totals->is_of_3_9 = take_sealed(in, ZK_SNAPSHOT_ZXID_BYTES);
	return 0;
}

int mig_snapshot_read(const char *path, struct mig_sink sink, struct mig_file_totals *totals,
		      struct pk_err *err)
{
	struct input in;

	int rc = input_open(&in, path, err);
	if (rc != 0)
		return rc;
	rc = take_header(&in, "ZKSN") ? read_body(&in, sink, totals, err)
				      : damaged(&in, "it does not begin as a snapshot does", err);
	if (rc == 0)
		rc = read_seals(&in, totals, err);
	input_close(&in);
	return rc;
}

static void write_out(struct mig_snapshot_file *f)
{
	fwrite(f->unwritten.data, 1, f->unwritten.len, f->stream);
	pk_buf_clear(&f->unwritten);
}

int mig_snapshot_begin(struct mig_snapshot_file *f, const char *folder, struct pk_err *err)
{
	*f = (struct mig_snapshot_file){ .draft = pk_asprintf("%s/.unfinished", folder) };
	f->stream = fopen(f->draft, "we");
	if (f->stream == NULL)
		return pk_err_sys(err, errno, "write to %s", folder);
	zk_snapshot_file_begin(&f->adler, &f->unwritten);
	return 0;
}

void mig_snapshot_add(struct mig_snapshot_file *f, struct pk_bytes body)
{
	zk_snapshot_file_add(&f->adler, body, &f->unwritten);
	write_out(f);
}

int mig_snapshot_finish(struct mig_snapshot_file *f, const char *path,
			struct mig_file_totals *totals, struct pk_err *err)
{
	zk_snapshot_file_seal(&f->adler, &f->unwritten);
	write_out(f);
	if (fflush(f->stream) != 0 || ferror(f->stream) || fsync(fileno(f->stream)) != 0)
		return pk_err_sys(err, errno, "write %s", path);
	int rc = mig_snapshot_read(f->draft, (struct mig_sink){ 0 }, totals, err);
	if (rc == 0 && rename(f->draft, path) != 0)
		rc = pk_err_sys(err, errno, "write %s", path);
	return rc;
}

void mig_snapshot_close(struct mig_snapshot_file *f)
{
	if (f->stream != NULL) {
		fclose(f->stream);
		pk_ignore(unlink(f->draft), "a finished one has another name by now");
	}
	pk_buf_release(&f->unwritten);
	free(f->draft);
}

/* ---- logs ---- */

static bool only_zeros_follow(struct input *in)
{
	for (struct pk_bytes rest; (rest = peek(in, 1)).len > 0; in->used += rest.len)
		if (rest.data[0] != 0 || memcmp(rest.data, rest.data + 1, rest.len - 1) != 0)
			return false;
	return in->fault == NULL;
}

/* Is a front part of `bytes` a whole record's body with that checksum? Then only its length lies. */
static bool holds_whole_record(struct pk_bytes bytes, int64_t checksum)
{
	uLong adler = 1;

	for (size_t i = 0; i < bytes.len; i++) {
		if (bytes.data[i] == 'B' && (int64_t)adler == checksum)
			return true;
		adler = adler32(adler, bytes.data + i, 1);
	}
	return false;
}

/* Behind the last whole record: zeros, after the start of a record whose writing a crash cut short. */
static int read_tail(struct input *in, int64_t checksum, size_t length,
		     struct mig_file_totals *totals, struct pk_err *err)
{
	struct pk_bytes torn = peek(in, RECORD_HEAD_BYTES + length);

	if (torn.len > RECORD_HEAD_BYTES + length)
		torn.len = RECORD_HEAD_BYTES + length;
	if (torn.len > RECORD_HEAD_BYTES &&
	    holds_whole_record(
		    pk_bytes(torn.data + RECORD_HEAD_BYTES, torn.len - RECORD_HEAD_BYTES),
		    checksum))
		return damaged(in, "a record's length is wrong", err);
	in->used += torn.len;
	if (!only_zeros_follow(in))
		return damaged(in, "a record has no end, and more data follows it", err);
	totals->torn_at = checksum != 0 ? in->offset : 0;
	return 0;
}

static bool follows(int64_t zxid, int64_t last)
{
	return zxid - 1 == last || (zxid >> 32 > last >> 32 && (uint32_t)zxid <= 1);
}

/* 1: a record was read. 0: the log has ended. */
static int read_record(struct input *in, struct mig_sink sink, struct mig_file_totals *totals,
		       struct pk_err *err)
{
	struct zk_rd r = zk_rd(peek(in, RECORD_HEAD_BYTES));
	int64_t checksum = zk_rd_long(&r);
	size_t length = (uint32_t)zk_rd_int(&r), whole = RECORD_HEAD_BYTES + length + 1;
	struct zk_txn txn;

	if (length > RECORD_BYTES_MAX || (uint64_t)checksum > UINT32_MAX)
		return damaged(in, "no record begins there", err);
	struct pk_bytes record = peek(in, whole);
	if (length == 0 || record.len < whole || record.data[whole - 1] != 'B')
		return read_tail(in, checksum, length, totals, err);
	struct pk_bytes body = pk_bytes(record.data + RECORD_HEAD_BYTES, length);
	if ((int64_t)adler32_z(1, body.data, body.len) != checksum)
		return damaged(in, "the record's checksum does not match", err);
	if (zk_txn_decode(body, &txn, err) != 0)
		return damaged(in, err->text, err);
	totals->logged_zxid = txn.zxid;
	if (txn.zxid > totals->zxid) {
		if (!follows(txn.zxid, totals->zxid))
			return mig_fail(err, PK_ECORRUPT,
					"A log file is missing. If ZooKeeper has a dataLogDir, "
					"name it with --log-dir.",
					"%s has a gap at byte offset %" PRId64 ": zxid 0x%" PRIx64
					" follows 0x%" PRIx64,
					in->path, in->offset, (uint64_t)txn.zxid,
					(uint64_t)totals->zxid);
		totals->zxid = txn.zxid;
		totals->transactions++;
		if (deliver(sink, pk_bytes(body.data - 4, length + 4), totals, err) != 0)
			return err->code;
	}
	consume(in, whole);
	return 1;
}

int mig_log_read(const char *path, struct mig_sink sink, struct mig_file_totals *totals,
		 struct pk_err *err)
{
	struct input in;

	int rc = input_open(&in, path, err);
	if (rc != 0)
		return rc;
	if (take_header(&in, "ZKLG")) {
		while ((rc = read_record(&in, sink, totals, err)) == 1)
			continue;
	} else if (in.fault != NULL ||
		   (peek(&in, HEADER_BYTES).len >= HEADER_BYTES && !only_zeros_follow(&in))) {
		rc = damaged(&in, "it does not begin as a transaction log does", err);
	}
	input_close(&in);
	return rc;
}
