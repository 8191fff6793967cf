/*
 * tests/services/marathon/admission/gated.h - gives the requests of a story its caller and a gate. The policy's outside
 * service allows everything but images with "bad" in their name, and each question becomes an event.
 */
#ifndef PK_TESTS_ADMISSION_GATED_H
#define PK_TESTS_ADMISSION_GATED_H

#include "admission/gate.h"
#include "tests/mesosproto/framework/world.h"

typedef void gated_f(struct world *w, const struct rest_request *request, struct rest_reply *reply);

static inline void gated_request(struct world *w, const struct rest_request *request,
				 struct rest_reply *reply, gated_f *serve)
{
	struct gate gate = { .caller = w->caller, .policy = w->policy };
	struct rest_request gated = *request;
	struct pk_buf text = PK_BUF_INIT;

	gated.caller = w->caller;
	gated.gate = w->caller != NULL ? &gate : NULL;
	serve(w, &gated, reply);
	json_auto_t *asked = gate.workloads;
	if (reply->status != REST_LATER)
		return;
	json_array_append_new(w->events, json_pack("{sO}", "asked", asked));
	value_format(asked, &text);
	rest_reply_release(reply);
	*reply = (struct rest_reply){ 0 };
	gate.approved = asked;
	gate.workloads = NULL;
	if (strstr(pk_buf_str(&text), "bad") != NULL)
		rest_error(reply, 403, "The admission service refused it.");
	else
		serve(w, &gated, reply);
	PK_ASSERT(reply->status != REST_LATER);
	json_decref(gate.workloads);
	pk_buf_release(&text);
}

#endif
