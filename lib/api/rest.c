#include "api/rest.h"

#include <stdarg.h>
#include <strings.h>

#include "api/cost.h"
#include "base/mem.h"

#define WARNING_BYTES_MAX 180 /* so that all warnings fit the 4 KiB that proxies allow a head */

void rest_reply_release(struct rest_reply *reply)
{
	pk_buf_release(&reply->body);
	pk_buf_release(&reply->fields);
}

const char *rest_param(const struct rest_request *request, const char *name)
{
	return json_string_value(json_array_get(json_object_get(request->query, name), 0));
}

bool rest_is_dry_run(const char *value)
{
	return value != NULL && strcasecmp(value, "false") != 0;
}

/* Returns the most commas that any array or object has. Parsing would take 80 times the text's size. */
static size_t longest_list(struct pk_bytes text)
{
	size_t commas[VALUE_DEPTH_MAX + 1] = { 0 }, depth = 0, longest = 0;
	bool quoted = false;

	for (size_t k = 0; k < text.len; k++) {
		uint8_t c = text.data[k];

		if (quoted && c == '\\')
			k++;
		else if (c == '"')
			quoted = !quoted;
		else if (quoted)
			continue;
		else if ((c == '[' || c == '{') && depth < VALUE_DEPTH_MAX)
			commas[++depth] = 0;
		else if ((c == ']' || c == '}') && depth > 0)
			depth--;
		else if (c == ',' && ++commas[depth] > longest)
			longest = commas[depth];
	}
	return longest;
}

json_t *rest_body(const struct rest_request *request, struct rest_reply *reply)
{
	struct pk_err err = PK_ERR_INIT;
	json_t *body = NULL;

	if (longest_list(request->body) >= REST_ITEMS_MAX)
		pk_err_set(&err, PK_ELIMIT, "a list has more than %d entries: send it in parts",
			   REST_ITEMS_MAX);
	else if (cost_tree_bytes(request->body) > cost_tree_bytes_max(request->body.len))
		pk_err_set(&err, PK_ELIMIT,
			   "the request has too many small objects and lists: send it in parts");
	else
		body = value_parse(request->body, &err);
	if (body != NULL)
		return body;
	reply->status = 400;
	rest_answer(reply, json_pack("{ss s[{ss s[o]}]}", "message", "Invalid JSON", "details",
				     "path", "/", "errors", value_string(err.text)));
	return NULL;
}

void rest_answer(struct rest_reply *reply, json_t *body)
{
	value_format(body, &reply->body);
	json_decref(body);
}

void rest_error(struct rest_reply *reply, unsigned status, const char *fmt, ...)
{
	struct pk_buf text = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&text, fmt, args);
	va_end(args);
	reply->status = status;
	rest_answer(reply, json_pack("{so}", "message", value_string(pk_buf_str(&text))));
	pk_buf_release(&text);
}

void rest_faults(struct rest_reply *reply, unsigned status, const struct faults *f)
{
	reply->status = status;
	rest_answer(reply,
		    json_pack("{ss sO}", "message", "Object is not valid", "details", f->details));
}

void rest_warnings(struct rest_reply *reply, const struct faults *f)
{
	json_t *warning;
	size_t k;

	json_array_foreach (f->warnings, k, warning) {
		const char *text = json_string_value(warning);

		pk_buf_printf(&reply->fields, "%s299 - \"", k == 0 ? "Warning: " : ", ");
		for (size_t i = 0; text[i] != 0 && i < WARNING_BYTES_MAX; i++) {
			bool plain = text[i] >= ' ' && text[i] <= '~' &&
				     strchr("\"\\", text[i]) == NULL;

			pk_buf_add_u8(&reply->fields, plain ? (uint8_t)text[i] : '?');
		}
		pk_buf_add_str(&reply->fields,
			       k + 1 < json_array_size(f->warnings) ? "\"" : "\"\n");
	}
}

static void add_metric(void *owner, const char *name, struct pk_metric_value value)
{
	bool counter = strstr(name, "_counter") != NULL;
	char *dotted = pk_strdup(name);

	for (char *gap = dotted; (gap = strchr(gap, '_')) != NULL;)
		*gap = '.';
	json_object_set_new(value_at(owner, counter ? "counters" : "gauges"), dotted,
			    json_pack("{sI}", counter ? "count" : "value", (json_int_t)value.d));
	free(dotted);
}

void rest_metrics(struct rest_reply *reply, const struct pk_metrics *metrics)
{
	json_t *all = json_pack("{ss s{} s{} s{} s{} s{}}", "version", "4.0.0", "gauges",
				"counters", "histograms", "meters", "timers");

	pk_metrics_each(metrics, add_metric, all);
	rest_answer(reply, all);
}

char *rest_tidy_path(const char *path)
{
	char *tidy = pk_strdup(path);

	route_path_tidy(path, tidy);
	return tidy;
}

bool rest_match(const char *pattern, const char *path, struct pk_bytes *values)
{
	return route_path_matches(pattern, true, path, values);
}
