#include "discovery/lb/canary.h"

#include <sys/param.h>

/* Tries each value of the larger weight. The smallest pair among equals wins, because HAProxy then mixes the
 * tasks soonest after a reload. */
struct canary_weights canary_weights_for(unsigned percent, size_t canaries, size_t stable)
{
	double ratio = (double)percent * (double)stable / ((100.0 - percent) * (double)canaries);
	double best_error = 100;
	struct canary_weights best = { 1, 1 };

	for (unsigned larger = 1; larger <= CANARY_WEIGHT_MAX; larger++) {
		unsigned smaller = (unsigned)MAX(larger * MIN(ratio, 1 / ratio) + 0.5, 1);
		struct canary_weights w = { ratio < 1 ? smaller : larger,
					    ratio < 1 ? larger : smaller };
		double theirs = (double)w.canary * (double)canaries;
		double off = 100 * theirs / (theirs + (double)w.stable * (double)stable) - percent;
		double error = MAX(off, -off);

		if (error < best_error - 1e-9) {
			best = w;
			best_error = error;
		}
	}
	return best;
}
