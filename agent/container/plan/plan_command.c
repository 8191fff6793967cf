/*
 * Command and environment, of the task and of the image.
 * Source: Mesos 1.12, the table in docs/isolators/docker-runtime.md.
 */
#include "container/plan/plan_impl.h"

#include <stdlib.h>
#include <strings.h>

#define DEFAULT_PATH "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

const ProtobufCBinaryData *plan_secret(const Mesos__Secret *secret, struct pk_err *err)
{
	if (secret != NULL && secret->value != NULL)
		return &secret->value->data;
	pk_err_set(err, PK_EINVAL,
		   "The secret '%s' has no value, and this agent resolves no references",
		   secret != NULL && secret->reference != NULL ? secret->reference->name : "");
	return NULL;
}

int plan_command(struct pk_arena *a, const Mesos__CommandInfo *info, Ct__Command *to,
		 struct pk_err *err)
{
	for (size_t i = 0; info->environment != NULL && i < info->environment->n_variables; i++) {
		const Mesos__Environment__Variable *v = info->environment->variables[i];
		const char *value = v->value != NULL ? v->value : "";

		if (v->type == MESOS__ENVIRONMENT__VARIABLE__TYPE__SECRET) {
			const ProtobufCBinaryData *secret = plan_secret(v->secret, err);

			if (secret == NULL)
				return PK_EINVAL;
			value = pk_arena_text(a, pk_bytes(secret->data, secret->len));
		}
		ARENA_ADD(a, to, env, arena_printf(a, "%s=%s", v->name, value));
	}
	if (info->shell && info->value != NULL) {
		to->program = "/bin/sh";
		ARENA_ADD(a, to, argv, "sh");
		ARENA_ADD(a, to, argv, "-c");
		ARENA_ADD(a, to, argv, info->value);
		return 0;
	}
	to->program = info->value != NULL ? info->value : "";
	for (size_t i = 0; i < info->n_arguments; i++)
		ARENA_ADD(a, to, argv, info->arguments[i]);
	if (to->n_argv == 0 && text_set(to->program))
		ARENA_ADD(a, to, argv, to->program);
	return 0;
}

static void append(struct pk_arena *a, struct words *to, const char *const *words, size_t count)
{
	for (size_t i = 0; i < count; i++)
		ARENA_ADD(a, to, all, words[i]);
}

struct variable {
	struct pk_bytes name; /* the value follows it */
	size_t rank;
};

static int by_name_and_rank(const void *left, const void *right)
{
	const struct variable *l = left, *r = right;
	int order = pk_bytes_cmp(l->name, r->name);

	return order != 0 ? order : (l->rank > r->rank) - (l->rank < r->rank);
}

static void keep_last_of_each(struct pk_arena *a, struct words env, Ct__Command *to)
{
	struct variable *v = pk_arena_alloc(a, env.n_all * sizeof(*v));

	for (size_t i = 0; i < env.n_all; i++)
		v[i] = (struct variable){ pk_bytes(env.all[i], strcspn(env.all[i], "=")), i };
	qsort(v, env.n_all, sizeof(*v), by_name_and_rank);
	for (size_t i = 0; i < env.n_all; i++) {
		if (i + 1 == env.n_all || !pk_bytes_eq(v[i].name, v[i + 1].name))
			ARENA_ADD(a, to, env, env.all[v[i].rank]);
	}
}

Ct__Command *plan_resolve(struct pk_arena *a, const Ct__Plan *plan, const Ct__Command *command,
			  const Ct__ImageConfig *image, struct pk_err *err)
{
	Ct__Command *out = ARENA_NEW(a, ct__command);
	struct words argv = { 0 }, env = { 0 };

	if (image == NULL)
		image = ARENA_NEW(a, ct__image_config);
	/* ENTRYPOINT [""] is how an image drops the entry point of the image that it builds on. */
	bool no_entry = image->n_entrypoint == 1 && !text_set(image->entrypoint[0]);

	if (!text_set(command->program) && !no_entry)
		append(a, &argv, image->entrypoint, image->n_entrypoint);
	if (command->n_argv > 0)
		append(a, &argv, command->argv, command->n_argv);
	else
		append(a, &argv, image->cmd, image->n_cmd);
	if (argv.n_all == 0) {
		pk_err_set(err, PK_EINVAL, "Neither the task nor an image names a command to run");
		return NULL;
	}
	out->program = text_set(command->program) ? command->program : argv.all[0];
	out->argv = argv.all;
	out->n_argv = argv.n_all;

	ARENA_ADD(a, &env, all, DEFAULT_PATH);
	append(a, &env, image->env, image->n_env);
	append(a, &env, plan->command->env, plan->command->n_env);
	append(a, &env, command->env, command->n_env);
	keep_last_of_each(a, env, out);
	return out;
}

const char *plan_image_user(const Ct__Plan *plan, const Ct__ImageConfig *image)
{
	return text_set(plan->image_user) ? plan->image_user : image->user;
}

const char *plan_work_dir(const Ct__Plan *plan, const Ct__ImageConfig *image)
{
	if (text_set(plan->work_dir))
		return plan->work_dir;
	return image != NULL && text_set(image->workingdir) ? image->workingdir
							    : plan->sandbox_inside;
}

static int signal_at(int base, const char *offset)
{
	char *end;
	long number = strtol(offset, &end, 10);

	return *end == '\0' && number > -base && number <= SIGRTMAX - base ? base + (int)number : 0;
}

int plan_signal(const char *text)
{
	const size_t realtime_bytes = strlen("RTMIN");

	if (strncasecmp(text, "SIG", 3) == 0)
		text += 3;
	for (int number = 1; number < SIGRTMIN; number++) {
		const char *name = sigabbrev_np(number);

		if (name != NULL && strcasecmp(text, name) == 0)
			return number;
	}
	if (strncasecmp(text, "RTMIN", realtime_bytes) == 0)
		return signal_at(SIGRTMIN, text + realtime_bytes);
	if (strncasecmp(text, "RTMAX", realtime_bytes) == 0)
		return signal_at(SIGRTMAX, text + realtime_bytes);
	return signal_at(0, text);
}
