/*
 * The Docker parameters that name files: volume, mount, tmpfs and env-file.
 * Source: docker-run(1).
 */
#include "container/plan/plan_impl.h"

#include <inttypes.h>

static bool is_one_of(struct planner *p, const char *word, const char *words)
{
	return strchr(word, ' ') == NULL &&
	       strstr(arena_printf(p->a, " %s ", words), arena_printf(p->a, " %s ", word)) != NULL;
}

struct request {
	const char *type; /* bind, volume or tmpfs */
	const char *source, *target;
	bool read_only, follow_host, create;
	Ct__Mount__Relabel relabel;
	const char *driver;
	Mesos__Parameters *driver_options;
	const char *tmpfs_options;
};

static int set_propagation(struct planner *p, struct request *r, const char *mode)
{
	if (!is_one_of(p, mode, "private rprivate slave rslave"))
		return PLAN_REFUSE(p,
				   "mounts propagate only from the host to a container, so want "
				   "rslave or rprivate, not '%s'",
				   mode);
	r->follow_host = strstr(mode, "slave") != NULL;
	return 0;
}

static int add_without_source(struct planner *p, const struct request *r, Ct__Mount__Kind kind)
{
	Ct__Mount *m = ARENA_NEW(p->a, ct__mount);

	if (r->target[0] != '/' || r->target[strspn(r->target, "/.")] == '\0')
		return PLAN_REFUSE(p, "want an absolute path below /");
	m->kind = kind;
	m->target = r->target;
	if (kind == CT__MOUNT__KIND__TMPFS)
		m->source = r->tmpfs_options + strspn(r->tmpfs_options, ",");
	ARENA_ADD(p->a, p->plan, mounts, m);
	return 0;
}

static int add_request(struct planner *p, const struct request *r)
{
	Mesos__Volume volume = MESOS__VOLUME__INIT;
	bool bind = strcmp(r->type, "bind") == 0;

	if (strcmp(r->type, "tmpfs") == 0)
		return add_without_source(p, r, CT__MOUNT__KIND__TMPFS);
	if (!bind && !text_set(r->source))
		return add_without_source(p, r, CT__MOUNT__KIND__ANONYMOUS);
	if (!text_set(r->source))
		return PLAN_REFUSE(p, "a mount of type bind needs a source");
	volume.host_path = r->source;
	volume.container_path = r->target;
	volume.mode = r->read_only ? MESOS__VOLUME__MODE__RO : MESOS__VOLUME__MODE__RW;
	if (!bind) {
		volume.source = ARENA_NEW(p->a, mesos__volume__source);
		volume.source->docker_volume = ARENA_NEW(p->a,
							 mesos__volume__source__docker_volume);
		volume.source->docker_volume->name = r->source;
		volume.source->docker_volume->driver = r->driver;
		volume.source->docker_volume->driver_options = r->driver_options;
	}
	if (plan_add_volume(p, &volume) != 0)
		return PK_EINVAL;
	Ct__Mount *m = p->plan->mounts[p->plan->n_mounts - 1];

	if (r->relabel != CT__MOUNT__RELABEL__KEEP)
		plan_set_relabel(p, m, r->relabel);
	m->follow_host = r->follow_host;
	m->create &= r->create || text_set(m->create_in);
	return 0;
}

int plan_set_tmpfs(struct planner *p, const char *value)
{
	struct words parts = arena_split(p->a, value, ":");

	if (value[0] != '/' || parts.n_all > 2)
		return PLAN_REFUSE(p, "want /PATH[:OPTIONS]");
	return add_request(
		p, &(struct request){ .type = "tmpfs",
				      .target = parts.all[0],
				      .tmpfs_options = parts.n_all > 1 ? parts.all[1] : "" });
}

int plan_set_volume(struct planner *p, const char *value)
{
	struct words parts = arena_split(p->a, value, ":");

	if (parts.n_all == 0 || parts.n_all > 3)
		return PLAN_REFUSE(p, "want [SOURCE:]TARGET[:OPTIONS]");
	struct words options = arena_split(p->a, parts.n_all == 3 ? parts.all[2] : NULL, ",");
	struct request r = { .source = parts.n_all > 1 ? parts.all[0] : "",
			     .target = parts.all[parts.n_all > 1],
			     .create = true };

	r.type = r.source[0] == '/' ? "bind" : "volume";
	for (size_t i = 0; i < options.n_all; i++) {
		const char *option = options.all[i];

		r.read_only |= strcmp(option, "ro") == 0;
		if (is_one_of(p, option, "z Z"))
			r.relabel = option[0] == 'z' ? CT__MOUNT__RELABEL__SHARED
						     : CT__MOUNT__RELABEL__PRIVATE;
		/* The last three concern Docker for macOS. */
		if (is_one_of(p, option, "ro rw z Z cached delegated consistent"))
			continue;
		if (!is_one_of(p, option, "private rprivate slave rslave shared rshared"))
			return PLAN_REFUSE(p, "the option '%s' is not supported", option);
		if (set_propagation(p, &r, option) != 0)
			return PK_EINVAL;
	}
	return add_request(p, &r);
}

