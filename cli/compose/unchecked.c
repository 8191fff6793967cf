#include "cli/compose/unchecked.h"

#define PRIVILEGE "the agents have --paddock.allowPrivileged, which %s needs"

void unchecked_add(json_t *set, const char *fmt, ...)
{
	pk_buf_auto_t clause = PK_BUF_INIT;
	va_list args;

	pk_buf_add_str(&clause, "whether ");
	va_start(args, fmt);
	pk_buf_vprintf(&clause, fmt, args);
	va_end(args);
	json_auto_t *valid = value_string(pk_buf_str(&clause));
	value_set_add(set, json_string_value(valid));
}

static void add_image(json_t *set, const char *image, const json_t *asked)
{
	if (image != NULL && json_object_get(asked, image) == NULL)
		unchecked_add(set, "the image %s exists", image);
}

/* `text` is a path, which a colon and more may follow. */
static void add_path(json_t *set, const char *id, const char *text)
{
	if (*text == '/')
		unchecked_add(
			set,
			"the machine has or can make %.*s, with an owner and a mode that suit %s",
			(int)strcspn(text, ":"), text, id);
}

static void add_docker(json_t *set, const char *id, const json_t *docker)
{
	if (value_flag(docker, "privileged"))
		unchecked_add(set, PRIVILEGE, id);
	DOC_EACH (each, value_at(docker, "parameters")) {
		const char *value = value_str(each.at, "value");
		bool is_device = value_is(each.at, "key", "device");

		if (is_device)
			unchecked_add(set, "the machines have the device %.*s",
				      (int)strcspn(value, ":"), value);
		if (value_is(each.at, "key", "volume") && strchr(value, ':') != NULL)
			add_path(set, id, value);
		if (is_device || value_is(each.at, "key", "cap-add") ||
		    (value_is(each.at, "key", "security-opt") &&
		     strstr(value, "no-new-privileges") != value))
			unchecked_add(set, PRIVILEGE, id);
	}
}

void unchecked_add_definition(json_t *set, const json_t *definition, const json_t *asked)
{
	const char *id = value_str(definition, "id");
	const json_t *container = value_at(
		definition, value_at(definition, "run") != NULL ? "run" : "container");

	add_image(set,
		  value_text_or(container, "docker.image", value_text(container, "ucr.image.id")),
		  asked);
	DOC_EACH (part, value_at(definition, "containers"))
		add_image(set, value_text(part.at, "image.id"), asked);
	add_docker(set, id, value_at(container, "docker"));
	DOC_EACH (volume, value_at(container != NULL ? container : definition, "volumes")) {
		add_path(set, id,
			 value_text_or(volume.at, "hostPath", value_str(volume.at, "host")));
		if (value_at(volume.at, "external") != NULL)
			unchecked_add(set, "a volume plugin provides %s",
				      value_str(volume.at, "external.name"));
	}
}
