/* Sealing documents again after a change of the current key. Every gateway does it; the first one wins. */
#include "documents/documents_impl.h"

#include "base/encode.h"
#include "base/log.h"

#define RESEAL_BATCH    64
/* Gateways get a new current key one by one. Two that disagree undo each other's work this rarely. */
#define RESEAL_AGAIN_MS 5000

static void on_resealed(void *owner, const struct pk_err *result)
{
	struct documents *d = owner;

	if (result->code != 0 && result->code != PK_ESTATE && result->code != PK_ENOENT &&
	    !d->reseal_failed) {
		LOG_WARN("document.not_resealed", "error=\"%s\"", result->text);
		d->reseal_failed = true;
	}
	if (--d->resealing == 0 && !d->reseal_failed)
		reseal_step(d);
}

static bool is_due(const struct entry *e, const struct keyring *keyring, int64_t now_ms)
{
	return e->document.value != NULL && e->sealed.len > 0 && e->reseal_after_ms <= now_ms &&
	       !keyring_is_current(keyring, pk_buf_bytes(&e->sealed));
}

void reseal_step(struct documents *d)
{
	const struct keyring *keyring = documents_keyring(d);
	int64_t now_ms = net_now_ms(d->loop);
	struct table *t;

	if (keyring == NULL || d->resealing > 0 || !documents_are_current(d))
		return;
	d->reseal_failed = false;
	STAILQ_FOREACH(t, &d->tables, next)
	{
		for (struct entry *e = t->cfg.sealed ? t->entries : NULL;
		     e != NULL && d->resealing < RESEAL_BATCH; e = e->hh.next) {
			if (!is_due(e, keyring, now_ms))
				continue;
			e->reseal_after_ms = now_ms + RESEAL_AGAIN_MS;
			d->resealing++;
			table_reseal(t, &e->document, on_resealed, d);
		}
	}
}

json_t *documents_key_use(const struct documents *d)
{
	json_t *use = json_object();
	const struct table *t;

	STAILQ_FOREACH(t, &d->tables, next)
	{
		for (const struct entry *e = t->entries; e != NULL; e = e->hh.next) {
			char id[KEYRING_ID_BYTES];

			if (e->sealed.len < KEYRING_SEAL_EXTRA_BYTES)
				continue;
			pk_hex_text(pk_bytes(e->sealed.data + 1, KEYRING_ID_BYTES / 2), id);
			json_object_set_new(
				use, id,
				json_integer(json_integer_value(json_object_get(use, id)) + 1));
		}
	}
	return use;
}
