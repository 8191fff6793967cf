/*
 * Keeps top-level groups of tasks apart: whose ids a command gets, and what it sees of the host.
 */
#include "container/plan/plan_impl.h"

#include "base/mutant.h"

static bool wants_user_namespace(const struct planner *p)
{
	const struct container_group *group = &p->spec->group;

	if (p->plan->pull == NULL || (group->isolated && group->is_nobody))
		return false;
	return p->s->o->user_namespaces == USER_NAMESPACES_ON ||
	       (p->s->user_namespaces && group->isolated && p->spec->unprivileged);
}

static void plan_user_namespace(struct planner *p)
{
	const char *why = NULL;

	if (!wants_user_namespace(p))
		return;
	if (p->engine)
		why = "the Docker Engine decides that by its setting userns-remap";
	else if (p->info->docker != NULL && p->info->docker->privileged)
		why = "it is privileged";
	p->plan->user_namespace = why == NULL;
	p->plan->pull->copy |= why == NULL && p->s->copies_for_users;
	if (why != NULL && p->s->o->user_namespaces == USER_NAMESPACES_ON)
		ARENA_ADD(p->a, p->plan, notices,
			  arena_printf(p->a, "This container gets no user namespace: %s", why));
}

/* A command without an image sees the host's files, but for the agent's own and the shared /tmp. */
static void plan_hidden(struct planner *p)
{
	const struct container_group *group = &p->spec->group;
	Ct__Plan *plan = p->plan;

	ARENA_ADD(p->a, plan, hidden, p->s->work_dir);
	ARENA_ADD(p->a, plan, hidden, p->s->pull->store_dir);
	for (size_t i = 0; i < group->hidden_count; i++)
		ARENA_ADD(p->a, plan, hidden, group->hidden[i]);
	plan->kept = group->kept != NULL ? group->kept : "";
}

int plan_group(struct planner *p)
{
	const struct container_spec *spec = p->spec;
	Ct__Plan *plan = p->plan;
	bool image = plan->pull != NULL;

	plan->first_id = spec->group.first_id;
	if (plan->first_id == 0)
		return 0;
	plan->holds_tasks = spec->group.holds_tasks;
	plan_user_namespace(p);
	if (!spec->group.isolated)
		return 0;
	plan->isolated = true;
	/* Without a user namespace, an image's own user could be root or a user of the host. */
	plan->as_group = !text_set(spec->user) && (!image || spec->group.is_nobody ||
						   (spec->unprivileged && !plan->user_namespace &&
						    !MUTANT(agent_image_keeps_root)));
	if (image)
		return 0;
	if (p->s->namespaces && !(text_set(spec->user) && strcmp(spec->user, "root") == 0))
		plan_hidden(p);
	if (plan->as_group)
		ARENA_ADD(p->a, plan->command, env, arena_printf(p->a, "HOME=%s", plan->sandbox));
	return 0;
}
