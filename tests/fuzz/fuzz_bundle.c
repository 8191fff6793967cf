/* The input as the manifest of a small bundle, as a whole file, as its kernel and as a db. */
#include "image/bundle.h"
#include "image/efi.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void decode(struct pk_bytes file)
{
	struct bundle b;

	if (bundle_decode(&b, file, NULL) != 0)
		return;
	PK_ASSERT(b.signature.len < BUNDLE_PAGE_BYTES);
	PK_ASSERT(strpbrk(b.manifest.version, "/\n ") == NULL);
	PK_ASSERT(strpbrk(b.manifest.extension.name, "./\n ") == NULL);
	for (int part = 0; part < PART_COUNT; part++) {
		struct pk_bytes content = bundle_content(&b, part);

		PK_ASSERT(content.data + content.len <= file.data + file.len);
	}
}

static void decode_efi(struct pk_bytes in)
{
	struct pk_bytes signature = efi_signature(in);
	struct pk_buf certificates = PK_BUF_INIT;

	PK_ASSERT(signature.len == 0 || signature.data + signature.len <= in.data + in.len);
	efi_certificates(in, &certificates);
	PK_ASSERT(certificates.len <= in.len);
	pk_buf_release(&certificates);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t file[BUNDLE_HEADER_BYTES + BUNDLE_PAGE_BYTES] = { 0 };

	memset(file, ' ', BUNDLE_PAGE_BYTES);
	memcpy(file, data, size < sizeof(file) ? size : sizeof(file));
	decode(pk_bytes(file, sizeof(file)));
	decode(pk_bytes(data, size));
	decode_efi(pk_bytes(data, size));
	return 0;
}
