#include "jobs/parameters.h"

void parameters_check(const json_t *run, struct faults *f)
{
	const char *name;
	json_t *value;

	task_check_environment(run, "parameters", run, f);
	json_object_foreach (value_at(run, "parameters"), name, value)
		if (json_object_get(value_at(run, "env"), name) != NULL)
			faults_add(f, "/parameters",
				   "'%.60s' is also in env: remove one of the two", name);
}

int parameters_read(const struct job *j, struct pk_bytes body, struct pk_buf *out,
		    struct pk_err *err)
{
	const json_t *declared = value_at(j->plan, "task.parameters");
	json_auto_t *request = body.len > 0 ? value_parse(body, NULL) : json_object();
	json_t *given = value_at(request, "parameters"), *value;
	const char *name;

	/* Metronome ignores the body, and so does a job without parameters. */
	if (given == NULL &&
	    (declared == NULL || (json_is_object(request) && json_object_size(request) == 0)))
		return 0;
	if (!json_is_object(given))
		return pk_err_set(err, PK_EINVAL,
				  "The body must be {\"parameters\": {\"NAME\": \"VALUE\"}}.");
	json_object_foreach (given, name, value) {
		if (json_object_get(declared, name) == NULL)
			return pk_err_set(
				err, PK_EINVAL,
				"The job has no parameter '%.60s': add it to run.parameters.",
				name);
		if (!json_is_string(value))
			return pk_err_set(err, PK_EINVAL,
					  "The parameter '%.60s' must be a text: put it in quotes.",
					  name);
	}
	value_format(given, out);
	if (out->len > PARAMETERS_BYTES_MAX)
		return pk_err_set(err, PK_EINVAL,
				  "The parameters have %zu bytes, and %d are allowed.", out->len,
				  PARAMETERS_BYTES_MAX);
	return 0;
}

json_t *parameters_given(const struct run *r)
{
	return r->arguments != NULL ? value_parse(pk_bytes_str(r->arguments), NULL) : NULL;
}

void parameters_add_variables(const struct run *r, json_t *env)
{
	json_auto_t *given = parameters_given(r);
	const char *name;
	json_t *usual;

	json_object_foreach (value_at(r->job->plan, "task.parameters"), name, usual) {
		json_t *value = json_object_get(given, name);

		json_object_set(env, name, json_is_string(value) ? value : usual);
	}
}
