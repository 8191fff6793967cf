/*
 * The episodes of operator.h, and the program: operator_sim FIRST_SEED COUNT, or operator_sim SEED to tell one.
 * Number n of a store runs on the machine `machine_of[n]`.
 */
#include <inttypes.h>
#include <stdio.h>

#include "tests/store/sim/operator.h"

#define NUMBERS_MAX 5
#define STEP_MS     100
#define CALM_MS                                                                                    \
	40000 /* It covers the patience of a founding, a change of members, and a connection that hangs. */
#define GREETED_MS 4000
#define OTHERS     (7u << FIRST_OTHER)

struct store {
	int count;
	int machine_of[NUMBERS_MAX + 1];
};

/* A copy of a data directory, as a backup or a snapshot of a machine is. */
struct copy {
	struct sim_disk *disk; /* NULL: none was taken */
	struct sim_files files;
	struct state *applied;
	char folder[128];
};

struct run {
	struct sim *sim;
	struct judge *judge;
	struct writers *writers;
	struct store own, other; /* other.count is 0 until it is used */
	uint32_t changed;        /* the machines whose directory or address is not right any more */
	struct copy old[NUMBERS_MAX + 1], moving[2];
};

static const char *const episode_names[] = { "directories", "second process", "copy",
					     "lists",       "addresses",      "wrong line" };
static uint64_t episode_counts[PK_COUNT(episode_names)], conflicts;

static uint64_t below(struct run *r, uint64_t count)
{
	return pk_rng_below(sim_rng(r->sim), count);
}

static uint32_t machines_of(const struct store *store)
{
	uint32_t set = 0;

	for (int number = 1; number <= store->count; number++)
		set |= MACHINE(store->machine_of[number]);
	return set;
}

static int any_of(struct run *r, uint32_t set)
{
	uint64_t skip = below(r, (uint64_t)__builtin_popcount(set));

	EACH (i, set)
		if (skip-- == 0)
			return i;
	return -1;
}

/* Lets time pass while clients write to any machine. */
static void work(struct run *r, int64_t ms)
{
	for (; ms > 0 && sim_violation(r->sim) == NULL; ms -= STEP_MS) {
		writers_begin(r->writers, (int)below(r, MACHINES));
		sim_run(r->sim, ms < STEP_MS ? ms : STEP_MS);
		judge_serving(r->judge);
	}
}

/* Most pauses are short. Some outlast the patience of a founding. */
static void pause_between_steps(struct run *r)
{
	static const int64_t most_ms[] = { 5, 100, 700, 700, 2000, 2000, 6000, 13000 };

	work(r, 1 + (int64_t)below(r, (uint64_t)most_ms[below(r, PK_COUNT(most_ms))]));
}

/* ---- files and directories ---- */

static void write_file(struct run *r, int machine, int number, const struct store *store)
{
	struct sim_server *n = &r->sim->servers[machine];

	n->id = (uint64_t)number;
	n->placed = true;
	n->list_count = 0;
	for (int k = 1; k <= store->count; k++) {
		struct raft_member *line = &n->list[n->list_count++];

		*line = (struct raft_member){ .id = (uint64_t)k, .role = RAFT_NODE_VOTER };
		sim_spec(store->machine_of[k], false, line->address, sizeof(line->address));
	}
}

static void take_copy(struct run *r, struct copy *c, int machine)
{
	struct sim_server *n = &r->sim->servers[machine];

	if (c->disk != NULL)
		sim_disk_free(c->disk);
	snprintf(c->folder, sizeof(c->folder), "%s/copy-%td", r->sim->root, (char *)c - (char *)r);
	copy_folder(r->sim, n->dir, "", c->folder, "");
	c->disk = sim_disk_clone(n->disk, below(r, UINT64_MAX));
	c->files = n->files;
	c->applied = judge_directory(r->judge, machine);
}

static void empty_directory(struct run *r, int machine)
{
	sim_crash(r->sim, machine, false);
	server_empty_disks(&r->sim->servers[machine]);
	judge_set_directory(r->judge, machine, NULL);
}

