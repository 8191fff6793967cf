/* The routes that list, add and remove repositories. */
#include "packages/steps_io.h"

#include "packages/load_io.h"
#include "packages/location.h"

#define NAME_BYTES_MAX 128

static void reply_with_list(struct operation *op)
{
	json_array_clear(op->warnings); /* each entry tells its own trouble */
	operation_reply(op, json_pack("{so}", "repositories", catalog_describe(op->all->catalog)));
}

void repositories_list(struct operation *op)
{
	operation_with_catalog(op, NULL, NULL, reply_with_list);
}

/* Returns an owned copy of the list, or NULL after an answer. */
static json_t *read_list(struct operation *op, int64_t *revision)
{
	struct pk_err err = PK_ERR_INIT;
	json_t *list = catalog_list(op->all->catalog, revision, &err);

	if (list == NULL)
		operation_fail_store(op, &err);
	return list;
}

/* Returns the index of the entry with the request's name or URL, or the length of the list. */
static size_t index_of(const struct operation *op, const json_t *list)
{
	size_t i = 0;

	while (i < json_array_size(list) &&
	       !value_is(json_array_get(list, i), "name", value_str(op->body, "name")) &&
	       !value_is(json_array_get(list, i), "uri", value_str(op->body, "uri")))
		i++;
	return i;
}

/* Returns whether the list was written. If another gateway wrote first, `again` runs. */
static bool is_saved(struct operation *op, step_f *again)
{
	if (op->result.code == PK_ESTATE || op->result.code == PK_EEXIST)
		again(op);
	else if (op->result.code != 0)
		operation_fail_store(op, &op->result);
	else
		return true;
	return false;
}

static void note_repository(const struct operation *op, const char *name)
{
	char *word = operation_target("", name, "");

	request_audit_note(&op->q, "repository", word);
	free(word);
}

/* ---- adding ---- */

struct addition {
	struct load *load;
	struct repository *repository;
};

static void addition_free(void *work)
{
	struct addition *a = work;

	load_cancel(a->load);
	repository_free(a->repository);
	free(a);
}

/* Returns the owned list if the repository may join it, or NULL after an answer. */
static json_t *list_with_room(struct operation *op, int64_t *revision)
{
	json_auto_t *list = read_list(op, revision);

	if (list == NULL)
		return NULL;
	const json_t *twin = json_array_get(list, index_of(op, list));
	if (twin != NULL)
		operation_fail(op, 409, "RepositoryAlreadyPresent",
			       "the repository %s has this %s already", value_str(twin, "name"),
			       value_is(twin, "name", value_str(op->body, "name")) ? "name"
										   : "URL");
	else if (json_array_size(list) >= CATALOG_REPOSITORIES_MAX)
		operation_fail(op, 400, "RequestRefused", "there may be at most %d repositories",
			       CATALOG_REPOSITORIES_MAX);
	else if ((size_t)value_int(op->body, "index") > json_array_size(list))
		operation_fail(op, 400, "RepositoryAddIndexOutOfBounds",
			       "the index must be from 0 to %zu", json_array_size(list));
	else
		return json_incref(list);
	return NULL;
}

static void save_addition(struct operation *op);

static void on_added(struct operation *op)
{
	struct addition *a = op->work;

	if (!is_saved(op, save_addition))
		return;
	catalog_adopt(op->all->catalog, value_str(op->body, "uri"), a->repository);
	a->repository = NULL;
	reply_with_list(op);
}

static void save_addition(struct operation *op)
{
	int64_t revision;
	json_auto_t *list = list_with_room(op, &revision);

	if (list == NULL)
		return;
	json_array_insert_new(list,
			      value_at(op->body, "index") != NULL
				      ? (size_t)value_int(op->body, "index")
				      : json_array_size(list),
			      json_pack("{sO sO}", "name", value_at(op->body, "name"), "uri",
					value_at(op->body, "uri")));
	catalog_save(op->all->catalog, list, revision, operation_on_stored,
		     operation_await_store(op, on_added));
}

static void on_loaded(void *owner, struct repository *repository, const struct pk_err *err)
{
	struct operation *op = owner;
	struct addition *a = op->work;

	*a = (struct addition){ .repository = repository };
	if (repository == NULL)
		operation_fail(op, 400, "RepositoryUriConnection",
			       "the repository %s cannot be read: %s", value_str(op->body, "name"),
			       err->text);
	else if (repository_count(repository) == 0 && repository_warning(repository) != NULL)
		operation_fail(op, 400, "RepositoryUriConnection",
			       "the repository %s has no usable package: %s",
			       value_str(op->body, "name"), repository_warning(repository));
	else
		save_addition(op);
}

static void try_repository(struct operation *op)
{
	int64_t revision;
	json_auto_t *list = list_with_room(op, &revision);

	if (list == NULL)
		return;
	struct addition *a = op->work = pk_alloc(sizeof(*a));
	op->work_free = addition_free;
	a->load = load_start(op->all->loop, value_str(op->body, "uri"), op->all->cfg.secure,
			     on_loaded, op);
}

static bool is_plain_name(const char *name)
{
	size_t len = 0;

	while ((uint8_t)name[len] >= ' ' && name[len] != '"')
		len++;
	return name[len] == '\0' && len <= NAME_BYTES_MAX;
}

void repositories_add(struct operation *op)
{
	struct pk_err err = PK_ERR_INIT;

	if (!is_plain_name(value_str(op->body, "name"))) {
		operation_fail(
			op, 400, "RequestRefused",
			"a repository's name is one line of at most %d bytes, without quotes",
			NAME_BYTES_MAX);
	} else if (location_check(value_str(op->body, "uri"), &err) != 0) {
		operation_fail(op, 400, "UnsupportedRepositoryUri", "%s", err.text);
	} else {
		note_repository(op, value_str(op->body, "name"));
		operation_after_sync(op, try_repository);
	}
}

/* ---- removing ---- */

static void save_removal(struct operation *op);

static void on_removed(struct operation *op)
{
	if (!is_saved(op, save_removal))
		return;
	pk_ignore(catalog_ticket(op->all->catalog), "it makes the catalog follow the list");
	reply_with_list(op);
}

static void save_removal(struct operation *op)
{
	int64_t revision;
	json_auto_t *list = read_list(op, &revision);

	if (list == NULL)
		return;
	size_t index = index_of(op, list);
	if (index == json_array_size(list)) {
		operation_fail(op, 400, "RepositoryNotPresent",
			       "there is no such repository; paddock package repo lists them");
		return;
	}
	note_repository(op, value_str(json_array_get(list, index), "name"));
	json_array_remove(list, index);
	catalog_save(op->all->catalog, list, revision, operation_on_stored,
		     operation_await_store(op, on_removed));
}

void repositories_delete(struct operation *op)
{
	operation_after_sync(op, save_removal);
}
