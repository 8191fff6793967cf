#include "cli/machines/update_apps_io.h"

#include "cli/tasks/task_io.h"
#include "framework/availability.h"

static int read_services(struct remote *r, const char *address, json_t **services)
{
	const struct request list_apps = { .target = "/v2/apps?embed=apps.counts" },
			     list_pods = { .target = "/v2/pods/::status" };
	json_auto_t *agent = NULL, *apps = NULL, *pods = NULL;

	if (agent_find(r, address, &agent) != 0 || remote_scheduler(r, &list_apps, &apps) != 0 ||
	    remote_scheduler(r, &list_pods, &pods) != 0)
		return r->err.code;
	*services = availability_from_lists(value_at(apps, "apps"), pods);
	return 0;
}

int update_apps_read(struct remote *r, const char *address, json_t **services)
{
	struct remote cluster = remote_on(r->cli, r->loop);
	int rc = read_services(&cluster, address, services);

	if (rc != 0)
		r->err = cluster.err;
	remote_release(&cluster);
	return rc;
}
