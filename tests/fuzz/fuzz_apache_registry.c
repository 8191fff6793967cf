/*
 * tests/fuzz/fuzz_apache_registry.c - no answer of an Apache Mesos leader breaks an invariant of the master
 * that copies it, or becomes a record that the next leader cannot read.
 */
#include "master/succession.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void on_put(void *next_leader, const char *name, const ProtobufCMessage *record)
{
	struct pk_buf value = PK_BUF_INIT;

	message_encode(record, &value);
	int rc = master_recover(next_leader, pk_bytes_str(name), pk_buf_bytes(&value), NULL);
	PK_ASSERT(rc == 0);
	pk_buf_release(&value);
}

static void on_note(void *owner, int level, const char *event, const char *text)
{
	(void)owner, (void)level, (void)event, (void)text;
}

static void take_over(const Apache__Registry *copy, struct pk_strs *problems)
{
	const struct master_config cfg = { .id = "m",
					   .pid = "master@10.0.0.1:5050",
					   .hostname = "m" };
	struct master *next = master_new(&cfg, &(struct master_owner){ .note = on_note });
	struct master *first = master_new(
		&cfg, &(struct master_owner){ .owner = next, .put = on_put, .note = on_note });
	struct pk_buf counts = PK_BUF_INIT;

	apache_registry_write_counts(copy, &(struct pk_json){ .out = &counts }, NULL);
	master_lead(first);
	succession_apply(first, "apache", copy, problems);
	master_check(first);
	master_lead(next);
	master_check(next);
	master_free(first);
	master_free(next);
	pk_buf_release(&counts);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pk_strs problems = PK_STRS_INIT;
	struct pk_arena a = { 0 };
	Apache__Registry *copy = apache_registry_read(pk_bytes(data, size), &a, &problems, NULL);

	if (copy == NULL) {
		copy = apache_registry_new(&a);
		apache_registry_add_answer(copy, pk_bytes(data, size), &a);
	}
	take_over(copy, &problems);
	pk_strs_release(&problems);
	pk_arena_release(&a);
	return 0;
}
