#include "executor/store_handshake.h"

#include "base/mem.h"
#include "trust/service_login.h"
#include "zkproto/frame.h"
#include "zkproto/record.h"
#include "zkproto/zk.h"

#define ACL_XID 1

static void add_requests(const struct pk_strs *logins, const char *znode, struct pk_buf *out)
{
	size_t at;

	for (size_t i = 0; i < logins->count; i++) {
		at = zk_frame_begin(out);
		zk_req_header_encode(out, &(struct zk_req_header){ ZK_XID_AUTH, ZK_OP_AUTH });
		zk_auth_req_encode(out, &(struct zk_auth_req){ 0, pk_bytes_str("digest"),
							       pk_bytes_str(logins->items[i]) });
		zk_frame_end(out, at);
	}
	at = zk_frame_begin(out);
	zk_req_header_encode(out, &(struct zk_req_header){ ACL_XID, ZK_OP_GET_ACL });
	zk_wr_ustring(out, pk_bytes_str(znode));
	zk_frame_end(out, at);
}

static int take_greeting(struct store_handshake *h, struct pk_bytes body, const char *znode,
			 struct pk_buf *requests, struct pk_err *err)
{
	struct zk_rd in = zk_rd(body);
	struct zk_connect_resp greeting;

	if (zk_connect_resp_decode(&in, &greeting) != 0)
		return pk_err_set(err, PK_EPROTO, "its greeting is malformed");
	pk_buf_add_bytes(&h->greeting, body);
	h->is_done = greeting.timeout_ms <= 0; /* The session has expired. */
	if (!h->is_done)
		add_requests(h->logins, znode, requests);
	return 0;
}

static bool names_login(struct zk_acls acl, const char *login)
{
	struct pk_buf id = PK_BUF_INIT;
	bool found = false;

	if (service_login_id(login, &id, &PK_ERR_INIT) == 0)
		for (struct zk_acl entry; zk_acls_next(&acl, &entry);)
			found |= pk_bytes_eq(entry.id, pk_buf_bytes(&id));
	pk_buf_release(&id);
	return found;
}

static int take_reply(struct store_handshake *h, struct pk_bytes body, const char *znode,
		      struct pk_err *err)
{
	struct zk_rd in = zk_rd(body);
	struct zk_reply_header header;
	struct zk_get_acl_resp reply;

	if (zk_reply_header_decode(&in, &header) != 0)
		return pk_err_set(err, PK_EPROTO, "its reply is malformed");
	if (header.xid == ZK_XID_AUTH && header.err == ZK_OK)
		return 0;
	h->is_done = header.xid == ACL_XID && header.err == ZK_OK &&
		     zk_get_acl_resp_decode(&in, &reply) == 0 &&
		     names_login(reply.acl, h->logins->items[0]);
	if (h->is_done)
		return 0;
	return pk_err_set(
		err, PK_EAUTH,
		"the znode %.300s is not this service's (%s); the gateway's log says why", znode,
		header.err != ZK_OK ? zk_error_name(header.err) : "its ACL lacks the login");
}

int store_handshake_step(struct store_handshake *h, struct pk_bytes body, struct pk_buf *requests,
			 struct pk_err *err)
{
	const char *login = h->logins->items[0];
	char *znode = pk_asprintf("/%.*s", (int)strcspn(login, ":"), login);
	int rc = h->greeting.len == 0 ? take_greeting(h, body, znode, requests, err)
				      : take_reply(h, body, znode, err);

	free(znode);
	return rc;
}
