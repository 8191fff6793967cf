/*
 * master/allocator.*: what a running Mesos offered in these situations, we offer too; and the sums
 * hold under chance.
 */
#include "tests/lib/test.h"

#include <stdio.h>

#include "base/mem.h"
#include "master/allocator/allocator.h"

#define PORTS ";ports:[31000-32000]"

static const struct alloc_quantity cpus_min = { "cpus", 10 }, mem_min = { "mem", 32000 };
static const struct alloc_minimum usual[] = { { &cpus_min, 1 }, { &mem_min, 1 } };

struct given {
	struct alloc_claim *claim;
	struct alloc_agent *agent;
	struct resources what;
};

struct fixture {
	struct resource_kinds *kinds;
	struct allocator *a;
	struct pk_buf offers; /* "role@agent{what} " */
	struct given given[64];
	size_t count;
	const char *bars; /* an agent that nobody may use */
	int64_t now_ms;
};

static void give(void *owner, struct alloc_claim *c, struct alloc_agent *g,
		 const struct resources *what)
{
	struct fixture *f = owner;

	pk_buf_printf(&f->offers, "%s%s@%s{", f->offers.len > 0 ? " " : "", alloc_claim_role(c),
		      (const char *)alloc_agent_user(g));
	resources_format(what, &f->offers);
	pk_buf_add_str(&f->offers, "}");
	assert_true(f->count < PK_COUNT(f->given));
	struct given *at = &f->given[f->count++];
	*at = (struct given){ .claim = c, .agent = g };
	resources_copy(&at->what, what);
}

static bool admits(void *owner, const struct alloc_claim *c, const struct alloc_agent *g)
{
	const struct fixture *f = owner;

	(void)c;
	return f->bars == NULL || strcmp(f->bars, alloc_agent_user(g)) != 0;
}

static void begin(struct fixture *f)
{
	*f = (struct fixture){ .kinds = resource_kinds_new() };
	struct allocator_config cfg = { .minimums = usual, .minimum_count = 2, .seed = 1 };
	struct allocator_owner o = { .owner = f, .give = give, .admits = admits };

	f->a = allocator_new(&cfg, &o);
}

static void end(struct fixture *f)
{
	allocator_check(f->a);
	allocator_free(f->a);
	for (size_t i = 0; i < f->count; i++)
		resources_release(&f->given[i].what);
	pk_buf_release(&f->offers);
	resource_kinds_free(f->kinds);
}

static struct resources of(struct fixture *f, const char *text)
{
	struct resources r = { 0 };
	struct pk_err err = PK_ERR_INIT;

	if (resources_parse(&r, f->kinds, text, "*", &err) != 0)
		fail_msg("%s", err.text);
	return r;
}

static struct alloc_agent *join(struct fixture *f, const char *id, const char *total)
{
	struct resources r = of(f, total);
	struct alloc_agent *g = allocator_agent_add(f->a, &r, (void *)(uintptr_t)id);

	allocator_ask(f->a, g);
	resources_release(&r);
	return g;
}

static struct alloc_claim *stand(struct fixture *f, const char *role, const char *framework)
{
	struct alloc_claim *c = allocator_claim_add(f->a, role, framework, NULL);

	allocator_claim_takes(f->a, c, ALLOC_SHARED);

	allocator_ask(f->a, NULL);
	return c;
}

static void offers(struct fixture *f, const char *want)
{
	pk_buf_clear(&f->offers);
	while (allocator_step(f->a, f->now_ms, 1))
		allocator_check(f->a);
	assert_string_equal(pk_buf_str(&f->offers), want);
}

/* As an operator or a running task would take it. */
static void hold(struct fixture *f, struct alloc_claim *c, struct alloc_agent *g, const char *what)
{
	struct resources r = of(f, what);

	allocator_hold(f->a, c, g, &r);
	resources_release(&r);
}

