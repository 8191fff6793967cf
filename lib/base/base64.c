#include "base/base64.h"

#include <openssl/evp.h>

#define BASE64_BYTES_MAX (256u * 1024 * 1024)

void pk_base64_encode(struct pk_bytes in, struct pk_buf *out)
{
	size_t len = (in.len + 2) / 3 * 4;
	int n;

	PK_ASSERT(in.len <= BASE64_BYTES_MAX);
	pk_buf_reserve(out, len + 1); /* OpenSSL adds a NUL */
	n = EVP_EncodeBlock(out->data + out->len, in.data, (int)in.len);
	PK_ASSERT(n >= 0 && (size_t)n == len);
	out->len += len;
}

static bool is_base64(uint8_t c)
{
	return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
	       c == '+' || c == '/';
}

int pk_base64_decode(struct pk_bytes in, struct pk_buf *out, struct pk_err *err)
{
	size_t padding = 0, len;
	int n;

	if (in.len > BASE64_BYTES_MAX)
		return pk_err_set(err, PK_ELIMIT, "base64: %zu bytes, at most %u", in.len,
				  BASE64_BYTES_MAX);
	if (in.len % 4 != 0)
		return pk_err_set(err, PK_EINVAL, "base64: %zu bytes, not a multiple of 4", in.len);
	while (padding < 2 && padding < in.len && in.data[in.len - 1 - padding] == '=')
		padding++;
	for (size_t i = 0; i < in.len - padding; i++) {
		if (!is_base64(in.data[i]))
			return pk_err_set(err, PK_EINVAL, "base64: byte %zu is not of its alphabet",
					  i);
	}
	len = in.len / 4 * 3;
	pk_buf_reserve(out, len + 1);
	n = EVP_DecodeBlock(out->data + out->len, in.data, (int)in.len);
	PK_ASSERT(n >= 0 && (size_t)n == len); /* every byte was checked above */
	out->len += len - padding;
	return 0;
}

int pk_base64_decode_any(struct pk_bytes in, struct pk_buf *out, struct pk_err *err)
{
	struct pk_buf plain = PK_BUF_INIT;

	if (pk_base64_decode(in, out, NULL) == 0)
		return 0;
	for (size_t i = 0; i < in.len; i++) {
		uint8_t c = in.data[i];

		if (c != ' ' && c != '\t' && c != '\r' && c != '\n')
			pk_buf_add_u8(&plain, c == '-' ? '+' : c == '_' ? '/' : c);
	}
	while (plain.len % 4 >= 2)
		pk_buf_add_u8(&plain, '=');
	int rc = pk_base64_decode(pk_buf_bytes(&plain), out, err);
	pk_buf_release(&plain);
	return rc;
}

void pk_base64_encode_url(struct pk_bytes in, struct pk_buf *out)
{
	size_t start = out->len;

	pk_base64_encode(in, out);
	while (out->len > start && out->data[out->len - 1] == '=')
		out->len--;
	for (uint8_t *c = out->data + start; c < out->data + out->len; c++)
		*c = *c == '+' ? '-' : *c == '/' ? '_' : *c;
}