static void add_driver_option(struct planner *p, struct request *r, const char *pair)
{
	Mesos__Parameter *option = ARENA_NEW(p->a, mesos__parameter);
	size_t len = strcspn(pair, "=");

	option->key = pk_arena_text(p->a, pk_bytes(pair, len));
	option->value = pair + len + (pair[len] == '=');
	if (r->driver_options == NULL)
		r->driver_options = ARENA_NEW(p->a, mesos__parameters);
	ARENA_ADD(p->a, r->driver_options, parameter, option);
}

static int set_mount_field(struct planner *p, struct request *r, const char *key, const char *value)
{
	int64_t bytes;

	if (strcmp(key, "type") == 0 && is_one_of(p, value, "bind volume tmpfs"))
		r->type = value;
	else if (is_one_of(p, key, "source src"))
		r->source = value;
	else if (is_one_of(p, key, "target destination dst"))
		r->target = value;
	else if (is_one_of(p, key, "readonly ro"))
		r->read_only = plan_switched_on(value);
	else if (strcmp(key, "bind-propagation") == 0)
		return set_propagation(p, r, value);
	else if (strcmp(key, "volume-driver") == 0)
		r->driver = value;
	else if (strcmp(key, "volume-opt") == 0)
		add_driver_option(p, r, value);
	else if (strcmp(key, "tmpfs-size") == 0 && plan_number(value, &bytes) && bytes >= 0)
		r->tmpfs_options = arena_printf(p->a, "%s,size=%" PRId64, r->tmpfs_options, bytes);
	else if (strcmp(key, "tmpfs-mode") == 0)
		r->tmpfs_options = arena_printf(p->a, "%s,mode=%s", r->tmpfs_options, value);
	else if (strcmp(key, "consistency") != 0)
		return PLAN_REFUSE(p, "the field '%s=%s' is not supported", key, value);
	return 0;
}

/* The value is one line of CSV: a field that holds a comma stands in double quotes. */
int plan_set_mount(struct planner *p, const char *value)
{
	struct request r = { .type = "volume", .target = "", .tmpfs_options = "" };

	while (*value != '\0') {
		bool quoted = *value == '"';
		size_t len = strcspn(value + quoted, quoted ? "\"" : ",");
		char *key = pk_arena_text(p->a, pk_bytes(value + quoted, len));
		char *rest = key + strcspn(key, "=");

		if (*rest == '=')
			*rest++ = '\0';
		if (set_mount_field(p, &r, key, rest) != 0)
			return PK_EINVAL;
		value += quoted + len;
		value += *value == '"';
		value += *value == ',';
	}
	if (r.read_only)
		r.tmpfs_options = arena_printf(p->a, "%s,ro", r.tmpfs_options);
	return text_set(r.target) ? add_request(p, &r) : PLAN_REFUSE(p, "it needs a target");
}

static Ct__Mount *mount_at(const struct planner *p, const char *target, Ct__Mount__Kind kind)
{
	for (size_t i = 0; i < p->plan->n_mounts; i++) {
		if (p->plan->mounts[i]->kind == kind &&
		    strcmp(p->plan->mounts[i]->target, target) == 0)
			return p->plan->mounts[i];
	}
	return NULL;
}

int plan_set_executable_file(struct planner *p, const char *value)
{
	Ct__Mount *m = mount_at(p, value, CT__MOUNT__KIND__SECRET);

	if (m == NULL)
		return PLAN_REFUSE(p, "want the path of a config file or a secret");
	m->executable = true;
	return 0;
}

int plan_set_copy_from_image(struct planner *p, const char *value)
{
	Ct__Mount *m = mount_at(p, value, CT__MOUNT__KIND__BIND);

	for (size_t i = 0; m != NULL && !text_set(m->source) && i < p->limits->n_volumes; i++) {
		const Ct__Volume *v = p->limits->volumes[i];

		if (!v->read_only && strcmp(m->within, v->host_path) == 0) {
			m->copy_bytes_max = v->quota_bytes > 0 ? v->quota_bytes : INT64_MAX;
			return 0;
		}
	}
	return PLAN_REFUSE(p,
			   "want the path at which a whole, writable persistent volume is mounted");
}

/* Mesos runs `docker` in the sandbox, so a relative path names a fetched file. */
int plan_set_env_file(struct planner *p, const char *value)
{
	Ct__Mount *file = ARENA_NEW(p->a, ct__mount);

	ARENA_ADD(p->a, p->plan, env_files, file);
	return text_set(value) ? plan_host_source(p, file, value) : PLAN_REFUSE(p, "want a path");
}

/* Values are taken as they stand, with quotes and trailing blanks. A name without a value would take
 * the value from the environment of `docker`, of which a task may see nothing. */
int plan_env_file(struct pk_arena *a, const char *text, Ct__Command *to, struct pk_err *err)
{
	const char *line_end = strchr(text, '\n') != NULL ? "\n" : "\r";

	for (int number = 1; *text != '\0'; number++) {
		text += strspn(text, " \t");
		size_t len = strcspn(text, line_end), name_len = strcspn(text, "=\n");
		struct pk_bytes line = pk_bytes(text, len - (len > 0 && text[len - 1] == '\r'));

		if (text[0] != '#' && name_len < len) {
			if (name_len == 0 || strcspn(text, " \t") < name_len)
				return pk_err_set(
					err, PK_EINVAL,
					"line %d: want NAME=VALUE, with no blank in the name",
					number);
			ARENA_ADD(a, to, env, pk_arena_text(a, line));
		}
		text += len + (text[len] != '\0');
	}
	return 0;
}
