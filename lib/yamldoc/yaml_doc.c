#include "yamldoc/yaml_doc.h"

#include <yaml.h>

#include "base/text.h"

#define ANCHORS_MAX 100 /* libyaml searches them one by one */

struct reader {
	yaml_document_t doc;
	size_t values;
	struct pk_err *err;
};

static json_t *refuse(const struct reader *r, const yaml_node_t *node, int code, const char *why)
{
	pk_err_set(r->err, code, "line %zu: %s", node->start_mark.line + 1, why);
	return NULL;
}

static json_t *read_scalar(const struct reader *r, const yaml_node_t *node)
{
	const char *text = (const char *)node->data.scalar.value;
	bool plain = node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;

	if (strlen(text) != node->data.scalar.length)
		return refuse(r, node, PK_EINVAL, "a text contains a NUL");
	if (plain && (*text == '\0' || strcmp(text, "~") == 0))
		return json_null();
	json_t *typed = plain ? json_loads(text, JSON_DECODE_ANY, NULL) : NULL;
	return typed != NULL ? typed : value_string(text);
}

static json_t *read_node(struct reader *r, int index, int depth);

static json_t *read_sequence(struct reader *r, const yaml_node_t *node, int depth)
{
	json_auto_t *list = json_array();

	for (const yaml_node_item_t *item = node->data.sequence.items.start;
	     item < node->data.sequence.items.top; item++)
		if (json_array_append_new(list, read_node(r, *item, depth + 1)) != 0)
			return NULL;
	return json_incref(list);
}

static json_t *read_mapping(struct reader *r, const yaml_node_t *node, int depth)
{
	json_auto_t *object = json_object();

	for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
	     pair < node->data.mapping.pairs.top; pair++) {
		const yaml_node_t *key = yaml_document_get_node(&r->doc, pair->key);

		if (key->type != YAML_SCALAR_NODE)
			return refuse(r, key, PK_EINVAL, "a key must be a plain word");
		const char *name = (const char *)key->data.scalar.value;
		if (json_object_get(object, name) != NULL)
			return refuse(r, key, PK_EINVAL, "this key is given twice: keep one");
		json_t *value = read_node(r, pair->value, depth + 1);
		if (value == NULL)
			return NULL;
		if (json_object_set_new(object, name, value) != 0)
			return refuse(r, key, PK_EINVAL, "a key is not UTF-8");
	}
	return json_incref(object);
}

static json_t *read_node(struct reader *r, int index, int depth)
{
	const yaml_node_t *node = yaml_document_get_node(&r->doc, index);

	if (depth > VALUE_DEPTH_MAX || ++r->values > YAML_DOC_VALUES_MAX)
		return refuse(r, node, PK_ELIMIT,
			      "there are too many values, or an alias contains itself");
	if (node->type == YAML_SCALAR_NODE)
		return read_scalar(r, node);
	return node->type == YAML_SEQUENCE_NODE ? read_sequence(r, node, depth)
						: read_mapping(r, node, depth);
}

static void open_parser(yaml_parser_t *parser, struct pk_buf *text)
{
	int opened = yaml_parser_initialize(parser);

	PK_ASSERT(opened);
	yaml_parser_set_input_string(parser, (const unsigned char *)pk_buf_str(text), text->len);
}

static int syntax_error(const yaml_parser_t *parser, struct pk_err *err)
{
	return pk_err_set(err, PK_EINVAL, "line %zu: %s", parser->problem_mark.line + 1,
			  parser->problem != NULL ? parser->problem : "this is not YAML");
}

/* Checks the syntax, and the limits without which loading would take quadratic time. */
static int check_shape(struct pk_buf *text, struct pk_err *err)
{
	int rc = 0, depth = 0, documents = 0, anchors = 0;
	yaml_event_t e = { 0 };
	yaml_parser_t parser;

	open_parser(&parser, text);
	for (bool ended = false; rc == 0 && !ended; yaml_event_delete(&e)) {
		if (!yaml_parser_parse(&parser, &e))
			rc = syntax_error(&parser, err);
		bool opens = e.type == YAML_SEQUENCE_START_EVENT ||
			     e.type == YAML_MAPPING_START_EVENT;

		ended = e.type == YAML_STREAM_END_EVENT;
		documents += e.type == YAML_DOCUMENT_START_EVENT;
		depth += opens -
			 (e.type == YAML_SEQUENCE_END_EVENT || e.type == YAML_MAPPING_END_EVENT);
		/* The anchor is the first member of all three kinds of event. */
		anchors += (opens || e.type == YAML_SCALAR_EVENT) && e.data.scalar.anchor != NULL;
		if (rc == 0 && (depth > VALUE_DEPTH_MAX || anchors > ANCHORS_MAX))
			rc = pk_err_set(err, PK_ELIMIT,
					"line %zu: it nests too deeply, or has too many anchors",
					e.start_mark.line + 1);
	}
	yaml_parser_delete(&parser);
	if (rc == 0 && documents != 1)
		return pk_err_set(err, PK_EINVAL,
				  documents == 0 ? "it is empty"
						 : "it has several documents: keep one");
	return rc;
}

static json_t *load(struct pk_buf *text, struct pk_err *err)
{
	struct reader r = { .err = err };
	yaml_parser_t parser;
	json_t *value = NULL;

	open_parser(&parser, text);
	if (yaml_parser_load(&parser, &r.doc)) {
		value = read_node(&r, 1, 0);
		yaml_document_delete(&r.doc);
	} else {
		syntax_error(&parser, err);
	}
	yaml_parser_delete(&parser);
	return value;
}

/* JSON is tried first, because libyaml refuses some of it: tabs before a value, and surrogate pairs. */
json_t *yaml_doc_parse(struct pk_bytes text, struct pk_err *err)
{
	struct pk_buf utf8 = PK_BUF_INIT;
	json_t *value = NULL;

	if (pk_text_decode(text, &utf8, NULL, err) == 0) {
		value = json_loadb(pk_buf_str(&utf8), utf8.len, JSON_REJECT_DUPLICATES, NULL);
		if (value == NULL && check_shape(&utf8, err) == 0)
			value = load(&utf8, err);
	}
	pk_buf_release(&utf8);
	return value;
}
