/* The launch queue. */
#include "marathon/api/view.h"

static json_t *named_value(const char *name, const Mesos__Value__Scalar *scalar,
			   const Mesos__Value__Ranges *ranges, const Mesos__Value__Set *set)
{
	json_t *v = json_pack("{so so* s[] s[]}", "name", value_string(name), "scalar",
			      scalar != NULL ? json_real(scalar->value) : NULL, "ranges", "set");

	for (size_t k = 0; ranges != NULL && k < ranges->n_range; k++)
		json_array_append_new(value_at(v, "ranges"),
				      json_pack("{sI sI}", "begin",
						(json_int_t)ranges->range[k]->begin, "end",
						(json_int_t)ranges->range[k]->end));
	for (size_t k = 0; set != NULL && k < set->n_item; k++)
		json_array_append_new(value_at(v, "set"), value_string(set->item[k]));
	return v;
}

json_t *view_offer(const Mesos__Offer *offer)
{
	json_t *resources = json_array(), *attributes = json_array();

	for (size_t k = 0; k < offer->n_resources; k++) {
		const Mesos__Resource *r = offer->resources[k];
		json_t *v = named_value(r->name, r->scalar, r->ranges, r->set);

		json_object_set_new(v, "role", value_string(pool_role(r)));
		json_array_append_new(resources, v);
	}
	for (size_t k = 0; k < offer->n_attributes; k++) {
		const Mesos__Attribute *a = offer->attributes[k];
		json_t *v = named_value(a->name, a->scalar, a->ranges, a->set);

		if (a->text != NULL)
			json_object_set_new(v, "text", value_string(a->text->value));
		json_array_append_new(attributes, v);
	}
	return json_pack("{so so so so so}", "id", value_string(offer->id->value), "agentId",
			 value_string(offer->agent_id->value), "hostname",
			 value_string(offer->hostname), "resources", resources, "attributes",
			 attributes);
}

/* Each reason sees the offers that the earlier ones let through. Returns how many passed them all. */
static int64_t write_funnel(struct pk_json *j, const char *name, const int64_t *refused,
			    int64_t processed)
{
	pk_json_array(j, name);
	for (enum refusal r = 0; r < REFUSALS; r++) {
		if (r >= REFUSAL_CUSTOM && refused[r] == 0) /* Marathon's clients do not know it */
			continue;
		pk_json_object(j, NULL);
		pk_json_str(j, "reason", refusal_name(r));
		pk_json_int(j, "declined", refused[r]);
		pk_json_int(j, "processed", processed);
		pk_json_end(j);
		processed -= refused[r];
	}
	pk_json_end(j);
	return processed;
}

static void write_summary(struct pk_json *j, const struct marathon *m, const struct demand *d)
{
	struct pk_buf sentence = PK_BUF_INIT;
	int64_t last[REFUSALS + 1] = { 0 };

	for (size_t k = 0; k < d->last_count; k++)
		last[verdict_first(d->last[k].verdict)]++;
	demand_explain(m, d, &sentence);
	pk_json_object(j, "processedOffersSummary");
	pk_json_printf(j, "explanation", "%s.", pk_buf_str(&sentence));
	write_funnel(j, "rejectSummaryLastOffers", last, (int64_t)d->last_count);
	int64_t used = write_funnel(j, "rejectSummaryLaunchAttempt", d->refused, d->processed);
	pk_json_int(j, "processedOffersCount", d->processed);
	pk_json_int(j, "unusedOffersCount", d->processed - used);
	stamp_write(j, "lastUnusedOfferAt", d->unused_at);
	stamp_write(j, "lastUsedOfferAt", d->used_at);
	pk_json_end(j);
	pk_buf_release(&sentence);
}

static void write_unused_offer(struct pk_json *j, const struct last_offer *last)
{
	pk_json_object(j, NULL);
	value_write(j, "offer", last->offer);
	stamp_write(j, "timestamp", last->offered_at);
	pk_json_array(j, "reason");
	for (enum refusal r = 0; r < REFUSALS; r++)
		if (last->verdict.refusals & 1u << r)
			pk_json_str(j, NULL, refusal_name(r));
	pk_json_end(j);
	pk_json_end(j);
}

/* Marathon 1.11's `role` is left out: it is in the definition, and Debian's Python client stops at it. */
void view_demand(struct pk_json *j, const struct marathon *m, const struct demand *d,
		 unsigned embed)
{
	int64_t delay_ms = most(d->service->launch_at - m->now_ms, 0);

	pk_json_object(j, NULL);
	pk_json_int(j, "count", d->count);
	pk_json_object(j, "delay");
	pk_json_int(j, "timeLeftSeconds", (delay_ms + 999) / 1000);
	pk_json_bool(j, "overdue", delay_ms == 0);
	pk_json_end(j);
	stamp_write(j, "since", d->queued_at);
	write_summary(j, m, d);
	if (embed & EMBED_OFFERS) {
		pk_json_array(j, "lastUnusedOffers");
		for (size_t k = 0; k < d->last_count; k++)
			if (d->last[k].verdict.refusals != 0)
				write_unused_offer(j, &d->last[k]);
		pk_json_end(j);
	}
	view_spec(j, d->spec->pod ? "pod" : "app", d->spec);
	pk_json_end(j);
}