static void decline(struct fixture *f, size_t which, int64_t for_ms)
{
	const struct given *g = &f->given[which];

	allocator_let_go(f->a, g->claim, g->agent, &g->what);
	if (for_ms > 0)
		allocator_refuse(f->a, g->claim, g->agent, &g->what, f->now_ms + for_ms);
}

static void quota(struct fixture *f, const char *role, int64_t guarantee_cpus, int64_t limit_cpus,
		  int64_t limit_mem)
{
	struct alloc_quantity least = { "cpus", guarantee_cpus };
	struct alloc_quantity most[] = { { "cpus", limit_cpus }, { "mem", limit_mem } };

	allocator_set_quota(f->a, role, &least, guarantee_cpus > 0, most,
			    limit_cpus == 0  ? 0
			    : limit_mem == 0 ? 1
					     : 2);
}

/* Example E1. */
static void test_the_smaller_dominant_share_comes_first(void **state)
{
	struct fixture f;

	(void)state;
	begin(&f);
	struct alloc_agent *a1 = join(&f, "A1", "cpus:2;mem:1000");
	struct alloc_claim *a = allocator_claim_add(f.a, "a", "1", NULL);
	struct alloc_claim *b = allocator_claim_add(f.a, "b", "2", NULL);
	hold(&f, a, a1, "cpus:1.5;mem:200");
	hold(&f, b, a1, "cpus:0.5;mem:800");
	join(&f, "A2", "cpus:2;mem:1000");
	offers(&f, "a@A2{cpus:2; mem:1000}");
	end(&f);
}

/* Example E2. */
static void test_weights_divide_shares(void **state)
{
	struct fixture f;

	(void)state;
	begin(&f);
	allocator_set_weight(f.a, "b", 3);
	stand(&f, "a", "1");
	stand(&f, "b", "2");
	join(&f, "A1", "cpus:1;mem:256");
	offers(&f, "a@A1{cpus:1; mem:256}");
	join(&f, "A2", "cpus:1;mem:256");
	offers(&f, "b@A2{cpus:1; mem:256}");
	join(&f, "A3", "cpus:1;mem:256");
	offers(&f, "b@A3{cpus:1; mem:256}");
	join(&f, "A4", "cpus:1;mem:256");
	offers(&f, "b@A4{cpus:1; mem:256}");
	end(&f);
}

static void test_the_random_order_follows_weights_and_not_shares(void **state)
{
	struct fixture f;
	size_t wins = 0;

	(void)state;
	begin(&f);
	allocator_randomize(f.a, true, true);
	allocator_set_weight(f.a, "b", 3);
	stand(&f, "a", "1");
	struct alloc_claim *b = stand(&f, "b", "2");
	hold(&f, b, join(&f, "A1", "cpus:9"), "cpus:8");
	for (int i = 0; i < 1000; i++) {
		allocator_ask(f.a, NULL);
		assert_false(allocator_step(f.a, 0, 2));
		wins += f.given[0].claim == b;
		decline(&f, 0, 0);
		resources_release(&f.given[--f.count].what);
	}
	assert_in_range(wins, 700, 800);
	end(&f);
}

/* Example E3. */
static void test_a_limit_cuts_offers(void **state)
{
	struct fixture f;

	(void)state;
	begin(&f);
	quota(&f, "dev", 0, 1000, 512000);
	stand(&f, "dev", "1");
	join(&f, "A1", "cpus:4;mem:2048;disk:100" PORTS);
	offers(&f, "dev@A1{cpus:1; mem:512; disk:100; ports:[31000-32000]}");
	join(&f, "A2", "cpus:4;mem:2048;disk:100" PORTS);
	offers(&f, "");
	end(&f);
}

