/*
 * tests/fuzz/fuzz_app_mirror.c - any state of the routing feed and any updates, a line each. The list is the same
 * whether the updates come before the state or after it, and a balancer can use it.
 */
#include "discovery/lb/app_mirror.h"
#include "discovery/lb/services.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void confirm_all(struct app_mirror *m)
{
	json_auto_t *waiting = app_mirror_unconfirmed(m), *ids = json_array();
	const char *id;
	json_t *unused;

	json_object_foreach (waiting, id, unused)
		json_array_append_new(ids, json_string(id));
	json_auto_t *confirmed = app_mirror_confirm(m, ids), *left = app_mirror_unconfirmed(m);

	PK_ASSERT(json_equal(confirmed, ids) && json_object_size(left) == 0);
}

/* Returns owned, or NULL if the mirror refuses a line. */
static json_t *list_of(const struct pk_strs *lines, bool state_is_first)
{
	struct pk_bytes whole = pk_bytes_str(lines->items[0]);
	struct app_mirror m = { 0 };
	bool is_good = !state_is_first || app_mirror_take_state(&m, whole);

	for (size_t k = 1; is_good && k < lines->count; k++) {
		confirm_all(&m);
		is_good = app_mirror_take_update(&m, pk_bytes_str(lines->items[k]));
	}
	is_good = is_good && (state_is_first || app_mirror_take_state(&m, whole));
	json_t *list = is_good ? app_mirror_list(&m) : NULL;

	app_mirror_release(&m);
	return list;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pk_buf text = PK_BUF_INIT;

	pk_buf_add(&text, data, size);
	struct pk_strs lines = pk_strs_split(pk_buf_str(&text), "\n");
	json_auto_t *late = lines.count > 0 ? list_of(&lines, true) : NULL;
	json_auto_t *early = lines.count > 0 ? list_of(&lines, false) : NULL;

	PK_ASSERT(late == early || json_equal(late, early));
	json_decref(services_fit_tasks(late, NULL));
	pk_strs_release(&lines);
	pk_buf_release(&text);
	return 0;
}