static void put_copy(struct run *r, const struct copy *c, int machine)
{
	struct sim_server *n = &r->sim->servers[machine];

	empty_directory(r, machine);
	sim_disk_free(n->disk);
	n->disk = sim_disk_clone(c->disk, below(r, UINT64_MAX));
	copy_folder(r->sim, c->folder, "", n->dir, "");
	n->files = c->files;
	judge_set_directory(r->judge, machine, c->applied);
}

static void copy_directory(struct run *r, int from, int to)
{
	take_copy(r, &r->moving[0], from);
	put_copy(r, &r->moving[0], to);
}

static void start_in_any_order(struct run *r, uint32_t set)
{
	while (set != 0) {
		int machine = any_of(r, set);

		set &= ~MACHINE(machine);
		sim_crash(r->sim, machine, false);
		sim_start(r->sim, machine);
		pause_between_steps(r);
	}
}

static void edit_files_in_any_order(struct run *r)
{
	for (uint32_t left = machines_of(&r->own); left != 0;) {
		int number = 1 + (int)below(r, (uint64_t)r->own.count),
		    machine = r->own.machine_of[number];

		if ((left & MACHINE(machine)) == 0)
			continue;
		left &= ~MACHINE(machine);
		sim_crash(r->sim, machine, false);
		write_file(r, machine, number, &r->own);
		start_in_any_order(r, MACHINE(machine));
	}
}

static void stop_all(struct run *r, uint32_t set)
{
	EACH (i, set)
		sim_crash(r->sim, i, false);
}

/* The writes that are under way are acknowledged first, so that the judge knows all that a directory loses. */
static void note_changes(struct run *r, uint32_t machines)
{
	r->changed |= machines;
	judge_directories_changed(r->judge, machines_of(&r->own));
	sim_run(r->sim, 20);
	judge_directories_changed(r->judge, machines_of(&r->own));
}

/* ---- waiting ---- */

/* Returns the largest set of these machines that serve under one leader. */
static uint32_t largest_group(struct run *r, uint32_t set)
{
	uint32_t largest = 0;

	EACH (leader, set) {
		const struct sim_server *n = &r->sim->servers[leader];
		uint32_t group = 0;

		EACH (i, set)
			if (machine_serves(r->sim, i) &&
			    raft_node_leader(r->sim->servers[i].raft) == n->id)
				group |= MACHINE(i);
		if (__builtin_popcount(group) > __builtin_popcount(largest))
			largest = group;
	}
	return largest;
}

static bool is_whole(struct run *r, const struct store *store)
{
	struct raft_member members[RAFT_NODE_MEMBERS_MAX];

	EACH (i, machines_of(store)) {
		const struct sim_server *n = &r->sim->servers[i];

		if (!machine_serves(r->sim, i) || n->files.joining ||
		    machine_has_conflict(r->sim, i) ||
		    raft_node_members(n->raft, members, PK_COUNT(members)) != (size_t)store->count)
			return false;
		for (int k = 0; k < store->count; k++)
			if (members[k].role != RAFT_NODE_VOTER)
				return false;
	}
	return true;
}

static bool becomes_whole(struct run *r, const struct store *store, int64_t ms)
{
	for (; ms > 0 && sim_violation(r->sim) == NULL && !is_whole(r, store); ms -= STEP_MS)
		work(r, STEP_MS);
	return ms > 0;
}

static void expect_whole(struct run *r, const struct store *store, const char *after)
{
	if (!becomes_whole(r, store, 2 * CALM_MS))
		sim_violate(r->sim, "rule 4: the store is not whole after %s", after);
	work(r, 1500); /* The list of servers follows. */
}

static bool takes_writes(struct run *r, uint32_t machines, int64_t ms)
{
	uint64_t before = writers_acknowledged(r->writers, machines);

	for (; ms > 0 && sim_violation(r->sim) == NULL &&
	       writers_acknowledged(r->writers, machines) == before;
	     ms -= STEP_MS)
		work(r, STEP_MS);
	return ms > 0;
}

static void found(struct run *r, const struct store *store)
{
	for (int number = 1; number <= store->count; number++)
		write_file(r, store->machine_of[number], number, store);
	start_in_any_order(r, machines_of(store));
	expect_whole(r, store, "its founding");
}