/* Example E4. */
static void test_a_guarantee_is_kept_free_from_others(void **state)
{
	struct fixture f;

	(void)state;
	begin(&f);
	quota(&f, "gold", 3000, 0, 0);
	stand(&f, "b", "1");
	join(&f, "A1", "cpus:4;mem:2048" PORTS);
	offers(&f, "b@A1{cpus:1; mem:2048; ports:[31000-32000]}");
	stand(&f, "gold", "2");
	offers(&f, "gold@A1{cpus:3}");
	decline(&f, 0, 0);
	allocator_ask(f.a, NULL);
	offers(&f, "b@A1{cpus:1; mem:2048; ports:[31000-32000]}");
	end(&f);
}

/* Example E5, but Mesos 1.12 lets eng/a and eng/b have all of it. */
static void test_a_limit_binds_the_roles_below(void **state)
{
	struct fixture f;

	(void)state;
	begin(&f);
	quota(&f, "eng", 0, 2000, 0);
	stand(&f, "eng/a", "1");
	stand(&f, "eng/b", "2");
	join(&f, "A1", "cpus:1.5;mem:512");
	offers(&f, "eng/a@A1{cpus:1.5; mem:512}");
	join(&f, "A2", "cpus:1.5;mem:512");
	offers(&f, "eng/b@A2{cpus:0.5; mem:512}");
	join(&f, "A3", "cpus:1.5;mem:16");
	offers(&f, "");
	assert_int_equal(allocator_consumed(f.a, "eng", "cpus"), 2000);
	end(&f);
}

/* Example E6. */
static void test_a_refusal_stops_what_is_part_of_it(void **state)
{
	struct fixture f;

	(void)state;
	begin(&f);
	struct alloc_agent *a1 = join(&f, "A1", "cpus:4;mem:2048" PORTS);
	struct alloc_claim *c = stand(&f, "a", "1");
	hold(&f, c, a1, "cpus:1;mem:512");
	offers(&f, "a@A1{cpus:3; mem:1536; ports:[31000-32000]}");
	decline(&f, 0, 1000000);
	allocator_ask(f.a, NULL);
	offers(&f, "");
	struct resources task = of(&f, "cpus:1;mem:512");
	allocator_let_go(f.a, c, a1, &task);
	resources_release(&task);
	allocator_ask(f.a, NULL);
	offers(&f, "a@A1{cpus:4; mem:2048; ports:[31000-32000]}");
	/* and it ends by time, or by a revival */
	decline(&f, 1, 5000);
	allocator_ask(f.a, NULL);
	offers(&f, "");
	f.now_ms = 5000;
	allocator_ask(f.a, NULL);
	offers(&f, "a@A1{cpus:4; mem:2048; ports:[31000-32000]}");
	decline(&f, 2, 5000);
	allocator_revive(f.a, c);
	allocator_ask(f.a, NULL);
	offers(&f, "a@A1{cpus:4; mem:2048; ports:[31000-32000]}");
	end(&f);
}

/* Example E7. */
static void test_one_minimum_is_enough(void **state)
{
	struct fixture f;

	(void)state;
	begin(&f);
	struct alloc_claim *c = stand(&f, "a", "1");
	join(&f, "A1", "mem:40" PORTS);
	offers(&f, "a@A1{mem:40; ports:[31000-32000]}");
	join(&f, "A2", "cpus:0.005;mem:31;disk:5000");
	offers(&f, "");
	join(&f, "A3", "cpus:0.01;mem:1");
	offers(&f, "a@A3{cpus:0.01; mem:1}");
	allocator_claim_minimums(f.a, c, &(struct alloc_minimum){ 0 }, 0); /* its own: none */
	allocator_ask(f.a, NULL);
	offers(&f, "a@A2{cpus:0.005; mem:31; disk:5000}");
	end(&f);
}

