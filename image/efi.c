#include "image/efi.h"

#define PE_POINTER_OFFSET    0x3c
#define PE_DIRECTORY_OFFSET  168 /* from the PE header to the entry of the certificate table */
#define SIGNATURE_HEAD_BYTES 8   /* le32 length, le16 revision, le16 type */
#define GUID_BYTES           16
#define LIST_HEAD_BYTES      28 /* GUID of the type; le32 bytes of list, of header, of an entry */

static const uint8_t x509_guid[GUID_BYTES] = { 0xa1, 0x59, 0xc0, 0xa5, 0xe4, 0x94, 0xa7, 0x4a,
					       0x87, 0xb5, 0xab, 0x15, 0x5c, 0x2b, 0xf0, 0x72 };

static struct pk_rd reader_at(struct pk_bytes in, size_t offset)
{
	struct pk_rd r = { .in = in };

	pk_rd_bytes(&r, offset);
	return r;
}

struct pk_bytes efi_signature(struct pk_bytes program)
{
	struct pk_rd pointer = reader_at(program, PE_POINTER_OFFSET);
	struct pk_rd entry = reader_at(program, (size_t)pk_rd_le32(&pointer) + PE_DIRECTORY_OFFSET);
	struct pk_rd rest = reader_at(program, pk_rd_le32(&entry));
	struct pk_rd table = { .in = pk_rd_bytes(&rest, pk_rd_le32(&entry)) };
	size_t bytes = pk_rd_le32(&table);

	if (bytes < SIGNATURE_HEAD_BYTES)
		return PK_BYTES_NONE;
	pk_rd_le32(&table);
	return pk_rd_bytes(&table, bytes - SIGNATURE_HEAD_BYTES);
}

void efi_certificates(struct pk_bytes db, struct pk_buf *out)
{
	for (struct pk_rd lists = { .in = db };;) {
		struct pk_bytes type = pk_rd_bytes(&lists, GUID_BYTES);
		size_t list_bytes = pk_rd_le32(&lists);
		size_t header_bytes = pk_rd_le32(&lists);
		size_t entry_bytes = pk_rd_le32(&lists);

		if (list_bytes < LIST_HEAD_BYTES || entry_bytes < GUID_BYTES)
			return;
		struct pk_rd entries = reader_at(pk_rd_bytes(&lists, list_bytes - LIST_HEAD_BYTES),
						 header_bytes);
		if (!pk_bytes_eq(type, pk_bytes(x509_guid, GUID_BYTES)))
			continue;
		while (!entries.bad && entries.in.len >= entry_bytes) {
			pk_rd_bytes(&entries, GUID_BYTES); /* its owner */
			pk_buf_add_bytes(out, pk_rd_bytes(&entries, entry_bytes - GUID_BYTES));
		}
	}
}
