/*
 * tests/fuzz/fuzz_fetcher_uri.c - "URI" or "URI\nOUTPUT_FILE": no target leaves the sandbox.
 */
#include <string.h>

#include "base/mem.h"
#include "fetcher/uri.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	Mesos__CommandInfo__URI uri = MESOS__COMMAND_INFO__URI__INIT;
	char *text = pk_strndup((const char *)data, size), *rest = text;
	struct uri_plan plan;

	uri.value = strsep(&rest, "\n");
	uri.output_file = rest;
	if (uri_plan_init(&plan, &uri, "/home", NULL) == 0) {
		/* The second line also serves as a variable of the agent. */
		if (plan.transport == TRANSPORT_S3 &&
		    s3_request_init(&plan.s3, plan.source, NULL, (char *[]){ rest, NULL }, NULL) ==
			    0)
			PK_ASSERT(strpbrk(plan.s3.url, " \r\n?#@") == NULL);
		PK_ASSERT(*plan.target != 0 && *plan.target != '/');
		for (rest = plan.target; rest != NULL;)
			PK_ASSERT(strcmp(strsep(&rest, "/"), "..") != 0);
	}
	free(uri_shown(uri.value));
	uri_plan_release(&plan);
	free(text);
	return 0;
}