/* Example E8. */
static void test_reserved_resources_go_to_the_role_and_those_below(void **state)
{
	struct fixture f;

	(void)state;
	begin(&f);
	struct alloc_claim *eng = stand(&f, "eng", "1");
	stand(&f, "eng/dev", "2");
	stand(&f, "ops", "3");
	join(&f, "A1", "cpus(eng):2;mem(eng):512;cpus:1;mem:128");
	offers(&f, "eng@A1{cpus(reservations: [(STATIC,eng)]):2; mem(reservations: "
		   "[(STATIC,eng)]):512; "
		   "cpus:1; mem:128}");
	decline(&f, 0, 0);
	allocator_claim_active(f.a, eng, false);
	allocator_ask(f.a, NULL);
	offers(&f, "ops@A1{cpus:1; mem:128} eng/dev@A1{cpus(reservations: [(STATIC,eng)]):2; "
		   "mem(reservations: [(STATIC,eng)]):512}");
	end(&f);
}

/* Example E9. */
static void test_reservations_count_against_a_limit(void **state)
{
	struct fixture f;

	(void)state;
	begin(&f);
	quota(&f, "eng", 0, 3000, 0);
	stand(&f, "eng", "1");
	join(&f, "A1", "cpus(eng):2;mem(eng):64;cpus:4;mem:512");
	offers(&f,
	       "eng@A1{cpus(reservations: [(STATIC,eng)]):2; mem(reservations: [(STATIC,eng)]):64; "
	       "cpus:1; mem:512}");
	end(&f);
}

/* Example E10. */
static void test_a_shared_volume_is_offered_while_in_use(void **state)
{
	static const char total[] =
		"[{\"name\":\"cpus\",\"type\":\"SCALAR\",\"scalar\":{\"value\":2}},"
		"{\"name\":\"disk\",\"type\":\"SCALAR\",\"scalar\":{\"value\":10},\"shared\":{},"
		"\"reservations\":[{\"type\":\"DYNAMIC\",\"role\":\"a\"}],"
		"\"disk\":{\"persistence\":{\"id\":\"v\"},\"volume\":{\"mode\":\"RW\",\"container_"
		"path\":\"d\"}}}]";
	struct fixture f;

	(void)state;
	begin(&f);
	stand(&f, "a", "1");
	join(&f, "A1", total);
	offers(&f, "a@A1{cpus:2; disk(reservations: [(DYNAMIC,a)])[v:d]<SHARED>:10}");
	/* a task takes the volume and a tenth of a cpu, the rest is free again */
	struct resources rest = of(&f, "cpus:1.9");
	allocator_let_go(f.a, f.given[0].claim, f.given[0].agent, &rest);
	resources_release(&rest);
	allocator_ask(f.a, NULL);
	offers(&f, "a@A1{cpus:1.9; disk(reservations: [(DYNAMIC,a)])[v:d]<SHARED>:10}");
	end(&f);
}

/* Example E11. */
static void test_frameworks_of_a_role_take_turns(void **state)
{
	struct fixture f;

	(void)state;
	begin(&f);
	stand(&f, "r", "1");
	struct alloc_claim *second = stand(&f, "r", "2");
	join(&f, "A1", "cpus:1;mem:256");
	offers(&f, "r@A1{cpus:1; mem:256}");
	join(&f, "A2", "cpus:1;mem:256");
	offers(&f, "r@A2{cpus:1; mem:256}");
	assert_ptr_equal(f.given[1].claim, second);
	join(&f, "A3", "cpus:1;mem:256");
	offers(&f, "r@A3{cpus:1; mem:256}");
	assert_ptr_not_equal(f.given[2].claim, second);
	end(&f);
}

static void test_who_may_not_is_not_asked_again(void **state)
{
	struct fixture f;

	(void)state;
	begin(&f);
	stand(&f, "a", "1");
	f.bars = "A1";
	struct alloc_agent *a1 = join(&f, "A1", "cpus:1;mem:64");
	offers(&f, "");
	f.bars = NULL;
	allocator_ask(f.a, NULL);
	offers(&f, "");
	allocator_agent_changed(f.a, a1);
	allocator_ask(f.a, NULL);
	offers(&f, "a@A1{cpus:1; mem:64}");
	end(&f);
}

