/*
 * cli/doc.h - what commands do with JSON documents beyond api/value.h: search and print.
 * Results borrow from the document unless stated.
 */
#ifndef PK_CLI_DOC_H
#define PK_CLI_DOC_H

#include "api/value.h"
#include "base/opt.h"

json_t *doc_last(const json_t *array);
/* Returns the first element whose text at `path` is `text`. */
json_t *doc_find(const json_t *array, const char *path, const char *text);
json_t *doc_values(json_t *object); /* returns an owned array */
/* Returns an owned index for many look-ups: an object of the elements, keyed by their text at
 * `path`. */
json_t *doc_index(const json_t *array, const char *path);
/* Appends the texts of an array, joined by commas. */
void doc_join(const json_t *array, struct pk_buf *out);

struct doc_cursor {
	const json_t *array;
	size_t index;
	json_t *at;
};
/* DOC_EACH (task, tasks) use(task.at); */
#define DOC_EACH(cursor, array_)                                                                   \
	for (struct doc_cursor cursor = { .array = (array_) };                                     \
	     ((cursor).at = json_array_get((cursor).array, (cursor).index)) != NULL;               \
	     (cursor).index++)

/* DOC_MEMBERS (tasks, id, task) use(id, task); declares both variables, and evaluates the object once. The body must not
 * remove the current member. */
#define DOC_MEMBERS(object, key, value)                                                            \
	for (json_t * value, *key##_in = (json_t *)(object); key##_in != NULL; key##_in = NULL)    \
		for (const char *key = json_object_iter_key(json_object_iter(key##_in));           \
		     key != NULL &&                                                                \
		     (value = json_object_iter_value(json_object_key_to_iter(key))) != NULL;       \
		     key = json_object_iter_key(                                                   \
			     json_object_iter_next(key##_in, json_object_key_to_iter(key))))
#define DOC_KEYS(object, key) DOC_MEMBERS (object, key, key##_value)

json_t *doc_of_message(const void *message); /* a protobuf message; returns owned */
/* Returns an owned CommandInfo that runs words[first...] without a shell. */
json_t *doc_program(const struct pk_strs *words, size_t first);

void doc_print(const json_t *doc); /* indented, to standard output */
/* Takes doc and prints it as one line, for streams. */
void doc_print_line(json_t *doc);
/* Prints each fault of a refusal with `details` to standard error. */
void doc_note_faults(const json_t *refusal);

#endif
