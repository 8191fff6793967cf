#include "marathon/server/logging_io.h"

#include "base/log.h"
#include "base/mem.h"

struct logging {
	struct net_timer *expiry; /* active while a level is set for a time */
	enum pk_log_level lasting;
};

static const char *const levels[] = { [PK_LOG_ERROR] = "ERROR",
				      [PK_LOG_WARN] = "WARN",
				      [PK_LOG_INFO] = "INFO",
				      [PK_LOG_DEBUG] = "DEBUG" };

static void on_expiry(void *owner)
{
	pk_log_set_level(((struct logging *)owner)->lasting);
}

struct logging *logging_new(struct net_loop *loop)
{
	struct logging *l = pk_alloc(sizeof(*l));

	l->expiry = net_timer_new(loop, on_expiry, l);
	return l;
}

void logging_free(struct logging *l)
{
	if (l == NULL)
		return;
	net_timer_free(l->expiry);
	free(l);
}

json_t *logging_show(void)
{
	return json_pack("{ss}", "ROOT", levels[pk_log_level_now()]);
}

/* Returns -1 for an unknown name. Marathon's "trace" is the same as debug here. */
static int level_named(const char *name)
{
	for (size_t k = 0; k < PK_COUNT(levels); k++)
		if (strcasecmp(levels[k], name) == 0)
			return (int)k;
	return strcasecmp(name, "trace") == 0 ? PK_LOG_DEBUG : -1;
}

json_t *logging_change(struct logging *l, const json_t *wish)
{
	int level = level_named(value_text_or(wish, "level", ""));
	json_t *duration = value_at(wish, "durationSeconds");
	json_int_t seconds = json_integer_value(duration);

	if (level < 0 || (duration != NULL && !json_is_integer(duration)) || seconds < 0 ||
	    seconds > INT32_MAX)
		return NULL;
	if (!net_timer_active(l->expiry))
		l->lasting = pk_log_level_now();
	if (duration != NULL)
		net_timer_start(l->expiry, seconds * 1000, 0);
	else
		net_timer_stop(l->expiry);
	pk_log_set_level((enum pk_log_level)level);

	/* Marathon's clients always name a logger. The others also get what a GET shows. */
	json_t *answer = value_at(wish, "logger") != NULL ? json_object() : logging_show();
	json_object_update_new(answer, json_pack("{sO* sO sO*}", "logger", value_at(wish, "logger"),
						 "level", value_at(wish, "level"),
						 "durationSeconds", duration));
	return answer;
}
