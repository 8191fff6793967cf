#include "cli/doc.h"

#include <stdio.h>

#include "cli/cmd.h"
#include "mesosproto/json.h"

/* 15 digits show 0.1 as 0.1, and a time in seconds to ten microseconds. */
#define FORM (JSON_ENCODE_ANY | JSON_REAL_PRECISION(15))

json_t *doc_last(const json_t *array)
{
	size_t count = json_array_size(array);

	return count > 0 ? json_array_get(array, count - 1) : NULL;
}

json_t *doc_find(const json_t *array, const char *path, const char *text)
{
	DOC_EACH (element, array) {
		if (value_is(element.at, path, text))
			return element.at;
	}
	return NULL;
}

json_t *doc_index(const json_t *array, const char *path)
{
	json_t *index = json_object();

	DOC_EACH (element, array)
		json_object_set(index, value_str(element.at, path), element.at);
	return index;
}

void doc_join(const json_t *array, struct pk_buf *out)
{
	DOC_EACH (element, array) {
		if (element.index > 0)
			pk_buf_add_str(out, ", ");
		if (json_is_string(element.at))
			pk_buf_add_str(out, json_string_value(element.at));
		else
			value_format(element.at, out);
	}
}

json_t *doc_of_message(const void *message)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	message_to_json(message, &(struct pk_json){ .out = &text }, NULL);

	return value_parse(pk_buf_bytes(&text), NULL);
}

json_t *doc_program(const struct pk_strs *words, size_t first)
{
	json_t *arguments = json_array();

	for (size_t i = first; i < words->count; i++)
		json_array_append_new(arguments, value_string(words->items[i]));
	return json_pack("{s:b, s:O*, s:o}", "shell", false, "value", json_array_get(arguments, 0),
			 "arguments", arguments);
}

void doc_print(const json_t *doc)
{
	pk_ignore(json_dumpf(doc, stdout, FORM | JSON_INDENT(2)), "cli_run looks at stdout");
	putchar('\n');
}

void doc_print_line(json_t *doc)
{
	pk_ignore(json_dumpf(doc, stdout, FORM), "cli_run looks at stdout");
	putchar('\n');
	fflush(stdout);
	json_decref(doc);
}

void doc_note_faults(const json_t *refusal)
{
	DOC_EACH (fault, value_at(refusal, "details")) {
		pk_buf_auto_t errors = PK_BUF_INIT;

		doc_join(value_at(fault.at, "errors"), &errors);
		cli_note("%s: %s", value_str(fault.at, "path"), pk_buf_str(&errors));
	}
}

json_t *doc_values(json_t *object)
{
	json_t *list = json_array();

	DOC_MEMBERS (object, name, each)
		json_array_append(list, each);
	return list;
}
