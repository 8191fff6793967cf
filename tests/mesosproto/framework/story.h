/*
 * tests/mesosproto/framework/story.h - transcripts, run in the world of world.h. An indented line continues the
 * one before it.
 *
 *     POST /v2/apps {...} -> 201 {...}    a request, its status, and a pattern for its body
 *     as alice operator:/shop viewer:/    turns security on, and makes the next requests as this user
 *     policy {...}                        sets the admission policy
 *     wait 5                              seconds
 *     restart 30                          the scheduler dies; another leads after so many seconds
 *     clock -60                           the wall clock jumps by so many seconds
 *     lose 2, find 2                      an agent
 *     renew 2                             its lost machine returns under a new agent id
 *     gone 2                              an operator marks the lost agent as gone
 *     fields -> "~..."                    the header fields of the last reply
 *     notes -> [...]                      the warnings in the log since the last such line
 *     mesos {...}                         any other event of the master
 *     tasks -> [...]                      the TaskInfos of what is alive, by launch
 *     events -> [...]                     since the last such line
 *     requests -> [...]                   what the last REQUEST asks for, less the launches since
 *     document /slaves {...}              what the master answers when that target is read
 *     evict                               evicts every task
 *     reserved -> 2                       idle reservations
 *
 * In a pattern, an object may leave members out, and null means absent. An array that ends with "..."
 * matches some of the items, in order. "~text" is a part of a string, and "=X" keeps one as $X.
 */
#ifndef PK_TESTS_FRAMEWORK_STORY_H
#define PK_TESTS_FRAMEWORK_STORY_H

#include "tests/lib/test.h"

#include <glob.h>

#include "base/file.h"
#include "tests/mesosproto/framework/world.h"

static inline bool story_matches(json_t *pattern, json_t *v, json_t *kept);

static inline bool story_matches_items(json_t *pattern, json_t *v, json_t *kept)
{
	bool some = value_lists(pattern, "...");
	size_t wanted = json_array_size(pattern) - some, found = 0;

	for (size_t k = 0; k < json_array_size(v) && found < wanted; k++)
		found += story_matches(json_array_get(pattern, found), json_array_get(v, k), kept);
	return json_is_array(v) && found == wanted && (some || json_array_size(v) == wanted);
}

static inline bool story_matches(json_t *pattern, json_t *v, json_t *kept)
{
	const char *text = json_string_value(pattern), *key;
	json_t *member;

	if (v == NULL)
		return json_is_null(pattern);
	if (json_is_array(pattern))
		return story_matches_items(pattern, v, kept);
	if (text != NULL && json_is_string(v) && *text == '=')
		return json_object_set(kept, text + 1, v) == 0;
	if (text != NULL && json_is_string(v) && *text == '~')
		return strstr(json_string_value(v), text + 1) != NULL;
	if (json_is_number(pattern) && json_is_number(v))
		return json_number_value(pattern) == json_number_value(v);
	json_object_foreach (pattern, key, member) {
		if (!story_matches(member, json_object_get(v, key), kept))
			return false;
	}
	return json_is_object(pattern) ? json_is_object(v) : json_equal(pattern, v);
}

static inline void story_set_caller(struct world *w, const char *text)
{
	struct pk_strs words = pk_strs_split(text, " ");
	struct caller *caller = caller_new_user(words.items[0], NULL);

	for (size_t k = 1; k < words.count; k++) {
		char role = words.items[k][0];

		caller_grant(caller,
			     role == 'a'   ? RIGHTS_ADMIN
			     : role == 'o' ? RIGHTS_OPERATOR
					   : RIGHTS_VIEWER,
			     strchr(words.items[k], '/'));
	}
	pk_strs_release(&words);
	caller_unref(w->caller);
	w->caller = caller;
}

