/* An agent that cannot store a reservation, and a master that repeats it after each registration. */
#include "tests/lib/test.h"

#include "tests/agent/agent_fix.h"

#define RESERVATION                                                                                \
	"{'resources':[{'name':'cpus','type':'SCALAR','scalar':{'value':1},'reservations':[{'"     \
	"type':'DYNAMIC','role':'db'}]}]}"

/* Returns how often the agent registers within a minute. */
static int count_registrations(struct fix *f)
{
	int count = 0;

	for (int ms = 0; ms < 60000; ms += 100) {
		fix_elapse(f, 100);
		if (strstr(pk_buf_str(&f->effects), "ReregisterSlave") == NULL)
			continue;
		count++;
		pk_buf_clear(&f->effects);
		fix_master_says(f, KIND(slave_reregistered), REGISTERED);
		fix_master_says(f, KIND(checkpoint_resources), RESERVATION);
	}
	return count;
}

static void the_agent_registers_less_and_less_often_until_it_has_room(void **state)
{
	struct fix *f = fix_new();

	(void)state;
	f->disk_full = true;
	fix_master_says(f, KIND(checkpoint_resources), RESERVATION);
	assert_in_range(count_registrations(f), 5, 16);
	f->disk_full = false;
	assert_int_equal(count_registrations(f), 1);
	fix_free(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(
		the_agent_registers_less_and_less_often_until_it_has_room) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}
