/* The pure parts of lib/trust, the keyring and issuing. */
#include "tests/lib/test.h"

#include "base/mem.h"
#include "trust/issue_io.h"
#include "trust/keyring_io.h"
#include "trust/zones.h"

#define TEXT  pk_bytes_str
#define NOW_S 1800000000

static void names_give_one_kind_and_one_node(void **state)
{
	(void)state;
	static const struct {
		const char *names, *kind, *node;
	} rows[] = {
		{ "master.paddock a1.id.paddock host.example", "master", "a1" },
		{ "node.paddock control.paddock", "control", "" },
		{ "admin.paddock", "admin", "" },
		{ "agent.paddock master.paddock", "none", "" },
		{ "agent.paddock a.id.paddock b.id.paddock", "none", "" },
		{ "agent.paddock .id.paddock", "none", "" },
		{ "*.paddock x.master.paddock master.paddock.example", "none", "" },
		{ "", "none", "" },
	};

	for (size_t i = 0; i < PK_COUNT(rows); i++) {
		struct trust_peer peer = trust_peer_of_names(rows[i].names);

		assert_string_equal(trust_kind_name(peer.kind), rows[i].kind);
		assert_string_equal(peer.node_id, rows[i].node);
	}
}

static void cluster_json_comes_back_and_a_later_format_is_refused(void **state)
{
	(void)state;
	const struct trust_cluster made = { .cluster_id = "c",
					    .node = "n\"1",
					    .mode = TRUST_MODE_PREFER,
					    .gateways = { "a:1", "b:2" },
					    .controls = { "c" },
					    .control_count = 1,
					    .gateway_count = 2 };
	struct pk_buf text = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	struct trust_cluster read;

	trust_cluster_write(&made, &text);
	assert_int_equal(trust_cluster_parse(pk_buf_bytes(&text), &read, &err), 0);
	assert_string_equal(read.node, made.node);
	assert_string_equal(read.gateways[1], "b:2");
	assert_int_equal(read.control_count, 1);
	assert_string_equal(read.controls[0], "c");
	assert_int_equal(read.mode, TRUST_MODE_PREFER);
	assert_int_equal(read.store_tls_port, TRUST_STORE_TLS_PORT);
	assert_int_equal(trust_cluster_parse(TEXT("{\"format\": 2}"), &read, &err), PK_EINVAL);
	assert_non_null(strstr(err.text, "format 2 is of a later version"));
	assert_int_equal(
		trust_cluster_parse(
			TEXT("{\"format\":1,\"cluster_id\":\"\",\"node\":\"\",\"mode\":\"off\"}"),
			&read, &err),
		PK_EINVAL);
	assert_int_equal(read.mode, TRUST_MODE_PREFER);
	pk_buf_release(&text);
}

static void revoked_ids_are_read_as_people_write_them(void **state)
{
	(void)state;
	struct pk_err err = PK_ERR_INIT;
	struct trust_revoked r;

	assert_int_equal(trust_revoked_parse(TEXT("# gone\r\nzz9\r\n\n  a1 "), &r, &err), 0);
	assert_true(trust_revoked_has(&r, "a1") && trust_revoked_has(&r, "zz9"));
	assert_false(trust_revoked_has(&r, "a") || trust_revoked_has(&r, ""));
	trust_revoked_release(&r);
	assert_int_equal(trust_revoked_parse(TEXT("a1\nb2, c3\n"), &r, &err), PK_EINVAL);
	assert_non_null(strstr(err.text, "line 2"));
}

