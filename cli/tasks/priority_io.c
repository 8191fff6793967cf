/* paddock priority. */
#include <errno.h>

#include "cli/remote_io.h"
#include "cli/tasks/state.h"

#define TARGET "/paddock/priorities"

static int ask(struct remote *r, const char *method, const json_t *body, json_t **answer)
{
	int rc = remote_master(
		r, &(struct request){ .method = method, .target = TARGET, .json = body }, answer);

	if (rc != 0 && r->status == 404)
		return pk_err_set(&r->err, rc,
				  "the leading master knows no priorities; Paddock's does");
	return rc;
}

/* Returns owned: the integer that the text spells, or JSON's null for "none". Returns NULL for any
 * other text. */
static json_t *priority_parse(const char *text)
{
	char *end;

	if (strcmp(text, "none") == 0)
		return json_null();
	errno = 0;
	long long number = strtoll(text, &end, 10);
	if (end == text || *end != '\0' || errno != 0 || number < INT32_MIN || number > INT32_MAX)
		return NULL;
	return json_integer(number);
}

static int update(struct remote *r, const char *role, const char *text)
{
	json_auto_t *priority = priority_parse(text);

	if (priority == NULL)
		return pk_err_set(&r->err, PK_EINVAL,
				  "%s is no priority: give an integer from %d to %d, or none", text,
				  INT32_MIN, INT32_MAX);
	json_auto_t *list = json_pack("[{s:o, s:O}]", "role", value_string(role), "priority",
				      priority);
	return ask(r, "PUT", list, NULL);
}

/* Returns owned: a list with the priority that counts for the role. Its member "from" names the
 * role that has this priority as its own, unless it is the default. */
static json_t *effective(const json_t *all, const char *role)
{
	const json_t *nearest = NULL;
	size_t longest = 0;

	DOC_EACH (each, all) {
		const char *name = value_str(each.at, "role");
		size_t len = strlen(name);

		if (len > longest && path_is_within(role, name)) {
			nearest = each.at;
			longest = len;
		}
	}
	return json_pack("[{s:o, s:I, s:O*}]", "role", value_string(role), "priority",
			 (json_int_t)value_int(nearest, "priority"), "from",
			 value_at(nearest, "role"));
}

static void print_priorities(const json_t *list, bool with_origin)
{
	struct table t = table_new(with_origin ? "role priority from" : "role priority");

	DOC_EACH (each, list) {
		table_text(&t, value_str(each.at, "role"));
		table_cell(&t, "%d", (int)value_int(each.at, "priority"));
		if (with_origin)
			table_text(&t, value_text_or(each.at, "from", "(default)"));
	}
	table_print(&t, "no priority is set, so nothing is evicted; paddock priority ROLE 100 sets "
			"one");
}

int cmd_priority(struct remote *r)
{
	const struct cli *c = r->cli;
	const char *role = c->args.count > 0 ? c->args.items[0] : NULL;
	const char *text = c->args.count > 1 ? c->args.items[1] : NULL;
	json_auto_t *all = NULL;

	if (role != NULL ? text == NULL && strchr(role, '=') != NULL : c->set.unset)
		return pk_err_set(&r->err, PK_EINVAL,
				  "name the role first, and then its priority: paddock priority "
				  "prod 100");
	if (c->set.unset && text != NULL)
		return pk_err_set(&r->err, PK_EINVAL, "give either a priority or --remove");
	if (c->set.unset)
		text = "none";
	if ((text != NULL && update(r, role, text) != 0) || ask(r, "GET", NULL, &all) != 0)
		return r->err.code;
	json_auto_t *list = role != NULL ? effective(all, role) : json_incref(all);
	if (c->set.json)
		doc_print(list);
	else
		print_priorities(list, role != NULL);
	return 0;
}
