#include "packages/released_io.h"

#include "base/encode.h"
#include "net/crypto.h"

static const struct {
	const char *revision, *digest;
} rows[] = {
#define RELEASED(revision, digest) { revision, digest },
#define REPLACED                   RELEASED
#include "packages/released.tbl"
};

struct package_digest released_digest(const json_t *package)
{
	char *text = json_dumps(package, JSON_COMPACT | JSON_SORT_KEYS);
	uint8_t sum[NET_DIGEST_BYTES_MAX];
	struct package_digest digest = { "" };
	int len = text != NULL ? net_digest("SHA256", pk_bytes_str(text), sum, NULL) : 0;

	if (len > 0)
		pk_hex_text(pk_bytes(sum, (size_t)len), digest.text);
	free(text);
	return digest;
}

static const char *revision_of(const json_t *package)
{
	struct package_digest digest = released_digest(package);

	for (size_t i = 0; i < PK_COUNT(rows); i++)
		if (strcmp(rows[i].digest, digest.text) == 0)
			return rows[i].revision;
	return NULL;
}

bool released_as_one_revision(const json_t *earlier, const json_t *present)
{
	const char *a = revision_of(earlier), *b = revision_of(present);

	return a != NULL && b != NULL && strcmp(a, b) == 0;
}
