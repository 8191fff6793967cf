#include "consensus/bootstrap.h"

/* One server's part: a sum of them is the same in any order. (The finalizer of splitmix64.) */
static uint64_t number_mix(uint64_t x)
{
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
	x = (x ^ x >> 27) * 0x94d049bb133111eb;
	return x ^ x >> 31;
}

uint64_t bootstrap_numbers(const struct raft_member *members, size_t count)
{
	uint64_t sum = count;

	for (size_t i = 0; i < count; i++)
		sum += number_mix(2 * members[i].id + (members[i].role == RAFT_NODE_VOTER));
	return sum != 0 ? sum : 1;
}

static bool may_found(const struct bootstrap_list *l)
{
	return l->numbers != 0 || l->text != 0;
}

static bool same_list(const struct bootstrap_list *a, const struct bootstrap_list *b)
{
	if (a->numbers != 0 && b->numbers != 0)
		return a->numbers == b->numbers;
	return a->text == b->text;
}

void bootstrap_init(struct bootstrap *f, uint64_t me, uint64_t life,
		    const struct raft_member *members, size_t count,
		    const struct bootstrap_list *list, bool joining)
{
	PK_ASSERT(count <= RAFT_NODE_MEMBERS_MAX && life != 0);
	*f = (struct bootstrap){ .me = me, .life = life, .list = *list, .data = joining };
	for (size_t i = 0; i < count; i++) {
		if (members[i].role != RAFT_NODE_VOTER)
			continue;
		f->voters[f->voter_count++] = (struct bootstrap_voter){
			.id = members[i].id, .fresh = members[i].id == me && may_found(list)
		};
	}
}

static bool is_member(const uint64_t *members, size_t count, uint64_t id)
{
	size_t i = 0;

	while (i < count && members[i] != id)
		i++;
	return i < count;
}

bool bootstrap_keep(struct bootstrap *f, uint64_t me, uint64_t life,
		    const struct raft_member *lines, size_t count,
		    const struct raft_member *members, size_t member_count, uint64_t term)
{
	size_t voters = 0;

	PK_ASSERT(count <= RAFT_NODE_MEMBERS_MAX && member_count <= RAFT_NODE_MEMBERS_MAX);
	*f = (struct bootstrap){ .me = me, .life = life, .data = true, .own_term = term };
	for (size_t i = 0; i < member_count; i++)
		if (members[i].role == RAFT_NODE_VOTER || members[i].id == me)
			f->members[f->member_count++] = members[i].id;
	for (size_t i = 0; i < count; i++) {
		bool votes = lines[i].role == RAFT_NODE_VOTER;

		voters += votes;
		if (votes && !is_member(f->members, f->member_count, lines[i].id))
			f->voters[f->voter_count++].id = lines[i].id;
	}
	size_t majority = voters / 2 + 1;
	if (f->voter_count < majority) {
		*f = (struct bootstrap){ 0 };
		return false;
	}
	f->waiting_needed = f->voter_count - majority + 1;
	return true;
}

void bootstrap_be_patient(struct bootstrap *f, bool patient)
{
	f->patient = patient;
}

static const struct bootstrap_voter *voter(const struct bootstrap *f, uint64_t id)
{
	for (size_t i = 0; i < f->voter_count; i++)
		if (f->voters[i].id == id)
			return &f->voters[i];
	return NULL;
}

int bootstrap_peer(struct bootstrap *f, uint64_t peer_id, const struct bootstrap_answer *a)
{
	struct bootstrap_voter *v = (struct bootstrap_voter *)voter(f, peer_id);

	if (a->term > f->term || (a->term == f->term && a->terms_needed > f->terms_needed)) {
		f->term = a->term;
		f->terms_needed = a->terms_needed;
	}
	if (v != NULL) {
		v->heard = true;
		v->waits_for = a->waits_for;
	}
	if (v != NULL && a->term > v->term)
		v->term = a->term;
	if (a->has_data) {
		if (f->teller == 0 && a->founded && a->waits_for == 0)
			f->teller = peer_id;
		f->data = true;
		return 0;
	}
	if (a->founded && !a->counted)
		return 0; /* it may have founded with an earlier life of ours */
	if (!may_found(&a->list))
		return PK_ENOENT;
	if (may_found(&f->list) && !same_list(&a->list, &f->list))
		return PK_ESTATE;
	if (v != NULL) {
		v->fresh = true;
		v->life = a->life;
	}
	return 0;
}