static void need_other_store(struct run *r)
{
	if (r->other.count != 0)
		return;
	r->other = (struct store){ 3, { 0, FIRST_OTHER, FIRST_OTHER + 1, FIRST_OTHER + 2 } };
	found(r, &r->other);
}

/* ---- what the operator does after an episode ---- */

static void discard(struct run *r, int machine)
{
	empty_directory(r, machine);
	r->sim->servers[machine].files.joining = true;
	sim_start(r->sim, machine);
}

/* Returns false if no majority serves. `recover` is the cure then, and real servers test that. */
static bool repair(struct run *r)
{
	uint32_t all = machines_of(&r->own), right = all & ~r->changed;
	bool has_right_majority = __builtin_popcount(right) > r->own.count / 2;

	r->changed = 0;
	if (!takes_writes(r, all, has_right_majority ? CALM_MS : CALM_MS / 2) && has_right_majority)
		sim_violate(r->sim, "rule 4: a majority has the right directories and addresses, "
				    "and takes no write");
	if (!becomes_whole(r, &r->own, 2 * GREETED_MS)) {
		judge_status(r->judge);
		uint32_t kept = largest_group(r, all);
		if (__builtin_popcount(kept) <= r->own.count / 2)
			return false;
		sim_run(r->sim, STEP_MS); /* No write is under way now. */
		judge_history_chosen(r->judge, any_of(r, kept), all & ~kept);
		EACH (i, all & ~kept) {
			conflicts += machine_has_conflict(r->sim, i);
			if (machine_has_conflict(r->sim, i) || sim_damaged(r->sim, i))
				discard(r, i);
		}
	}
	expect_whole(r, &r->own, "the cure that the status names");
	if (sim_violation(r->sim) == NULL)
		judge_writes(r->judge, r->own.machine_of[1]);
	return true;
}

/* ---- episodes ---- */

static void change_directory(struct run *r, int number)
{
	int machine = r->own.machine_of[number], source = any_of(r, machines_of(&r->own));
	uint64_t kind = below(r, 6);

	sim_say(r->sim, "OPERATOR: number %d gets a directory of kind %" PRIu64, number, kind);
	if (kind <= 2 && r->old[number].disk != NULL) {
		put_copy(r, &r->old[number], machine);
	} else if (kind == 3 && source != machine) {
		copy_directory(r, source, machine);
		judge_set_directory(r->judge, machine, NULL);
		r->sim->servers[machine].ailing =
			true; /* It refuses to start with another number's log. */
	} else if (kind == 4 && number <= r->other.count) {
		copy_directory(r, r->other.machine_of[number], machine);
	} else {
		empty_directory(r, machine);
	}
}

static void episode_directories(struct run *r)
{
	uint32_t all = machines_of(&r->own), changed = (uint32_t)below(r, MACHINE(MACHINES)) & all;
	uint32_t stopped = changed |
			   (below(r, 2) == 0 ? all : (uint32_t)below(r, MACHINE(MACHINES)) & all);

	if (below(r, 3) == 0)
		need_other_store(r);
	stop_all(r, stopped);
	for (int number = 1; number <= r->own.count; number++)
		if ((changed & MACHINE(r->own.machine_of[number])) != 0)
			change_directory(r, number);
	note_changes(r, changed);
	start_in_any_order(r, stopped);
}

static int free_machine(struct run *r)
{
	return any_of(r, (MACHINE(FIRST_OTHER) - 1) & ~machines_of(&r->own));
}

/* A clone of one machine boots at another address, with the same file. */
static void episode_second_process(struct run *r)
{
	int number = 1 + (int)below(r, (uint64_t)r->own.count), spare = free_machine(r);

	copy_directory(r, r->own.machine_of[number], spare);
	write_file(r, spare, number, &r->own);
	pause_between_steps(r);
	if (r->own.count > 1) /* The clone of a store's only server is a copy of the whole store. */
		sim_start(r->sim, spare);
	work(r, GREETED_MS);
	start_in_any_order(r, (uint32_t)below(r, MACHINE(MACHINES)) & machines_of(&r->own));
	if (!takes_writes(r, machines_of(&r->own), CALM_MS))
		sim_violate(r->sim,
			    "rule 4: the store takes no write beside a clone of one server");
	empty_directory(r, spare);
}

