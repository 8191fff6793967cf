/*
 * Allocation runs over 20,000 empty agents and 2,000 frameworks in 100 roles, a tenth of the roles with
 * a limit. Every offer is declined, by nine frameworks of ten for an hour, so each run gives all agents
 * away past more filters. Prints the CPU time of the last runs as JSON.
 */
#include <stdio.h>
#include <time.h>

#include "base/mem.h"
#include "master/allocator/allocator.h"

#define AGENTS       20000
#define FRAMEWORKS   2000
#define ROLES        100
#define RUNS         30
#define RUNS_COUNTED 10

struct offer {
	struct alloc_claim *claim;
	struct alloc_agent *agent;
	struct resources what;
};

static void on_give(void *owner, struct alloc_claim *claim, struct alloc_agent *agent,
		    const struct resources *what)
{
	struct offer o = { .claim = claim, .agent = agent };

	resources_copy(&o.what, what);
	pk_buf_add(owner, &o, sizeof(o));
}

static bool on_admits(void *owner, const struct alloc_claim *claim, const struct alloc_agent *agent)
{
	(void)owner, (void)claim, (void)agent;
	return true;
}

static double cpu_ms(void)
{
	return 1000.0 * (double)clock() / CLOCKS_PER_SEC;
}

static void populate(struct allocator *a, struct resource_kinds *kinds)
{
	static const struct alloc_quantity limits[] = { { "cpus", 1600000 },
							{ "mem", 6400000000 } };
	static bool filters[FRAMEWORKS];
	struct resources total = { 0 };
	char role[32], id[32];

	int rc = resources_parse(&total, kinds, "cpus:16;mem:64000;disk:500000;ports:[31000-32000]",
				 "*", NULL);
	PK_ASSERT(rc == 0);
	for (int i = 0; i < FRAMEWORKS; i++) {
		snprintf(role, sizeof(role), "role%d", i % ROLES);
		snprintf(id, sizeof(id), "framework%d", i);
		filters[i] = i >= FRAMEWORKS / 10;
		allocator_claim_add(a, role, id, &filters[i]);
		if (i < ROLES / 10)
			allocator_set_quota(a, role, NULL, 0, limits, PK_COUNT(limits));
	}
	for (int i = 0; i < AGENTS; i++)
		allocator_agent_add(a, &total, NULL);
	resources_release(&total);
}

/* Returns the number of filters that it made. */
static size_t decline(struct allocator *a, struct pk_buf *offers)
{
	struct offer *all = (void *)offers->data;
	size_t filters = 0;

	PK_ASSERT(offers->len / sizeof(*all) >= AGENTS);
	for (struct offer *o = all; o < all + offers->len / sizeof(*all); o++) {
		allocator_let_go(a, o->claim, o->agent, &o->what);
		if (*(bool *)alloc_claim_user(o->claim)) {
			allocator_refuse(a, o->claim, o->agent, &o->what, 3600000);
			filters++;
		}
		resources_release(&o->what);
	}
	pk_buf_clear(offers);
	return filters;
}

int main(void)
{
	static const struct alloc_quantity cpus = { "cpus", 10 }, mem = { "mem", 32000 };
	static const struct alloc_minimum minimums[] = { { &cpus, 1 }, { &mem, 1 } };
	struct resource_kinds *kinds = resource_kinds_new();
	struct pk_buf offers = PK_BUF_INIT;
	struct allocator *a = allocator_new(
		&(struct allocator_config){ minimums, 2, NULL, 1 },
		&(struct allocator_owner){ &offers, on_give, on_admits });
	double sum_ms = 0, slice_ms_max = 0;
	size_t filters = 0;

	populate(a, kinds);
	for (int run = 0; run < RUNS; run++) {
		if (run == RUNS - RUNS_COUNTED)
			sum_ms = slice_ms_max = 0;
		allocator_ask(a, NULL);
		for (bool more = true; more;) {
			double began_ms = cpu_ms();

			more = allocator_step(a, 1000 * run, ALLOC_SLICE_AGENTS);
			double took_ms = cpu_ms() - began_ms;
			sum_ms += took_ms;
			slice_ms_max = took_ms > slice_ms_max ? took_ms : slice_ms_max;
		}
		filters += decline(a, &offers);
	}
	printf("{\"run_ms\": %.1f, \"slice_ms\": %.1f, \"filters\": %zu}\n", sum_ms / RUNS_COUNTED,
	       slice_ms_max, filters);
	allocator_free(a);
	resource_kinds_free(kinds);
	pk_buf_release(&offers);
	return 0;
}
