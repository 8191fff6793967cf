#include "secrets/generated_io.h"

#include "base/base64.h"
#include "base/encode.h"
#include "secrets/secrets_impl.h"

bool secrets_has(const struct secrets *s, const char *name)
{
	return table_get(s->table, name) != NULL;
}

json_t *secrets_generated_for(struct secrets *s, const char *service)
{
	json_t *names = json_array();

	for (const struct document *d = table_first(s->table); d != NULL; d = table_next(d))
		if (value_is(d->value, "service", service))
			json_array_append_new(names, json_string(d->key));
	return names;
}

json_t *secrets_services_with(struct secrets *s, const char *suffix)
{
	json_t *ids = json_array();

	for (const struct document *d = table_first(s->table); d != NULL; d = table_next(d)) {
		const char *id = strstr(d->key, suffix) != NULL ? value_str(d->value, "service")
								: "";

		if (*id == '/' && strncmp(d->key, id + 1, strlen(id + 1)) == 0 &&
		    strcmp(d->key + strlen(id + 1), suffix) == 0)
			json_array_append_new(ids, json_string(id));
	}
	return ids;
}

bool secrets_read_generated(const struct secrets *s, const char *name, const char *service,
			    struct pk_buf *value)
{
	const struct document *d = table_get(s->table, name);

	return d != NULL && value_is(d->value, "service", service) &&
	       pk_base64_decode(pk_bytes_str(value_str(d->value, "data")), value, NULL) == 0;
}

static int admit(const struct request *q, enum right right, const char *name, struct pk_err *err)
{
	bool creates = right == RIGHT_SECRET_CREATE, allowed = secret_may(q->caller, right, name);
	char *detail = pk_asprintf("secret=%.600s", name);

	audit_write(q->principal, q->peer, creates ? "secret.create" : "secret.delete",
		    allowed ? 202 : 403, detail);
	free(detail);
	return allowed ? 0
		       : pk_err_set(err, PK_EAUTH, "%s may not %s the secret %s", q->principal,
				    creates ? "create" : "remove", name);
}

int secrets_add_generated(struct secrets *s, const struct request *q, const char *name,
			  struct pk_bytes value, const char *service, documents_done_f *done,
			  void *owner, struct pk_err *err)
{
	struct pk_buf data = PK_BUF_INIT;
	char now[PK_TIME_TEXT_BYTES];

	if (admit(q, RIGHT_SECRET_CREATE, name, err) != 0)
		return PK_EAUTH;
	pk_base64_encode(value, &data);
	pk_time_text(net_wall_ms(), now);
	json_auto_t *secret = json_pack("{si ss sb ss ss so* ss}", "format", SECRET_FORMAT, "data",
					pk_buf_str(&data), "binary", false, "created", now,
					"updated", now, "author", value_string(q->principal),
					"service", service);
	table_put_shared(s->table, name, secret, REVISION_NONE, done, owner);
	pk_buf_release(&data);
	return 0;
}

int secrets_remove_generated(struct secrets *s, const struct request *q, const char *name,
			     documents_done_f *done, void *owner, struct pk_err *err)
{
	if (admit(q, RIGHT_SECRET_DELETE, name, err) != 0)
		return PK_EAUTH;
	table_delete(s->table, name, REVISION_ANY, done, owner);
	return 0;
}