/* All directories are restored under other names, as into a staging namespace. */
static void episode_copy(struct run *r)
{
	if (r->other.count != 0 || r->own.count != 3)
		return;
	r->other = (struct store){ 3, { 0, FIRST_OTHER, FIRST_OTHER + 1, FIRST_OTHER + 2 } };
	for (int number = 1; number <= 3; number++) {
		copy_directory(r, r->own.machine_of[number], r->other.machine_of[number]);
		write_file(r, r->other.machine_of[number], number, &r->other);
	}
	judge_copy_begins(r->judge);
	start_in_any_order(r,
			   OTHERS | ((uint32_t)below(r, MACHINE(MACHINES)) & machines_of(&r->own)));
	start_in_any_order(r, machines_of(&r->own));
	expect_whole(r, &r->other, "it was copied");
	stop_all(r, OTHERS);
	r->other.count = -1; /* Its directories are no foreign ones, so they are not used again. */
}

/* A server that leaves keeps its volume, and returns on it or on an empty one. */
static void episode_lists(struct run *r)
{
	struct store before = r->own;

	r->own.count = before.count == 3 ? (below(r, 3) == 0 ? 1 : 5) : 3;
	for (int number = before.count + 1; number <= r->own.count; number++) {
		struct store known = { number - 1, { 0 } };

		memcpy(known.machine_of, r->own.machine_of, sizeof(known.machine_of));
		int machine = r->own.machine_of[number] = any_of(r, (MACHINE(FIRST_OTHER) - 1) &
									    ~machines_of(&known));
		if (r->old[number].disk != NULL && below(r, 2) == 0)
			put_copy(r, &r->old[number], machine);
		else
			empty_directory(r, machine);
	}
	uint32_t leaving = machines_of(&before) & ~machines_of(&r->own);
	if (r->own.count > before.count / 2 && below(r, 2) == 0)
		stop_all(r, leaving);
	edit_files_in_any_order(r);
	/* Only a leader that has the new lines follows them. */
	for (int tries = 0; leaving != 0 && tries < 40 && !becomes_whole(r, &r->own, GREETED_MS);
	     tries++)
		start_in_any_order(r, leaving);
	if (!becomes_whole(r, &r->own, CALM_MS))
		r->changed = machines_of(&r->own) & ~machines_of(&before);
	stop_all(r, leaving);
	for (int number = r->own.count + 1; number <= before.count; number++) {
		take_copy(r, &r->old[number], before.machine_of[number]);
		empty_directory(r, before.machine_of[number]);
	}
}

/* Two servers swap their addresses, or one moves to a free address. All files are edited. */
static void episode_addresses(struct run *r)
{
	int a = 1 + (int)below(r, (uint64_t)r->own.count),
	    b = 1 + (int)below(r, (uint64_t)r->own.count);
	int from = r->own.machine_of[a], to = a != b ? r->own.machine_of[b] : free_machine(r);

	stop_all(r, MACHINE(from) | MACHINE(to));
	take_copy(r, &r->moving[1], to);
	copy_directory(r, from, to);
	if (a != b)
		put_copy(r, &r->moving[1], from);
	else
		empty_directory(r, from);
	r->own.machine_of[b] = from;
	r->own.machine_of[a] = to;
	edit_files_in_any_order(r);
}

/* A server of another store with the same name and key has one of this store's addresses in its file. */
static void episode_wrong_line(struct run *r)
{
	need_other_store(r);
	if (r->other.count < 0)
		return;
	struct store wrong = r->other;
	int number = 1 + (int)below(r, 3), line = 1 + number % 3,
	    machine = r->other.machine_of[number];

	wrong.machine_of[line] = r->own.machine_of[line <= r->own.count ? line : 1];
	sim_crash(r->sim, machine, false);
	write_file(r, machine, number, &wrong);
	sim_start(r->sim, machine);
	start_in_any_order(r,
			   (uint32_t)below(r, MACHINE(MACHINES)) & (machines_of(&r->own) | OTHERS));
	work(r, GREETED_MS);
	judge_status(r->judge);
	if (!takes_writes(r, machines_of(&r->own), CALM_MS))
		sim_violate(
			r->sim,
			"rule 4: the store takes no write while a server of another one dials it");
	sim_crash(r->sim, machine, false);
	write_file(r, machine, number, &r->other);
	sim_start(r->sim, machine);
}

