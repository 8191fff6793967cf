/* paddock apply: reads a project from the disk, and takes it through the stages of apply_io.h. */
#include "cli/apps/apply_io.h"

#include <dirent.h>
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "cli/apps/masking.h"
#include "cli/apps/release_io.h"
#include "cli/table.h"

#define COMPOSE_UPTIME_MS 10000 /* without --min-uptime */

static enum path_kind kind_of(const char *path)
{
	struct stat target, link;

	if (stat(path, &target) != 0 || lstat(path, &link) != 0)
		return errno == ENOENT ? PATH_MISSING : PATH_OTHER;
	if (S_ISDIR(target.st_mode))
		return S_ISLNK(link.st_mode) ? PATH_LINKED_DIRECTORY : PATH_DIRECTORY;
	return !S_ISREG(target.st_mode)     ? PATH_OTHER
	       : (target.st_mode & S_IXUSR) ? PATH_PROGRAM
					    : PATH_FILE;
}

static int list_directory(const char *path, struct pk_strs *names, struct pk_err *err)
{
	struct dirent **entries;
	int count = scandir(path, &entries, NULL, versionsort);

	if (count < 0)
		return pk_err_sys(err, errno, "%s", path);
	for (int i = 0; i < count; i++) {
		if (strcmp(entries[i]->d_name, ".") != 0 && strcmp(entries[i]->d_name, "..") != 0)
			pk_strs_add(names, pk_bytes_str(entries[i]->d_name));
		free(entries[i]);
	}
	free(entries);
	return 0;
}

static json_t *read_environment(void)
{
	json_t *variables = json_object();

	for (char **pair = environ; *pair != NULL; pair++)
		if (strchr(*pair, '=') != NULL)
			json_object_setn_new(variables, *pair, strcspn(*pair, "="),
					     json_string(strchr(*pair, '=') + 1));
	return variables;
}

static const struct project_disk disk = { kind_of, pk_file_read, list_directory };

void apply_read_folder(struct release *out)
{
	json_auto_t *environment = read_environment();
	pk_text_auto_t *directory = get_current_dir_name();
	struct project_options options = { .disk = &disk,
					   .working_directory = directory,
					   .environment = environment };
	struct project project;

	if (directory == NULL)
		return;
	project_init(&project, &options);
	release_read(out, &project);
	project_release(&project);
}

/* Prints the notes and problems. Returns an error if there is a problem. */
static int report(const struct project *project, struct pk_err *err)
{
	size_t problems = json_object_size(project->problems);

	DOC_KEYS (project->notes, sentence)
		cli_note("note: %s", sentence);
	DOC_KEYS (project->problems, sentence)
		cli_note("%s", sentence);
	return problems == 0 ? 0
			     : pk_err_set(err, PK_ESTATE,
					  "the files have %zu problem%s, so nothing was changed",
					  problems, plural(problems));
}

struct memory {
	struct apply *apply;
	json_t *past; /* NULL until the cluster has been asked */
	int rc;
};

static const json_t *recall(void *owner, const char *group)
{
	struct memory *m = owner;

	pk_ignore(group, "the release has it already");
	if (m->past == NULL) {
		m->rc = m->apply->remote->cli->set.apply_render ? 0 : apply_read_before(m->apply);
		m->past = json_pack("{sO* sO*}", "before", m->apply->before, "volumes",
				    m->apply->volumes);
	}
	return m->past;
}

static int read_release(struct apply *a)
{
	struct memory memory = { .apply = a };
	const struct cli *c = a->remote->cli;
	struct pk_err *err = &a->remote->err;
	pk_text_auto_t *directory = get_current_dir_name();

	if (directory == NULL)
		return pk_err_sys(err, errno, "the working directory");
	json_auto_t *environment = read_environment();
	struct project_options options = { .disk = &disk,
					   .working_directory = directory,
					   .paths = c->args.count > 0 ? c->args
								      : c->set.apply_files,
					   .env_files = c->set.apply_env_files,
					   .profiles = c->set.apply_profiles,
					   .environment = environment,
					   .name = c->set.apply_project,
					   .free_ports = c->set.apply_free_ports,
					   .recall = recall,
					   .owner = &memory };
	struct project project;

	project_init(&project, &options);
	release_read(&a->release, &project);
	masking_learn_variables(&a->mask, project.variables);
	if (!project_has_problems(&project))
		recall(&memory, a->release.group);
	json_decref(memory.past);
	int rc = memory.rc;

	if (rc == 0 && !project_has_problems(&project))
		rc = apply_complete(a, &project);
	struct pk_err cause = *err;

	if (report(&project, err) != 0 && memory.rc == 0)
		rc = err->code;
	else
		*err = cause;
	project_release(&project);
	return rc;
}

static void render(const struct release *release)
{
	json_auto_t *group = release_render(release);

	if (release->machine == NULL && release_has_pinned(release))
		cli_note("note: on a cluster, the services that use a machine's paths or network "
			 "also get a constraint for one machine");
	doc_print(group);
}

static int plan_and_ship(struct apply *a)
{
	const struct cli_settings *set = &a->remote->cli->set;
	json_auto_t *result = NULL;
	int rc = apply_plan(a);

	if (rc != 0)
		return rc;
	apply_show_plan(a);
	if (set->apply_dry_run || (rc = apply_ship(a, &result)) != 0)
		return rc;
	if (!set->json)
		apply_show_addresses(a, result);
	return 0;
}

static int apply(struct remote *r, struct cli *c)
{
	struct apply a = { .remote = r, .asked = json_object(), .unchecked = json_object() };
	int rc = read_release(&a);

	if (c->set.min_uptime_ms < 0)
		c->set.min_uptime_ms = a.release.model != NULL ? COMPOSE_UPTIME_MS
							       : RELEASE_UPTIME_MS;
	if (rc == 0 && c->set.apply_render)
		render(&a.release);
	else if (rc == 0)
		rc = plan_and_ship(&a);
	if (rc == PK_EAUTH && r->status == 403 && c->set.apply_project == NULL &&
	    strstr(r->err.text, "admin") == NULL)
		cli_note("the project is %s; --project TEAM/NAME puts it into your team's group",
			 a.release.group);
	release_release(&a.release);
	mask_release(&a.mask);
	json_decref(a.before);
	json_decref(a.volumes);
	json_decref(a.images);
	json_decref(a.asked);
	json_decref(a.unchecked);
	json_decref(a.request);
	json_decref(a.preview);
	json_decref(a.job_changes);
	json_decref(a.secrets);
	return rc;
}

int cmd_apply(struct remote *r)
{
	const struct cli *given = r->cli;
	struct cli c = *given;
	int rc;

	if (c.set.apply_render && c.set.apply_dry_run)
		return pk_err_set(&r->err, PK_EINVAL, "give either --render or --dry-run");
	if (c.set.apply_import_files && c.set.apply_empty_volumes)
		return pk_err_set(&r->err, PK_EINVAL,
				  "give either --import-files or --empty-volumes");
	if (c.args.count > 0 && c.set.apply_files.count > 0)
		return pk_err_set(&r->err, PK_EINVAL, "put -f before each file, or before none");
	c.set.deploy_wait_ms =
		c.set.apply_wait_ms; /* this command's --wait has a default of its own */
	r->cli = &c;
	while ((rc = apply(r, &c)) == PK_EAGAIN && r->status == 409)
		cli_note("another release has begun meanwhile, so this plan is made again");
	r->cli = given;
	return rc;
}
