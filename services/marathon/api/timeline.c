#include "marathon/api/timeline.h"

#include "api/share.h"
#include "base/mem.h"
#include "base/utf8.h"

static const char *copy_text(const char *text)
{
	if (text == NULL)
		return NULL;
	struct pk_bytes kept = pk_utf8_cut(pk_bytes_str(text), PK_SPAN_TEXT_BYTES_MAX);
	return pk_strndup(text, kept.len);
}

static struct step step_copy(struct step s)
{
	const char **texts[] = { &s.app, &s.instance, &s.host, &s.note, &s.error };

	for (size_t k = 0; k < PK_COUNT(texts); k++)
		*texts[k] = copy_text(*texts[k]);
	return s;
}

static void step_release(const struct step *s)
{
	const char *texts[] = { s->app, s->instance, s->host, s->note, s->error };

	for (size_t k = 0; k < PK_COUNT(texts); k++)
		free((char *)texts[k]);
}

void timeline_add_step(struct timelines *all, struct timeline *t, const struct step *step)
{
	if (t->step_count < TIMELINE_STEPS_MAX) {
		if ((t->step_count & (t->step_count - 1)) == 0)
			t->steps = pk_realloc(t->steps,
					      (2 * t->step_count + 1) * sizeof(*t->steps));
		t->steps[t->step_count++] = step_copy(*step);
		all->step_count++;
		return;
	}
	struct step *last = &t->steps[t->step_count - 1];
	t->omitted_count++;
	if (step->end_us - step->start_us > last->end_us - last->start_us) {
		step_release(last);
		*last = step_copy(*step);
	}
}

static void timeline_free(struct timelines *all, struct timeline *t)
{
	TAILQ_REMOVE(&all->all, t, next);
	all->count--;
	all->step_count -= t->step_count;
	for (size_t k = 0; k < t->step_count; k++)
		step_release(&t->steps[k]);
	json_decref(t->apps);
	free(t->failure);
	free(t->steps);
	free(t);
}

/* An app that is scaled every minute must not push the other apps' timelines out. */
static void trim_app(struct timelines *all, const json_t *apps)
{
	struct timeline *t, *next;
	size_t seen = 0;

	TAILQ_FOREACH_SAFE (t, &all->all, next, next)
		if (json_equal(t->apps, apps) && ++seen > TIMELINES_PER_APP_MAX && t->ended_us != 0)
			timeline_free(all, t);
}

static const char *first_app(const struct timeline *t)
{
	return json_object_size(t->apps) > 0 ? json_object_iter_key(json_object_iter(t->apps)) : "";
}

/* Returns the oldest timeline that has ended, of the team that has most of them or of their steps; or NULL. */
static struct timeline *choose_surplus(struct timelines *all, bool by_steps)
{
	json_auto_t *tally = json_object();
	struct timeline *t, *chosen = NULL;
	size_t greatest = 0;

	TAILQ_FOREACH (t, &all->all, next) {
		if (t->ended_us == 0)
			continue;
		size_t sum = share_count(tally, first_app(t), by_steps ? t->step_count : 1);

		if (sum >= greatest) {
			greatest = sum;
			chosen = t;
		}
	}
	return chosen;
}

static void trim_oldest(struct timelines *all)
{
	while (all->count > all->count_max || all->step_count > TIMELINES_STEPS_MAX) {
		struct timeline *t = choose_surplus(all, all->count <= all->count_max);

		if (t == NULL)
			return;
		timeline_free(all, t);
	}
}

struct timeline *timelines_add(struct timelines *all, int64_t version, json_t *apps)
{
	struct timeline *t = pk_alloc(sizeof(*t));

	t->version = version;
	t->apps = apps;
	TAILQ_INSERT_HEAD(&all->all, t, next);
	all->count++;
	if (json_object_size(apps) == 1)
		trim_app(all, apps);
	trim_oldest(all);
	return t;
}

struct timeline *timelines_find(const struct timelines *all, int64_t version)
{
	struct timeline *t = TAILQ_FIRST(&all->all);

	while (t != NULL && t->version != version)
		t = TAILQ_NEXT(t, next);
	return t;
}

struct timelines *timelines_new(size_t count_max)
{
	struct timelines *all = pk_alloc(sizeof(*all));

	TAILQ_INIT(&all->all);
	all->count_max = count_max;
	return all;
}

void timelines_free(struct timelines *all)
{
	struct timeline *t, *next;

	TAILQ_FOREACH_SAFE (t, &all->all, next, next)
		timeline_free(all, t);
	free(all);
}