static void play(struct run *r)
{
	static void (*const episodes[])(
		struct run *) = { episode_directories, episode_second_process, episode_copy,
				  episode_lists,       episode_addresses,      episode_wrong_line };

	r->own = (struct store){ below(r, 4) == 0 ? 5 : 3, { 0, 0, 1, 2, 3, 4 } };
	found(r, &r->own);
	for (uint64_t left = 2 + below(r, 2); left > 0 && sim_violation(r->sim) == NULL; left--) {
		size_t kind = below(r, 2) == 0 ? 0 : (size_t)below(r, PK_COUNT(episodes));

		for (int number = 1; number <= r->own.count; number++)
			if (r->old[number].disk == NULL || below(r, 4) == 0)
				take_copy(r, &r->old[number], r->own.machine_of[number]);
		pause_between_steps(r);
		sim_say(r->sim, "OPERATOR: episode %s", episode_names[kind]);
		episode_counts[kind]++;
		episodes[kind](r);
		if (!repair(r))
			return;
	}
}

static void drop_copy(struct copy *c)
{
	if (c->disk == NULL)
		return;
	sim_disk_free(c->disk);
	remove_folder(c->folder);
}

static bool passes(uint64_t seed, bool verbose)
{
	struct run r = { .judge = judge_new() };
	const struct sim_options options = { .judge = judge_hooks(r.judge),
					     .seed = seed,
					     .servers = MACHINES,
					     .spares = MACHINES,
					     .tick_ms = 2000,
					     .commit_overlay_bytes = 4096 << seed % 8,
					     .commit_log_bytes = 4096 << seed % 8,
					     .commit_pages_bytes = 1 << 24,
					     .commit_disk_bytes = 1 << 24,
					     .waiting_bytes_max = 1 << 24,
					     .backlog_bytes_max = 1 << 24,
					     .pipelined_bytes = seed % 3 * 128,
					     .snapshot_log_bytes = 16384 << seed % 7,
					     .trailing_entries = 16,
					     .segment_bytes = 32768,
					     .verbose = verbose };

	r.sim = sim_new(&options);
	judge_begin(r.judge, r.sim);
	r.writers = writers_new(r.sim, r.judge);
	play(&r);
	bool has_passed = sim_violation(r.sim) == NULL;
	if (!has_passed)
		printf("FAILED seed %" PRIu64 ": %s\n  replay: make sim-operator SEED=%" PRIu64
		       "\n",
		       seed, sim_violation(r.sim), seed);
	sim_describe(r.sim);
	for (size_t i = 0; i < PK_COUNT(r.old); i++)
		drop_copy(&r.old[i]);
	for (size_t i = 0; i < PK_COUNT(r.moving); i++)
		drop_copy(&r.moving[i]);
	sim_free(r.sim);
	writers_free(r.writers);
	judge_free(r.judge);
	return has_passed;
}

int main(int argc, char **argv)
{
	if (argc < 2 || argc > 3) {
		fprintf(stderr,
			"usage: operator_sim FIRST_SEED COUNT, or operator_sim SEED to tell one\n");
		return 2;
	}
	uint64_t first = strtoull(argv[1], NULL, 10),
		 count = argc == 3 ? strtoull(argv[2], NULL, 10) : 1, failed = 0;

	setvbuf(stdout, NULL, _IOLBF, 0);
	for (uint64_t seed = first; seed < first + count; seed++)
		failed += !passes(seed, argc == 2);
	printf("operator: %" PRIu64 " seeds, %" PRIu64 " failed; %" PRIu64
	       " refused servers repaired; episodes:",
	       count, failed, conflicts);
	for (size_t i = 0; i < PK_COUNT(episode_names); i++)
		printf("%s %" PRIu64 " %s", i > 0 ? "," : "", episode_counts[i], episode_names[i]);
	printf("\n");
	return failed != 0;
}