size_t bootstrap_fresh(const struct bootstrap *f)
{
	size_t count = 0;

	for (size_t i = 0; i < f->voter_count; i++)
		count += f->voters[i].fresh;
	return count;
}

size_t bootstrap_waiting(const struct bootstrap *f)
{
	size_t count = 0;

	for (size_t i = 0; f->member_count > 0 && i < f->voter_count; i++)
		count += is_member(f->members, f->member_count, f->voters[i].waits_for);
	return count;
}

uint64_t bootstrap_stranger(const struct bootstrap *f)
{
	for (size_t i = 0; f->member_count > 0 && i < f->voter_count; i++)
		if (f->voters[i].term != 0 &&
		    !is_member(f->members, f->member_count, f->voters[i].waits_for))
			return f->voters[i].id;
	return 0;
}

static bool all_heard(const struct bootstrap *f)
{
	for (size_t i = 0; i < f->voter_count; i++)
		if (!f->voters[i].heard && f->voters[i].id != f->me)
			return false;
	return true;
}

/* n - q + 1 with q = n / 2 + 1, where n counts the asking server, whether it is a voter or not. */
static size_t needed_of(size_t others)
{
	return others > 0 ? others + 1 - (others + 1) / 2 : 0;
}

size_t bootstrap_terms_needed(const struct bootstrap *f)
{
	size_t others = f->voter_count - (voter(f, f->me) != NULL);

	if (f->term == 0)
		return needed_of(others);
	return f->terms_needed < others ? f->terms_needed : others;
}

size_t bootstrap_terms_known(const struct bootstrap *f)
{
	size_t count = 0;

	for (size_t i = 0; i < f->voter_count; i++)
		count += f->voters[i].term != 0 && f->voters[i].id != f->me;
	return count;
}

uint64_t bootstrap_term(const struct bootstrap *f)
{
	return f->term;
}

enum bootstrap_verdict bootstrap_verdict(const struct bootstrap *f)
{
	if (f->member_count > 0)
		return bootstrap_waiting(f) >= f->waiting_needed ? BOOTSTRAP_KEEP : BOOTSTRAP_WAIT;
	if (f->data)
		return bootstrap_terms_known(f) >= bootstrap_terms_needed(f) ? BOOTSTRAP_JOIN
									     : BOOTSTRAP_WAIT;
	if (!may_found(&f->list) || bootstrap_fresh(f) <= f->voter_count / 2 ||
	    (f->patient && !all_heard(f)))
		return BOOTSTRAP_WAIT;
	return BOOTSTRAP_NEW;
}

struct bootstrap_answer bootstrap_answer(const struct bootstrap *f, const struct raft_node *raft,
					 bool joining, const struct bootstrap_list *list,
					 uint64_t to_id, uint64_t to_life)
{
	struct bootstrap_answer a = { .list = *list };

	if (joining)
		a.waits_for = f->teller;
	if (raft == NULL) {
		a.has_data = f->data;
		a.life = f->life;
		a.term = f->own_term;
		a.founded = f->own_term != 0;
		if (a.founded)
			a.terms_needed = (uint8_t)needed_of(
				f->member_count - is_member(f->members, f->member_count, to_id));
		return a;
	}
	const struct bootstrap_voter *to = voter(f, to_id);
	struct raft_member members[RAFT_NODE_MEMBERS_MAX];
	size_t count = raft_node_members(raft, members, PK_COUNT(members)), others = 0;

	for (size_t i = 0; i < count; i++)
		others += members[i].role == RAFT_NODE_VOTER && members[i].id != to_id;
	a.terms_needed = (uint8_t)needed_of(others);
	a.founded = true;
	a.counted = !f->data && to != NULL && to_life != 0 && to->life == to_life;
	/* The bootstrap entry alone is what any new server of this list would have. */
	a.has_data = joining || (!a.counted && raft_node_last_index(raft) > 1);
	a.term = raft_node_term(raft);
	return a;
}
