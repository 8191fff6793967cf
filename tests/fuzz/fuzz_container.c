/* One text as a ContainerInfo for each containerizer, an image's name, a challenge, logins,
 * an env-file, a DNS message, and the Engine's archive of a file. */
#include <stdlib.h>

#include "container/docker/engine_file.h"
#include "container/images/login.h"
#include "container/images/reference.h"
#include "container/network/resolver.h"
#include "download/unpack.h"
#include "tests/agent/container/fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void plan_one(struct pk_arena *a, const Mesos__ContainerInfo *info, bool docker)
{
	struct container_options options = { 0 };
	struct setup setup = { .o = &options,
			       .dir = "/c",
			       .mesos = true,
			       .docker = docker,
			       .namespaces = true,
			       .images = true,
			       .isolators = ISOLATE_FILESYSTEM | ISOLATE_PIDS,
			       .pull = ARENA_NEW(a, ct__pull) };
	struct container_spec spec = { .info = info,
				       .sandbox = "/s",
				       .id = from_json(a, &mesos__container_id__descriptor,
						       "{'value':'id'}") };
	struct pk_err err = PK_ERR_INIT;
	struct pk_buf body = PK_BUF_INIT;

	pk_opt_defaults(option_rows, PK_COUNT(option_rows), &options);
	const Ct__Plan *plan = plan_make(a, &setup, &spec, NULL, 0, &err);

	PK_ASSERT(plan != NULL || text_set(err.text));
	if (plan != NULL && plan->pull != NULL) {
		struct record r = { .a = a,
				    .dir = "/c/id",
				    .plan = message_copy(plan, a),
				    .limits = ARENA_NEW(a, ct__limits) };
		const Ct__Confinement *c = plan->confinement;

		/* Without the agent's permission, no definition lifts the confinement. */
		PK_ASSERT(!c->privileged && c->limit_caps && c->seccomp_builtin &&
			  plan->n_devices == 0);
		PK_ASSERT(!(c->bounding_caps & plan_capability("SYS_ADMIN")));
		plan_docker_create(&r, &body);
	}
	pk_buf_release(&body);
	pk_opt_release(option_rows, PK_COUNT(option_rows), &options);
}

static void answer_with_itself(struct pk_bytes message)
{
	struct resolver_question question;
	struct pk_buf answer = PK_BUF_INIT;

	if (resolver_read_question(message, &question) &&
	    resolver_write_answer(&question, message, &answer))
		PK_ASSERT(answer.len >= question.head.len && answer.len <= message.len + 1);
	pk_buf_release(&answer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pk_arena a = { 0 };
	struct pk_err err = PK_ERR_INIT;
	const char *text = pk_arena_text(&a, pk_bytes(data, size));
	const Mesos__ContainerInfo *info = message_from_json(&mesos__container_info__descriptor,
							     pk_bytes(data, size), &a, &err);
	const char *realm = challenge_parameter(&a, text, "realm");
	struct reference first, again;
	struct login login;

	answer_with_itself(pk_bytes(data, size));
	if (info != NULL) {
		plan_one(&a, info, false);
		plan_one(&a, info, true);
	}
	if (size < 900 && reference_parse(&first, &a, text, DOCKER_HUB, &err) == 0) {
		PK_ASSERT(reference_parse(&again, &a, first.full, "other.example", &err) == 0);
		PK_ASSERT(strcmp(first.full, again.full) == 0);
	}
	struct engine_file file = engine_file_unpack(&a, pk_bytes(data, size));
	Ct__Command variables = CT__COMMAND__INIT;

	PK_ASSERT(file.text == NULL || (file.link == NULL && strlen(file.text) < size));
	if (plan_env_file(&a, text, &variables, &err) == 0) {
		for (size_t i = 0; i < variables.n_env; i++)
			PK_ASSERT(strchr(variables.env[i], '=') > variables.env[i]);
	}
	PK_ASSERT(strstr(reference_api_path(&a, text), "/v2") != NULL);
	PK_ASSERT(realm == NULL || strstr(text, realm) != NULL);
	if (login_parse(&a, text, "host/team/app", &login, &err) == 0 &&
	    login_parse_answer(&a, text, &login))
		PK_ASSERT((login.user == NULL) == (login.password == NULL));
	char *path = unpack_path(text, UNPACK_LINKS_AS_ROOT, &err);

	PK_ASSERT(path == NULL || strstr(arena_printf(&a, "%s/", path), "/../") == NULL);
	free(path);
	pk_arena_release(&a);
	return 0;
}
