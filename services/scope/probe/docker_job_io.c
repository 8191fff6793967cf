#include "probe/docker_job_io.h"

#include "base/mem.h"

/* A stop lasts as long as the container's own timeout allows. */
#define REQUEST_TIMEOUT_MS CONTROL_RUN_TIMEOUT_MS

static void on_cancel(void *owner)
{
	docker_job_free(owner);
}

struct docker_job *docker_job_new(struct call *c, const char *container_id)
{
	struct docker_job *j = pk_alloc(sizeof(*j));

	*j = (struct docker_job){ .probe = c->probe,
				  .call = c,
				  .container_id = pk_strdup(container_id) };
	call_defer(c, on_cancel, j);
	return j;
}

void docker_job_free(struct docker_job *j)
{
	if (j->request != NULL)
		net_http_call_cancel(j->request);
	if (j->stream != NULL) {
		net_stream_forget(j->stream);
		net_stream_close(j->stream, "the control has ended");
	}
	if (j->pipe != NULL)
		probe_pipe_end(j->pipe);
	dockerd_forget_inspection(j->inspection);
	net_upgrade_cancel(j->upgrade);
	net_timer_free(j->timer);
	pk_buf_release(&j->outputs[0]);
	pk_buf_release(&j->outputs[1]);
	free(j->container_id);
	free(j->exec_id);
	free(j);
}

void docker_job_answer(struct docker_job *j, json_t *answer)
{
	if (j->call != NULL)
		call_answer(j->call, answer);
	else
		json_decref(answer);
	docker_job_free(j);
}

void docker_job_refuse(struct docker_job *j, unsigned status, const char *text)
{
	if (j->call != NULL)
		call_refuse(j->call, status, "%s", text);
	docker_job_free(j);
}

void docker_job_fail(struct docker_job *j, const struct net_http_answer *a, const char *reason)
{
	struct pk_buf text = PK_BUF_INIT;

	if (a != NULL)
		dockerd_add_words(a, &text);
	else
		pk_buf_printf(&text, "The Docker Engine of %s does not answer: %s.",
			      j->probe->hostname, reason);
	docker_job_refuse(j, a == NULL ? 503 : a->status == 404 ? 404 : 409, pk_buf_str(&text));
	pk_buf_release(&text);
}

static void on_answer(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct docker_job *j = owner;

	j->request = NULL;
	if (a == NULL || a->status >= 400) { /* 304 means that there was nothing to do */
		docker_job_fail(j, a, a == NULL ? err->text : NULL);
		return;
	}
	json_auto_t *body = a->body.len > 0 ? value_parse(a->body, &PK_ERR_INIT) : NULL;

	j->next(j, body);
}

PK_PRINTF(4, 0)
static void send_request(struct docker_job *j, const struct net_http_call_ops *ops, json_t *body,
			 const char *fmt, va_list args)
{
	static const struct net_http_field json = { "Content-Type", "application/json" };
	struct pk_buf line = PK_BUF_INIT, text = PK_BUF_INIT;

	pk_buf_vprintf(&line, fmt, args);
	char *target = strchr(pk_buf_str(&line), ' ');

	*target++ = '\0';
	if (body != NULL)
		value_format(body, &text);
	const struct net_http_ask ask = { .method = (const char *)line.data,
					  .target = target,
					  .fields = &json,
					  .field_count = body != NULL,
					  .body = pk_buf_bytes(&text),
					  .timeout_ms = REQUEST_TIMEOUT_MS };

	j->request = net_http_call(dockerd_client(j->probe->dockerd), &ask, ops, j);
	json_decref(body);
	pk_buf_release(&text);
	pk_buf_release(&line);
}

void docker_job_ask(struct docker_job *j, docker_step_f *next, json_t *body, const char *fmt, ...)
{
	static const struct net_http_call_ops ops = { .on_done = on_answer };
	va_list args;

	j->next = next;
	va_start(args, fmt);
	send_request(j, &ops, body, fmt, args);
	va_end(args);
}

void docker_job_follow(struct docker_job *j, const struct net_http_call_ops *ops, json_t *body,
		       const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	send_request(j, ops, body, fmt, args);
	va_end(args);
}

static void on_inspected(void *owner, const json_t *inspected, const char *problem)
{
	struct docker_job *j = owner;

	j->inspection = NULL;
	if (problem != NULL)
		docker_job_refuse(j, 503, problem);
	else
		j->next(j, inspected);
}

void docker_job_inspect(struct docker_job *j, docker_step_f *next)
{
	j->next = next;
	j->inspection = dockerd_inspect(j->probe->dockerd, j->container_id, on_inspected, j);
}
