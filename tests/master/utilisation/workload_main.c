/*
 * bench_workload [SEEDS]: runs workload.h under four policies, and prints the range of each figure
 * over the seeds. It fails if a seed misses a target under the last policy.
 */
#include <math.h>
#include <stdio.h>

#include "tests/master/utilisation/workload.h"

#define SEEDS_DEFAULT      10
#define MASTER_STEP_MS     100
#define USEFUL_PERCENT_MIN 70
#define LOST_PERCENT_MAX   2
#define WAIT_S_MAX         15

enum figure { ALLOCATED, USEFUL, LOST, BATCH_EVICTED, SERVICES_EVICTED, WAIT_P99_S, FIGURES };

struct range {
	double least, most;
};

static int compare_times(const void *left, const void *right)
{
	int64_t a = *(const int64_t *)left, b = *(const int64_t *)right;

	return (a > b) - (a < b);
}

static void figures_of(struct result *r, double figures[FIGURES])
{
	double percent = 100.0 / (MACHINES * MACHINE_CPUS * (double)RUN_MS / 1000);
	int64_t *waits = (void *)r->waits_ms.data;
	size_t count = r->waits_ms.len / sizeof(*waits);

	qsort(waits, count, sizeof(*waits), compare_times);
	int64_t p99_ms = waits[(99 * count + 99) / 100 - 1];
	figures[ALLOCATED] = r->allocated_cpu_s * percent;
	figures[USEFUL] = (r->used_cpu_s - r->lost_cpu_s) * percent;
	figures[LOST] = r->lost_cpu_s * percent;
	figures[BATCH_EVICTED] = 100.0 * (double)r->batch_evictions /
				 fmax((double)r->batch_starts, 1);
	figures[SERVICES_EVICTED] = (double)r->service_evictions;
	figures[WAIT_P99_S] = p99_ms == NEVER ? INFINITY : (double)p99_ms / 1000;
}

static void run(enum policy policy, uint64_t seed, double figures[FIGURES])
{
	struct world *w = pk_alloc(sizeof(*w));

	w->policy = policy;
	rig_init(&w->rig, seed);
	pk_rng_seed(&w->service_rng, pk_rng_next(&w->rig.rng));
	pk_rng_seed(&w->batch_rng, pk_rng_next(&w->rig.rng));
	pk_rng_seed(&w->use_rng, pk_rng_next(&w->rig.rng));
	machines_init(w);
	frameworks_init(w);
	for (int64_t now_ms = MASTER_STEP_MS; now_ms <= RUN_MS; now_ms += MASTER_STEP_MS) {
		rig_now(&w->rig, now_ms);
		if (now_ms % SECOND_MS == 0) {
			machines_step(w);
			frameworks_act(w);
		}
		rig_settle(&w->rig);
	}
	figures_of(&w->result, figures);
	rig_release(&w->rig);
	machines_release(w);
	frameworks_release(w);
	pk_buf_release(&w->result.waits_ms);
	free(w);
}

static void print_range(struct range r, int decimals, const char *unit)
{
	char least[32], most[32];

	snprintf(least, sizeof(least), "%.*f", decimals, r.least);
	snprintf(most, sizeof(most), "%.*f", decimals, r.most);
	if (isinf(r.least))
		printf(" never starts |");
	else if (isinf(r.most))
		printf(" %s%s to never |", least, unit);
	else if (strcmp(least, most) == 0)
		printf(" %s%s |", least, unit);
	else
		printf(" %s to %s%s |", least, most, unit);
}

static void measure(enum policy policy, int seeds, struct range ranges[FIGURES])
{
	static const char *const names[POLICIES] = { "services alone", "and batch", "and eviction",
						     "and slack" };
	static const struct {
		int decimals;
		const char *unit;
	} formats[FIGURES] = { { 1, " %" }, { 1, " %" }, { 2, " %" },
			       { 1, " %" }, { 0, "" },   { 0, " s" } };

	for (int seed = 1; seed <= seeds; seed++) {
		double figures[FIGURES];

		run(policy, (uint64_t)seed, figures);
		for (int i = 0; i < FIGURES; i++) {
			ranges[i].least = seed == 1 ? figures[i]
						    : fmin(ranges[i].least, figures[i]);
			ranges[i].most = seed == 1 ? figures[i] : fmax(ranges[i].most, figures[i]);
		}
	}
	printf("| %s |", names[policy]);
	for (int i = 0; i < FIGURES; i++)
		print_range(ranges[i], formats[i].decimals, formats[i].unit);
	printf("\n");
}

int main(int argc, char **argv)
{
	int seeds = argc > 1 ? atoi(argv[1]) : SEEDS_DEFAULT;
	struct range last[FIGURES];

	if (argc > 2 || seeds < 1) {
		fputs("usage: bench_workload [SEEDS]\n", stderr);
		return 2;
	}
	setlinebuf(stdout);
	printf("| policy, %d seeds | allocated | useful | lost | batch tasks evicted | services "
	       "evicted | p99 wait of a new service |\n|---|--:|--:|--:|--:|--:|--:|\n",
	       seeds);
	for (int policy = 0; policy < POLICIES; policy++)
		measure((enum policy)policy, seeds, last);
	bool met = last[USEFUL].least >= USEFUL_PERCENT_MIN &&
		   last[LOST].most <= LOST_PERCENT_MAX && last[SERVICES_EVICTED].most == 0 &&
		   last[WAIT_P99_S].most <= WAIT_S_MAX;
	printf("\n%s: at least %d %% useful, at most %d %% lost, no service evicted, and 99 %% of "
	       "new "
	       "services running within %d s\n",
	       met ? "met" : "MISSED", USEFUL_PERCENT_MIN, LOST_PERCENT_MAX, WAIT_S_MAX);
	return !met;
}