static void each_kind_has_only_its_own_paths(void **state)
{
	(void)state;
	enum {
		ALL = TRUST_KINDS_ALL,
		MASTER = TRUST_KIND_MASTER,
		SCHEDULER = TRUST_KIND_SCHEDULER,
		GATEWAY = TRUST_KIND_GATEWAY
	};
	static const struct {
		const char *path;
		unsigned readers, writers;
	} rows[] = {
		{ "/mesos", ALL, MASTER },
		{ "/mesos-12/json.info_0000000001", ALL, MASTER },
		{ "/mesos/json.info_1/below", MASTER, MASTER },
		{ "/mesos/paddock/all/3f2/x", MASTER, MASTER },
		{ "/marathon", SCHEDULER, SCHEDULER },
		{ "/marathon/jobs/candidates/member_1", ALL, SCHEDULER },
		{ "/marathon/services/records/candidates", SCHEDULER, SCHEDULER },
		{ "/paddock/users/admin", GATEWAY, GATEWAY },
		{ "/paddock/trust", GATEWAY, 0 },
		{ "/paddock-net/subnets/10.208.0.0", TRUST_KIND_NET, TRUST_KIND_NET },
		{ "/zookeeper/quota/mesos", ALL, 0 },
		{ "/", ALL, 0 },
		{ "/mesos-kafka", ALL, ALL },
		{ "/marathon-0000000001", ALL, ALL },
		{ "/paddocks", ALL, ALL },
		{ "/app/mesos", ALL, ALL },
	};

	for (size_t i = 0; i < PK_COUNT(rows); i++) {
		struct pk_bytes path = TEXT(rows[i].path);

		assert_int_equal(zone_may_read(path, TRUST_KIND_NONE), rows[i].readers == ALL);
		assert_int_equal(zone_may_write(path, TRUST_KIND_NONE), rows[i].writers == ALL);
		for (unsigned kind = 1; kind <= ALL; kind <<= 1) {
			assert_int_equal(zone_may_read(path, kind),
					 (kind & (rows[i].readers | ZONE_SUPER)) != 0);
			assert_int_equal(zone_may_write(path, kind),
					 (kind & (rows[i].writers | ZONE_SUPER)) != 0);
		}
	}
	assert_int_equal(zone_check_root("/marathon-2", TRUST_KIND_SCHEDULER, NULL), 0);
	assert_int_equal(zone_check_root("/marathon-shop", TRUST_KIND_SCHEDULER, NULL), PK_EINVAL);
	assert_int_equal(zone_check_root("/mesos/a", TRUST_KIND_MASTER, NULL), PK_EINVAL);
}

static const char *const cluster_keys[] = { "the new key of the cluster",
					    " the old key of the cluster\n" };

static void a_sealed_value_opens_only_unaltered_and_in_its_place(void **state)
{
	(void)state;
	struct keyring *k = keyring_new(cluster_keys, 1, NULL);
	struct pk_buf sealed = PK_BUF_INIT, again = PK_BUF_INIT, plain = PK_BUF_INIT;

	keyring_seal(k, TEXT("/a"), TEXT("hunter2"), &sealed);
	keyring_seal(k, TEXT("/a"), TEXT("hunter2"), &again);
	assert_false(pk_bytes_eq(pk_buf_bytes(&sealed), pk_buf_bytes(&again)));
	assert_null(memmem(sealed.data, sealed.len, "hunter2", 7));
	assert_int_equal(keyring_open(k, TEXT("/b"), pk_buf_bytes(&sealed), &plain, NULL),
			 PK_EAUTH);
	for (size_t i = 0; i < sealed.len; i++) {
		assert_true(keyring_open(k, TEXT("/a"), pk_bytes(sealed.data, i), &plain, NULL) <
			    0);
		sealed.data[i] ^= 1;
		assert_true(keyring_open(k, TEXT("/a"), pk_buf_bytes(&sealed), &plain, NULL) < 0);
		sealed.data[i] ^= 1;
	}
	assert_int_equal(keyring_open(k, TEXT("/a"), pk_buf_bytes(&sealed), &plain, NULL), 0);
	assert_string_equal(pk_buf_str(&plain), "hunter2");
	pk_buf_release(&sealed);
	pk_buf_release(&again);
	pk_buf_release(&plain);
	keyring_free(k);
}

static void a_ring_opens_what_its_old_key_sealed(void **state)
{
	(void)state;
	struct keyring *old = keyring_new((const char *[]){ "the old key of the cluster" }, 1,
					  NULL);
	struct keyring *made = keyring_new(cluster_keys, 2, NULL),
		       *new = keyring_new(cluster_keys, 1, NULL);
	struct pk_buf text = PK_BUF_INIT, sealed = PK_BUF_INIT, plain = PK_BUF_INIT;
	uint8_t a[KEYRING_KEY_BYTES], b[KEYRING_KEY_BYTES];

	keyring_write(made, &text);
	struct keyring *both = keyring_parse(pk_buf_bytes(&text), NULL);
	keyring_seal(old, PK_BYTES_NONE, PK_BYTES_NONE, &sealed);
	assert_true(keyring_is_current(old, pk_buf_bytes(&sealed)));
	assert_false(keyring_is_current(both, pk_buf_bytes(&sealed)));
	assert_int_equal(keyring_open(both, PK_BYTES_NONE, pk_buf_bytes(&sealed), &plain, NULL), 0);
	assert_int_equal(keyring_open(new, PK_BYTES_NONE, pk_buf_bytes(&sealed), &plain, NULL),
			 PK_ENOENT);
	assert_true(keyring_derive(old, NULL, "x", a) &&
		    keyring_derive(both, keyring_id(old, 0), "x", b));
	assert_memory_equal(a, b, sizeof(a));
	assert_true(keyring_derive(old, NULL, "y", b));
	assert_memory_not_equal(a, b, sizeof(a));
	assert_null(keyring_new((const char *[]){ "short" }, 1, NULL));
	pk_buf_release(&text);
	pk_buf_release(&sealed);
	pk_buf_release(&plain);
	keyring_free(old);
	keyring_free(made);
	keyring_free(new);
	keyring_free(both);
}

