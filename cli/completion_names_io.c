#include "cli/completion_names_io.h"

#include "base/mem.h"
#include "cli/gateway_io.h"
#include "cli/tasks/members.h"

#define TIMEOUT_MS 2000
#define PLAIN      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/@"

static const struct source {
	const char *group;    /* the beginning of the command's name */
	const char *argument; /* the beginning of its arguments in the usage line */
	int (*ask)(struct remote *r, const struct request *q, json_t **answer);
	const char *target;
	const char *list, *member; /* NULL: the answer, or the element, itself */
} sources[] = {
	{ "", "APP", remote_scheduler, "/v2/apps", "apps", "id" },
	{ "", "GROUP", remote_scheduler, "/v2/apps", "apps", "id" },
	{ "", "TASK", remote_master, "/tasks?limit=2000", "tasks", "name" },
	{ "", "AGENT", remote_master, "/slaves", "slaves", "hostname" },
	{ "", "JOB", remote_gateway, "/service/metronome/v1/jobs", NULL, "id" },
	{ "secret ", "NAME", remote_gateway, "/secrets/v1/secret/default/?list=true", "array",
	  NULL },
	{ "user ", "NAME", remote_gateway, "/acs/api/v1/users", "array", "uid" },
};

static const struct source *source_of(const struct cli_command *command)
{
	const char *args = command->args != NULL ? command->args + strspn(command->args, "[") : "";

	for (const struct source *s = sources; s < sources + PK_COUNT(sources); s++)
		if (strncmp(command->name, s->group, strlen(s->group)) == 0 &&
		    strncmp(args, s->argument, strlen(s->argument)) == 0)
			return s;
	return NULL;
}

bool completion_has_names(const struct cli_command *command)
{
	return source_of(command) != NULL;
}

static void print_name(json_t *seen, const char *name, bool with_groups)
{
	if (name == NULL || name[strspn(name, PLAIN)] != '\0')
		return;
	char *rest = pk_strdup(name + strspn(name, "/")), *slash;

	while (*rest != '\0' && value_set_add(seen, rest)) {
		cli_say("%s", rest);
		if (with_groups && (slash = strrchr(rest, '/')) != NULL)
			*slash = '\0';
	}
	free(rest);
}

static int print_names(struct remote *r)
{
	json_auto_t *answer = NULL, *seen = json_object();
	const struct source *s = NULL;

	for (size_t i = 0; i < cli_command_count; i++)
		if (strcmp(cli_commands[i].name, r->cli->args.items[1]) == 0)
			s = source_of(&cli_commands[i]);
	if (s == NULL)
		return 0;
	r->timeout_ms = TIMEOUT_MS;
	int rc = s->ask(r, &(struct request){ .target = s->target }, &answer);
	DOC_EACH (each, s->list != NULL ? value_at(answer, s->list) : answer) {
		struct service_name service = task_service(each.at);

		if (member_number(each.at) != MEMBER_NONE)
			print_name(seen, member_label(each.at).text, false);
		if (service.text[0] != '\0')
			print_name(seen, service.text, true);
		else if (s->member == NULL)
			print_name(seen, json_string_value(each.at), false);
		else
			print_name(seen,
				   value_text_or(each.at, "attributes.name",
						 value_text(each.at, s->member)),
				   true);
	}
	return rc;
}

int completion_print_names(const struct cli *c)
{
	return remote_run(c, print_names);
}
