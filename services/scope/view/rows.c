#include "view/rows.h"

#include <math.h>

#include "api/stamp.h"
#include "base/mem.h"

#define DECIMALS 10000

#define ADD(out, text)   pk_buf_add((out), (text), sizeof(text) - 1)
#define VALUE_IN(buffer) (&(struct pk_json){ .out = (buffer) })

struct row_text { /* an open object without its value, which belongs at `value_at` */
	struct pk_buf text;
	size_t value_at;
};

struct row_texts {
	const struct templates *set;
	size_t count;
	struct row_text all[];
};

struct row_texts *row_texts_new(const struct templates *set)
{
	struct row_texts *all = pk_alloc(sizeof(*all) + set->count * sizeof(all->all[0]));

	all->set = set;
	all->count = set->count;
	return all;
}

void row_texts_free(struct row_texts *all)
{
	for (size_t i = 0; i < all->count; i++)
		pk_buf_release(&all->all[i].text);
	free(all);
}

void rows_write_number(struct pk_json *out, const char *name, double value)
{
	if (!(value >= 0 && value < 0x1p49)) {
		pk_json_real(out, name, value);
		return;
	}
	uint64_t scaled = (uint64_t)(value * DECIMALS + 0.5), rest = scaled % DECIMALS;

	if (value == floor(value)) {
		pk_json_uint(out, name, (uint64_t)value);
		return;
	}
	pk_json_uint(out, name, scaled / DECIMALS);
	if (rest > 0)
		pk_buf_add_u8(out->out, '.');
	for (uint64_t unit = DECIMALS / 10; rest > 0; rest %= unit, unit /= 10)
		pk_buf_add_u8(out->out, (uint8_t)('0' + rest / unit));
}

void rows_write_samples(struct pk_json *out, const char *name, const struct map_metric *m)
{
	pk_json_array(out, name);
	for (uint32_t i = 0; i < m->sample_count; i++) {
		pk_json_object(out, NULL);
		pk_json_str(out, "date", stamp_time(m->samples[i].at_ms).text);
		rows_write_number(out, "value", m->samples[i].value);
		pk_json_end(out);
	}
	pk_json_end(out);
}

static void prepare(struct row_text *row, const Wire__Template *t)
{
	bool is_metric = t->kind == WIRE__TEMPLATE__KIND__METRIC;
	struct pk_json j = { .out = &row->text };

	pk_json_object(&j, NULL);
	pk_json_str(&j, "id", t->id);
	pk_json_str(&j, "label", t->label);
	ADD(&row->text, ",\"value\":");
	row->value_at = row->text.len;
	rows_write_number(&j, "priority", t->priority);
	if (*t->format != '\0')
		pk_json_str(&j, is_metric ? "format" : "dataType", t->format);
	if (is_metric && *t->group != '\0')
		pk_json_str(&j, "group", t->group);
	if (!is_metric && t->truncate > 0)
		pk_json_uint(&j, "truncate", t->truncate);
}

/* Appends the text before the value, and returns the text that follows the value. */
static struct pk_bytes begin(struct row_text *row, const Wire__Template *t, struct pk_buf *out)
{
	if (row->text.len == 0)
		prepare(row, t);
	pk_buf_add(out, row->text.data, row->value_at);
	return pk_bytes(row->text.data + row->value_at, row->text.len - row->value_at);
}

void rows_add_metadata(struct row_texts *all, Wire__Template *const *t, struct pk_bytes value,
		       struct pk_buf *out)
{
	struct row_text own = { 0 };
	struct pk_bytes rest = begin(all != NULL ? &all->all[t - all->set->all] : &own, *t, out);

	pk_json_bytes(VALUE_IN(out), NULL, value);
	pk_buf_add_bytes(out, rest);
	ADD(out, "}");
	if (all == NULL)
		pk_buf_release(&own.text);
}

void rows_add_metric(struct row_texts *all, Wire__Template *const *t, const struct map_metric *m,
		     bool with_samples, struct pk_buf *out)
{
	struct pk_bytes rest = begin(&all->all[t - all->set->all], *t, out);
	double least = m->value, most = m->value;

	for (uint32_t i = 0; i < m->sample_count; i++) {
		least = m->samples[i].value < least ? m->samples[i].value : least;
		most = m->samples[i].value > most ? m->samples[i].value : most;
	}
	rows_write_number(VALUE_IN(out), NULL, m->value);
	pk_buf_add_bytes(out, rest);
	ADD(out, ",\"samples\":");
	if (with_samples)
		rows_write_samples(VALUE_IN(out), NULL, m);
	else
		ADD(out, "null");
	ADD(out, ",\"min\":");
	rows_write_number(VALUE_IN(out), NULL, least);
	ADD(out, ",\"max\":");
	rows_write_number(VALUE_IN(out), NULL, m->max != 0 ? m->max : most);
	ADD(out, ",\"url\":\"\"}");
}
