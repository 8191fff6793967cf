#include "packages/store_login.h"

#include "trust/kind.h"
#include "zkproto/record.h"
#include "zkproto/zk.h"

static bool is_same(const struct zk_acl *a, const struct zk_acl *b)
{
	return pk_bytes_eq(a->scheme, b->scheme) && pk_bytes_eq(a->id, b->id);
}

enum store_login_verdict store_login_judge(const struct store_login_facts *f, struct pk_buf *memory,
					   struct zk_acls *wanted)
{
	char subject[TRUST_SUBJECT_BYTES];
	const struct zk_acl service = { ZK_PERM_ALL, pk_bytes_str("digest"),
					pk_bytes_str(f->digest) };
	const struct zk_acl gateway = {
		ZK_PERM_ALL, pk_bytes_str(f->is_secure ? "x509" : "world"),
		pk_bytes_str(f->is_secure ? trust_kind_subject(TRUST_KIND_GATEWAY, subject)
					  : "anyone")
	};
	struct zk_acls rest = f->present != NULL ? *f->present : (struct zk_acls){ 0 };
	bool is_own = false, has_others = false;
	uint32_t count = 2;

	zk_acl_encode(memory, &service);
	zk_acl_encode(memory, &gateway);
	for (struct zk_acl entry; zk_acls_next(&rest, &entry);) {
		is_own |= is_same(&entry, &service);
		if (is_same(&entry, &service) || is_same(&entry, &gateway))
			continue;
		has_others = true;
		if (f->mode == STORE_LOGIN_ADOPT) {
			zk_acl_encode(memory, &entry);
			count++;
		}
	}
	*wanted = (struct zk_acls){ .count = count, .raw = pk_buf_bytes(memory) };
	if (is_own)
		return has_others && f->mode == STORE_LOGIN_CLOSE ? STORE_LOGIN_WRITE
								  : STORE_LOGIN_READY;
	return f->present == NULL || f->mode == STORE_LOGIN_ADOPT || !f->is_secure
		       ? STORE_LOGIN_WRITE
		       : STORE_LOGIN_FOREIGN;
}