/* Everything at once, by chance: sums hold, limits hold, nothing is given twice (both asserted). */
static void test_chance_breaks_no_sum(void **state)
{
	static const char *const roles[] = { "a", "b", "b/x", "b/y", "c/z", "d" };

	(void)state;
	for (uint64_t seed = 1; seed <= 60; seed++) {
		struct alloc_agent *agents[12] = { 0 };
		struct alloc_claim *claims[10];
		struct pk_rng rng;
		struct fixture f;

		begin(&f);
		pk_rng_seed(&rng, seed);
		quota(&f, "b", 3000, 5000, 0);
		quota(&f, "d", 2000, 0, 0);
		for (size_t i = 0; i < PK_COUNT(claims); i++)
			claims[i] = allocator_claim_add(f.a, roles[i % PK_COUNT(roles)],
							(char[2]){ (char)('0' + i), 0 }, NULL);
		for (int turn = 0; turn < 300; turn++) {
			size_t i = (size_t)pk_rng_below(&rng, PK_COUNT(agents));

			f.now_ms += (int64_t)pk_rng_below(&rng, 100);
			if (agents[i] == NULL) {
				agents[i] = join(&f, "x",
						 i % 4 == 0 ? "cpus:2;mem:900;cpus(b):1" PORTS
							    : "cpus:3;mem:700;disk:50");
			} else if (pk_rng_below(&rng, 10) == 0) {
				allocator_agent_remove(f.a, agents[i]);
				for (size_t k = f.count; k-- > 0;)
					if (f.given[k].agent == agents[i]) {
						resources_release(&f.given[k].what);
						f.given[k] = f.given[--f.count];
					}
				agents[i] = NULL;
			} else if (f.count > 0) {
				size_t k = (size_t)pk_rng_below(&rng, f.count);

				decline(&f, k, (int64_t)pk_rng_below(&rng, 500));
				resources_release(&f.given[k].what);
				f.given[k] = f.given[--f.count];
			}
			allocator_claim_active(f.a, claims[pk_rng_below(&rng, PK_COUNT(claims))],
					       pk_rng_below(&rng, 4) != 0);
			if (pk_rng_below(&rng, 3) == 0)
				allocator_ask(f.a, NULL);
			pk_ignore(allocator_step(f.a, f.now_ms, 3), "the next turn goes on");
			allocator_check(f.a);
			/* reservations are there whatever the limit says */
			int64_t reserved = 0;
			for (size_t k = 0; k < PK_COUNT(agents); k += 4)
				reserved += agents[k] != NULL ? 1000 : 0;
			int64_t most = reserved > 5000 ? reserved : 5000;
			assert_true(allocator_consumed(f.a, "b", "cpus") <= most + 3000);
		}
		end(&f);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_smaller_dominant_share_comes_first),
		cmocka_unit_test(test_weights_divide_shares),
		cmocka_unit_test(test_the_random_order_follows_weights_and_not_shares),
		cmocka_unit_test(test_a_limit_cuts_offers),
		cmocka_unit_test(test_a_guarantee_is_kept_free_from_others),
		cmocka_unit_test(test_a_limit_binds_the_roles_below),
		cmocka_unit_test(test_a_refusal_stops_what_is_part_of_it),
		cmocka_unit_test(test_one_minimum_is_enough),
		cmocka_unit_test(test_reserved_resources_go_to_the_role_and_those_below),
		cmocka_unit_test(test_reservations_count_against_a_limit),
		cmocka_unit_test(test_a_shared_volume_is_offered_while_in_use),
		cmocka_unit_test(test_frameworks_of_a_role_take_turns),
		cmocka_unit_test(test_who_may_not_is_not_asked_again),
		cmocka_unit_test(test_chance_breaks_no_sum),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