/* Returns owned: what the command shows. */
static inline json_t *story_do(struct world *w, const char *command)
{
	double number = strtod(command + strcspn(command, " "), NULL);
	json_t *shown = json_array(), *task;
	const char *id;

	if (strncmp(command, "wait ", 5) == 0) {
		world_wait(w, (int64_t)(number * 1000));
	} else if (strncmp(command, "clock ", 6) == 0) {
		w->now_ms += (int64_t)(number * 1000);
	} else if (strncmp(command, "as ", 3) == 0) {
		story_set_caller(w, command + 3);
	} else if (strncmp(command, "policy ", 7) == 0) {
		json_decref(w->policy);
		w->policy = json_loads(command + 7, 0, NULL);
		assert_non_null(w->policy);
	} else if (strncmp(command, "restart ", 8) == 0) {
		world_crash(w, (int64_t)(number * 1000));
	} else if (strncmp(command, "lose ", 5) == 0 || strncmp(command, "find ", 5) == 0) {
		world_set_lost(w, (int)number, *command == 'l');
	} else if (strncmp(command, "mesos ", 6) == 0) {
		world_send(w, json_loads(command + 6, 0, NULL));
	} else if (strncmp(command, "renew ", 6) == 0) {
		world_renew(w, (int)number);
	} else if (strncmp(command, "gone ", 5) == 0) {
		world_mark_gone(w, (int)number);
	} else if (strcmp(command, "events") == 0 || strcmp(command, "notes") == 0) {
		json_t *list = *command == 'e' ? w->events : w->notes;

		json_array_extend(shown, list);
		json_array_clear(list);
	} else if (strncmp(command, "document ", 9) == 0) {
		size_t len = strcspn(command + 9, " ");

		assert_int_equal(json_object_setn_new(w->documents, command + 9, len,
						      json_loads(command + 9 + len, 0, NULL)),
				 0);
	} else if (strcmp(command, "evict") == 0) {
		world_evict_all(w);
	} else if (strcmp(command, "requests") == 0) {
		json_array_extend(shown, w->requests);
	} else if (strcmp(command, "fields") == 0) {
		json_decref(shown);
		shown = json_incref(w->fields);
	} else if (strcmp(command, "tasks") == 0) {
		json_object_foreach (w->tasks, id, task)
			json_array_append(shown,
					  world_is_alive(task) ? value_at(task, "info") : NULL);
	} else {
		json_decref(shown);
		shown = strcmp(command, "reserved") == 0
				? json_integer((json_int_t)json_object_size(w->reserved))
				: world_request(w, command);
	}
	world_commit(w, SIZE_MAX);
	return shown;
}

static inline bool story_line(struct world *w, char *line, json_t *kept)
{
	char *expected = strstr(line, " -> ");
	json_auto_t *pattern = NULL;

	if (expected != NULL) {
		*expected = 0;
		expected += strlen(" -> ");
	}
	json_auto_t *shown = story_do(w, line);
	if (expected == NULL)
		return !json_is_object(shown); /* a request needs a status */
	int status = json_is_object(shown) ? (int)strtol(expected, &expected, 10) : 0;
	pattern = json_loads(expected, JSON_DECODE_ANY, NULL);
	if (status == value_int(shown, "status") &&
	    (*expected == 0 ||
	     story_matches(pattern, status != 0 ? value_at(shown, "body") : shown, kept)))
		return true;
	json_dumpf(shown, stderr, JSON_ENCODE_ANY);
	return false;
}

/* Runs one line of a transcript from a test in C. */
static inline void story_expect(struct world *w, const char *line)
{
	char *copy = pk_strdup(line);
	bool holds = story_line(w, copy, NULL);

	free(copy);
	if (!holds)
		fail_msg("this does not hold: %s", line);
}

/* Appends one line with its continuations, and with the kept strings filled in. */
static inline const char *story_read_line(const char *at, const json_t *kept, struct pk_buf *line,
					  int *number)
{
	for (; *at != 0 && (*at != '\n' || at[1] == ' '); at++) {
		const char *value = *at == '$'
					    ? json_string_value(json_object_getn(kept, at + 1, 1))
					    : NULL;

		if (value != NULL) {
			pk_buf_add_str(line, value);
			at++;
		} else if (*at == '\n') {
			++*number;
			at += strspn(at + 1, " ") - 1;
		} else {
			pk_buf_add_u8(line, (uint8_t)*at);
		}
	}
	return at + (*at != 0);
}

static inline bool story_run(const char *path)
{
	struct pk_buf text = PK_BUF_INIT, line = PK_BUF_INIT;
	json_auto_t *kept = json_object();
	bool holds = true;
	struct world w;
	int number = 0;

	assert_int_equal(pk_file_read(path, 1 << 20, &text, NULL), 0);
	world_init(&w, 1);
	for (const char *at = pk_buf_str(&text); holds && *at != 0; number++) {
		pk_buf_clear(&line);
		at = story_read_line(at, kept, &line, &number);
		if (line.len > 0 && line.data[0] != '#')
			holds = story_line(&w, (char *)pk_buf_str(&line), kept);
	}
	if (!holds)
		print_error("\n%s:%d does not hold\n", path, number);
	world_release(&w);
	pk_buf_release(&line);
	pk_buf_release(&text);
	return holds;
}

static inline void stories_run(const char *pattern)
{
	glob_t found;
	int failed = 0;

	assert_int_equal(glob(pattern, 0, NULL, &found), 0);
	for (size_t k = 0; k < found.gl_pathc; k++)
		failed += !story_run(found.gl_pathv[k]);
	globfree(&found);
	assert_int_equal(failed, 0);
}

#endif
