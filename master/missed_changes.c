#include "master/missed_changes.h"

#include "base/crc.h"
#include "base/mutant.h"

struct checksum {
	uint8_t bytes[4]; /* little-endian */
};

/* The result is stored, and does not depend on the order of the resources. */
static struct checksum checksum_of(const struct resources *total)
{
	struct resources kept = { 0 };
	struct pk_buf text = PK_BUF_INIT;
	uint32_t sum = 0;

	resources_checkpointed(total, &kept);
	for (size_t i = 0; i < kept.count; i++) {
		pk_buf_clear(&text);
		pk_buf_add_bytes(&text, kept.all[i].kind->spelled);
		resources_format(&(struct resources){ .all = &kept.all[i], .count = 1 }, &text);
		sum += pk_crc32c(0, text.data, text.len);
	}
	pk_buf_release(&text);
	resources_release(&kept);
	return (struct checksum){ { (uint8_t)sum, (uint8_t)(sum >> 8), (uint8_t)(sum >> 16),
				    (uint8_t)(sum >> 24) } };
}

static bool is_earlier(const struct agent *g, struct checksum c)
{
	for (size_t at = 0; at + sizeof(c) <= g->earlier_totals.len; at += sizeof(c))
		if (memcmp(g->earlier_totals.data + at, &c, sizeof(c)) == 0)
			return true;
	return false;
}

void missed_changes_note(struct agent *g, const struct resources *earlier)
{
	struct pk_buf *all = &g->earlier_totals;
	struct checksum c = checksum_of(earlier);

	if (!g->unconfirmed)
		pk_buf_clear(all);
	g->unconfirmed = true;
	if (is_earlier(g, c))
		return;
	if (all->len >= EARLIER_TOTALS_MAX * sizeof(c)) {
		all->len -= sizeof(c);
		memmove(all->data, all->data + sizeof(c), all->len);
	}
	pk_buf_add_bytes(all, pk_bytes(&c, sizeof(c)));
}

static bool lacks_volume(const struct resources *total, const struct resources *reported)
{
	for (size_t i = 0; i < reported->count; i++)
		if (reported->all[i].kind->volume != NULL &&
		    resources_find_volume(total, reported->all[i].kind) == NULL)
			return true;
	return false;
}

bool missed_changes_explain(const struct agent *g, const struct resources *reported)
{
	if (!g->unconfirmed)
		return false;
	if (g->earlier_totals.len == 0) /* the record is of an earlier release */
		return !lacks_volume(&g->total, reported);
	struct checksum theirs = checksum_of(reported), ours = checksum_of(&g->total);

	return is_earlier(g, theirs) || memcmp(&theirs, &ours, sizeof(ours)) == 0 ||
	       MUTANT(master_outdated_record_sent);
}