static void a_signing_request_gets_the_kind_and_life_that_the_signer_chose(void **state)
{
	(void)state;
	const struct trust_cert_request request = {
		.kind = TRUST_KIND_CONTROL, .node_id = "n1", .life_s = 60, .now_s = NOW_S
	};
	struct pk_buf ca = PK_BUF_INIT, other = PK_BUF_INIT, key = PK_BUF_INIT, asked = PK_BUF_INIT,
		      cert = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	struct trust_cert_info info;

	assert_int_equal(trust_authority_make(&ca, &err) | trust_authority_make(&other, &err), 0);
	assert_int_equal(trust_signing_request_make(&key, &asked, &err), 0);
	assert_int_equal(trust_sign(pk_buf_bytes(&ca), &request, pk_buf_bytes(&asked), &cert, &err),
			 0);
	assert_int_equal(trust_cert_read(pk_buf_bytes(&cert), &info, &err), 0);
	assert_int_equal(info.holder.kind, TRUST_KIND_CONTROL);
	assert_string_equal(info.holder.node_id, "n1");
	assert_int_equal(info.not_before_s, NOW_S - TRUST_MARGIN_S);
	assert_int_equal(info.not_after_s, NOW_S + 60);
	assert_true(trust_cert_is_signed_by(pk_buf_bytes(&cert), pk_buf_bytes(&ca)));
	assert_false(trust_cert_is_signed_by(pk_buf_bytes(&cert), pk_buf_bytes(&other)));
	assert_int_equal(trust_sign(pk_buf_bytes(&ca), &request, pk_buf_bytes(&key), &cert, &err),
			 PK_EINVAL);
	pk_buf_add_bytes(&cert, pk_buf_bytes(&key));
	assert_int_equal(trust_issue(pk_buf_bytes(&cert), &request, &other, &err), PK_EINVAL);
	pk_buf_release(&ca);
	pk_buf_release(&other);
	pk_buf_release(&key);
	pk_buf_release(&asked);
	pk_buf_release(&cert);
}

static void a_host_name_cannot_bring_another_kind(void **state)
{
	(void)state;
	static const char *const hosts[] = { "master.paddock",       "MASTER.Paddock",
					     "a,DNS:master.paddock", "*.example",
					     "x.id.paddock.",        "" };
	struct pk_buf ca = PK_BUF_INIT, identity = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;

	assert_int_equal(trust_authority_make(&ca, &err), 0);
	for (size_t i = 0; i < PK_COUNT(hosts); i++) {
		const struct trust_cert_request request = { .kind = TRUST_KIND_AGENT,
							    .hosts = &hosts[i],
							    .host_count = 1 };

		assert_int_equal(trust_issue(pk_buf_bytes(&ca), &request, &identity, &err),
				 PK_EINVAL);
	}
	assert_int_equal(identity.len, 0);
	pk_buf_release(&ca);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(names_give_one_kind_and_one_node),
		cmocka_unit_test(cluster_json_comes_back_and_a_later_format_is_refused),
		cmocka_unit_test(revoked_ids_are_read_as_people_write_them),
		cmocka_unit_test(each_kind_has_only_its_own_paths),
		cmocka_unit_test(a_sealed_value_opens_only_unaltered_and_in_its_place),
		cmocka_unit_test(a_ring_opens_what_its_old_key_sealed),
		cmocka_unit_test(a_signing_request_gets_the_kind_and_life_that_the_signer_chose),
		cmocka_unit_test(a_host_name_cannot_bring_another_kind),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
