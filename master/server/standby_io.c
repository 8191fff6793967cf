/* While another master leads, a core follows its records, so that a takeover has little to read. */
#include "base/log.h"
#include "master/server/server_impl.h"
#include "recipes/records.h"

/* A task that lives shorter than this is never read, and a takeover reads this much of changes. */
#define FOLLOW_MS 1000

static void on_timer(void *owner)
{
	struct master_server *s = owner;
	bool again = s->standby_state == STANDBY_STALE;

	if (s->standby_state == STANDBY_FOLLOWS) {
		records_flush(s->records);
		return;
	}
	standby_end(s);
	if (again)
		standby_begin(s);
}

void standby_begin(struct master_server *s)
{
	if (s->standby != NULL || s->master != NULL || s->stopped != NULL ||
	    s->o->registry == REGISTRY_IN_MEMORY)
		return;
	LOG_INFO("master.standby", "id=%s", s->id);
	s->standby = leader_core_new(s);
	s->standby_state = STANDBY_FOLLOWS;
	s->standby_interrupted = false;
	s->records = leader_records_new(s, NULL);
	s->standby_timer = net_timer_new(s->loop, on_timer, s);
	net_timer_every(s->standby_timer, FOLLOW_MS);
}

void standby_end(struct master_server *s)
{
	if (s->standby == NULL)
		return;
	net_timer_free(s->standby_timer);
	records_free(s->records);
	master_free(s->standby);
	s->records = NULL;
	s->standby = NULL;
}

struct master *standby_take(struct master_server *s, const char *guard)
{
	if (s->standby != NULL &&
	    (s->standby_state != STANDBY_FOLLOWS || !records_take_over(s->records, guard)))
		standby_end(s);
	struct master *m = s->standby;
	if (m != NULL)
		net_timer_free(s->standby_timer);
	s->standby = NULL;
	return m;
}

/* Until the next change of leaders, which begins anew. */
static void give_up(struct master_server *s, const char *reason)
{
	if (s->standby_state != STANDBY_FAILED)
		LOG_WARN("master.not_following",
			 "error=\"%s\" note=\"a takeover will read all records\"", reason);
	s->standby_state = STANDBY_FAILED;
}

void standby_on_session(struct master_server *s, bool connected)
{
	if (s->standby == NULL)
		return;
	s->standby_interrupted = true;
	if (connected && s->standby_state == STANDBY_FOLLOWS)
		records_reconnected(s->records);
}

void standby_on_over(struct master_server *s, const char *reason)
{
	if (s->standby_interrupted && s->standby_state == STANDBY_FOLLOWS)
		s->standby_state = STANDBY_STALE;
	else
		give_up(s, reason);
}

void standby_on_record(struct master_server *s, struct pk_bytes name, struct pk_bytes value)
{
	struct pk_err err = PK_ERR_INIT;
	int rc = master_recover(s->standby, name, value, &err);

	if (rc == PK_EFOREIGN)
		give_up(s, "a later version writes the state: upgrade this master");
	else if (rc != 0)
		LOG_ERROR("master.record", "name=%.*s error=\"%s\"", (int)name.len,
			  (const char *)name.data, err.text);
}

void standby_on_removed(struct master_server *s, struct pk_bytes name)
{
	if (!master_forget(s->standby, name) && s->standby_state == STANDBY_FOLLOWS)
		s->standby_state = STANDBY_STALE;
}
