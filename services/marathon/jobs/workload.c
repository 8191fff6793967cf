#include "jobs/workload.h"

#include "jobs/engine.h"

json_t *job_read_workload(const json_t *definition, char **path, struct faults *f)
{
	json_auto_t *job = schema_read(metronome_fields, definition, f);

	*path = job_path(value_str(job, "id"));
	json_object_del(job, "schedules");
	json_auto_t *plan = f->count == 0 ? metronome_plan(job) : NULL;
	if (plan != NULL)
		job_check_container(value_at(plan, "task"), f);
	return f->count == 0 ? json_incref(value_at(plan, "task")) : NULL;
}
