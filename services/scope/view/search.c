#include "view/search.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <ctype.h>
#include <math.h>
#include <pcre2.h>
#include <strings.h>

#include "base/mem.h"
#include "view/view.h"

#define BLANKS       " \t\r\n"
#define SPECIAL      "\\^$.|?*+()[{"
#define HEAP_KIB_MAX 4096

struct pattern {
	const char *text;
	pcre2_code *regex; /* NULL: the text is plain ASCII, or is no valid expression */
};

enum term_kind { TERM_TEXT, TERM_FIELD, TERM_EQUAL, TERM_FIGURE };
enum order { LESS = 1, SAME = 2, MORE = 4 };

struct term {
	enum term_kind kind;
	bool is_negated;
	const char *field;
	struct pattern whole, value; /* the term as typed, and what follows the field */
	unsigned orders;             /* TERM_FIGURE: the outcomes of the comparison that pass */
	double figure;
};

struct search {
	struct term terms[SEARCH_TERMS_MAX];
	size_t count;
	long steps_left;
	pcre2_match_data *match;
	pcre2_match_context *context;
	struct pk_arena memory;
	struct pk_buf scratch;
};

/* ---- parsing --------------------------------------------------------------------------------- */

static struct pattern pattern_of(const char *text)
{
	const uint32_t flags = PCRE2_CASELESS | PCRE2_UTF | PCRE2_MATCH_INVALID_UTF |
			       PCRE2_AUTO_CALLOUT;
	struct pattern p = { .text = text };
	bool is_plain = strpbrk(text, SPECIAL) == NULL;
	PCRE2_SIZE at;
	int why;

	for (const char *c = text; *c != '\0'; c++)
		is_plain &= isascii((unsigned char)*c) != 0;
	if (!is_plain)
		p.regex = pcre2_compile((PCRE2_SPTR)text, PCRE2_ZERO_TERMINATED, flags, &why, &at,
					NULL);
	return p;
}

/* Reads "80", "80%", "1.5g" or "512MiB". */
static bool parse_figure(const char *text, double *figure)
{
	static const char prefixes[] = "kmgt";
	char *end;

	*figure = strtod(text, &end);
	if (end == text || !isfinite(*figure))
		return false;
	const char *prefix = *end != '\0' ? strchr(prefixes, tolower((unsigned char)*end)) : NULL;

	if (prefix != NULL) {
		*figure = ldexp(*figure, 10 * (int)(prefix - prefixes + 1));
		end++;
	}
	return *end == '\0' || strcmp(end, "%") == 0 || strcasecmp(end, "b") == 0 ||
	       strcasecmp(end, "i") == 0 || strcasecmp(end, "ib") == 0;
}

static int parse_term(struct search *s, struct term *t, const char *word, bool is_quoted,
		      struct pk_err *err)
{
	size_t len = strcspn(word, ":<>=");
	const char *sign = word + len, *value = sign + 1;

	t->whole = pattern_of(word);
	if (is_quoted || len == 0 || *sign == '\0')
		return 0;
	t->field = pk_arena_text(&s->memory, pk_bytes(word, len));
	if (*sign == ':') {
		t->kind = TERM_FIELD;
		t->value = pattern_of(value);
		return 0;
	}
	t->orders = *sign == '<' ? LESS : *sign == '>' ? MORE : SAME;
	if (*value == '=') {
		t->orders |= SAME;
		value++;
	}
	t->value.text = value;
	t->kind = parse_figure(value, &t->figure) ? TERM_FIGURE : TERM_EQUAL;
	/* Markup such as x<b>y is text that somebody looks for. */
	if (t->kind == TERM_EQUAL && *sign != '=' && strpbrk(value, "<>") != NULL)
		t->kind = TERM_TEXT;
	if (t->kind == TERM_EQUAL && *sign != '=')
		return pk_err_set(err, PK_EINVAL,
				  "q: '%.80s' needs a number after the sign, as in cpu>80 or "
				  "memory>1g. Put a text in quotes.",
				  word);
	return 0;
}

/* Reads one word without its quotes, and returns what follows. Spaces around a sign are skipped: "cpu > 80". */
static const char *read_word(const char *at, struct pk_buf *word)
{
	bool in_quotes = false;

	pk_buf_clear(word);
	for (; *at != '\0'; at++) {
		const char *next = at + strspn(at, BLANKS);

		if (*at == '"') {
			in_quotes = !in_quotes;
		} else if (in_quotes || next == at) {
			pk_buf_add_u8(word, (uint8_t)*at);
		} else if (*next != '\0' && word->len > 0 &&
			   (strchr("<>=", *next) != NULL || strchr("<>=", at[-1]) != NULL) &&
			   isdigit((unsigned char)next[strspn(next, "<>=" BLANKS)])) {
			at = next - 1;
		} else {
			break;
		}
	}
	return at;
}

static int count_step(pcre2_callout_block *place, void *search)
{
	pk_ignore(place, "every step counts alike");
	return --((struct search *)search)->steps_left >= 0 ? 0 : PCRE2_ERROR_CALLOUT;
}

static int parse_terms(struct search *s, const char *at, struct pk_err *err)
{
	if (strlen(at) > SEARCH_BYTES_MAX)
		return pk_err_set(err, PK_EINVAL, "q may have %d bytes.", SEARCH_BYTES_MAX);
	while (*(at += strspn(at, BLANKS)) != '\0') {
		bool is_negated = at[0] == '-' && strchr(BLANKS, at[1]) == NULL;
		bool is_quoted = at[is_negated] == '"';

		if (s->count == SEARCH_TERMS_MAX)
			return pk_err_set(err, PK_EINVAL, "q may have %d terms.", SEARCH_TERMS_MAX);
		struct term *t = &s->terms[s->count++];

		t->is_negated = is_negated;
		at = read_word(at + is_negated, &s->scratch);
		if (parse_term(s, t, pk_arena_text(&s->memory, pk_buf_bytes(&s->scratch)),
			       is_quoted, err) != 0)
			return PK_EINVAL;
	}
	return 0;
}

struct search *search_parse(const char *text, struct pk_err *err)
{
	struct search *s = pk_alloc(sizeof(*s));

	s->match = pcre2_match_data_create(1, NULL);
	s->context = pcre2_match_context_create(NULL);
	PK_ASSERT(s->match != NULL && s->context != NULL);
	pcre2_set_callout(s->context, count_step, s);
	pcre2_set_heap_limit(s->context, HEAP_KIB_MAX);
	if (parse_terms(s, text, err) == 0)
		return s;
	search_free(s);
	return NULL;
}

void search_free(struct search *s)
{
	if (s == NULL)
		return;
	for (size_t i = 0; i < s->count; i++) {
		pcre2_code_free(s->terms[i].whole.regex);
		pcre2_code_free(s->terms[i].value.regex);
	}
	pcre2_match_data_free(s->match);
	pcre2_match_context_free(s->context);
	pk_arena_release(&s->memory);
	pk_buf_release(&s->scratch);
	free(s);
}

void search_begin(struct search *s)
{
	s->steps_left = SEARCH_STEPS_MAX;
}

int search_end(const struct search *s, struct pk_err *err)
{
	if (s->steps_left >= 0)
		return 0;
	return pk_err_set(err, PK_ELIMIT,
			  "q has a regular expression that takes too long: make it simpler.");
}

/* ---- matching -------------------------------------------------------------------------------- */

struct trial { /* of one term, in one view */
	struct search *search;
	const struct view *view;
	const struct term *term;
};

static bool finds(const struct trial *t, const struct pattern *p, const char *text)
{
	struct search *s = t->search;

	return text != NULL && (strcasestr(text, p->text) != NULL ||
				(p->regex != NULL && s->steps_left >= 0 &&
				 pcre2_match(p->regex, (PCRE2_SPTR)text, PCRE2_ZERO_TERMINATED, 0,
					     0, s->match, s->context) >= 0));
}

static const char *as_text(const struct trial *t, struct pk_bytes bytes)
{
	pk_buf_clear(&t->search->scratch);
	pk_buf_add_bytes(&t->search->scratch, bytes);
	return bytes.len > 0 ? pk_buf_str(&t->search->scratch) : NULL;
}

/* Compares two names by their letters and digits alone, so that image_name finds "Image name". */
static bool is_same_name(const char *a, const char *b)
{
	for (;; a++, b++) {
		while (*a != '\0' && isascii((unsigned char)*a) && !isalnum((unsigned char)*a))
			a++;
		while (*b != '\0' && isascii((unsigned char)*b) && !isalnum((unsigned char)*b))
			b++;
		if (*a == '\0' || tolower((unsigned char)*a) != tolower((unsigned char)*b))
			return *a == *b;
	}
}

static bool is_field(const struct trial *t, const char *name)
{
	return is_same_name(t->term->field, name);
}

static bool passes_figure(const struct term *term, double figure)
{
	return (term->orders & (figure < term->figure   ? LESS
				: figure > term->figure ? MORE
							: SAME)) != 0;
}

/* Returns whether the value of the term's field satisfies the term. */
static bool passes(const struct trial *t, const char *value)
{
	double figure;

	if (value == NULL)
		return false;
	if (t->term->kind == TERM_FIGURE)
		return parse_figure(value, &figure) && passes_figure(t->term, figure);
	return t->term->kind == TERM_EQUAL ? strcasecmp(value, t->term->value.text) == 0
					   : finds(t, &t->term->value, value);
}

static bool is_concealed(const struct trial *t, const char *key)
{
	const struct view_query *q = t->view->query;

	return (q->hides_environment && strncmp(key, "docker_env_", strlen("docker_env_")) == 0) ||
	       (q->hides_arguments &&
		(strcmp(key, "cmdline") == 0 || strcmp(key, "docker_container_command") == 0));
}

static struct templates templates_for(const struct trial *t, const struct map_node *n,
				      Wire__Template__Kind kind)
{
	return templates_of(graph_templates(t->view->graph), n->topology, kind);
}

static bool row_matches(const struct trial *t, const char *name, const char *value)
{
	const struct term *term = t->term;

	if (term->kind == TERM_TEXT)
		return finds(t, &term->whole, value);
	if (strcasecmp(term->field, name) == 0)
		return passes(t, value);
	if (term->kind != TERM_FIELD || !is_field(t, "label"))
		return false;
	size_t len = strcspn(term->value.text, "=:"); /* label:team, or label:team=shop */

	return strlen(name) == len && strncasecmp(name, term->value.text, len) == 0 &&
	       (term->value.text[len] == '\0' ||
		strcasecmp(value, term->value.text + len + 1) == 0);
}

static bool tables_match(const struct trial *t, const struct map_node *n)
{
	struct templates tables = templates_for(t, n, WIRE__TEMPLATE__KIND__TABLE);

	for (size_t i = 0; i < tables.count; i++) {
		const char *prefix = tables.all[i]->prefix;

		if (*prefix == '\0' || is_concealed(t, prefix))
			continue;
		struct facts rows = map_node_prefixed(n, FACTS_LATEST, prefix);

		for (uint32_t r = 0; r < rows.count; r++) {
			if (row_matches(t, rows.all[r]->key + strlen(prefix), rows.all[r]->value))
				return true;
		}
	}
	return false;
}

/* A text is not looked for in ids, times and figures, where a short one would be found by chance. */
static bool is_prose(const Wire__Template *m)
{
	return m->truncate == 0 && strcmp(m->format, "datetime") != 0 &&
	       strcmp(m->format, "duration") != 0;
}

static bool metadata_matches(const struct trial *t, const struct map_node *n)
{
	struct templates all = templates_for(t, n, WIRE__TEMPLATE__KIND__METADATA);
	bool is_text = t->term->kind == TERM_TEXT;

	for (size_t i = 0; i < all.count; i++) {
		const Wire__Template *m = all.all[i];

		if ((is_text ? !is_prose(m) : !is_field(t, m->id) && !is_field(t, m->label)) ||
		    is_concealed(t, m->id))
			continue;
		const char *value = describe_value(t->view->graph, n, m->id, &t->search->scratch);

		if (is_text ? finds(t, &t->term->whole, value) : passes(t, value))
			return true;
	}
	return false;
}

static bool metrics_match(const struct trial *t, const struct map_node *n)
{
	struct templates all = templates_for(t, n, WIRE__TEMPLATE__KIND__METRIC);

	for (size_t i = 0; i < all.count; i++) {
		const struct map_metric *m = is_field(t, all.all[i]->id) ||
							     is_field(t, all.all[i]->label)
						     ? map_node_metric(n, all.all[i]->id)
						     : NULL;

		if (m != NULL && passes_figure(t->term, m->value))
			return true;
	}
	return false;
}

/* Returns whether the id is the given one, or a container's whose short form that is. */
static bool is_id(const char *id, const char *given)
{
	struct pk_bytes name = map_id_name(given);

	return id != NULL && (strcmp(id, given) == 0 ||
			      (name.len >= SHORT_ID_BYTES && strncmp(id, given, name.len) == 0 &&
			       strcmp(id + map_id_name(id).len, ";<container>") == 0));
}

static bool has_parent(const struct trial *t, const struct map_node *n)
{
	const struct graph *g = t->view->graph;
	const char *wanted = t->term->value.text;
	const struct map_node *container = describe_ancestor(g, n, TOPOLOGY_CONTAINER);
	const char *image = container != NULL ? describe_image(g, container) : NULL;

	if (is_id(describe_host_id(n), wanted) ||
	    (image != NULL && pk_bytes_is(map_id_name(wanted), image)) ||
	    (container != NULL &&
	     is_id(map_node_get(container, "docker_container_hostname"), wanted)) ||
	    (n->topology == TOPOLOGY_PROCESS &&
	     pk_bytes_eq(map_id_name(wanted), describe_label(n))))
		return true;
	const struct map_node *parent = graph_find(g, wanted);
	struct ancestors a = describe_ancestors(
		g, n, 1u << (parent != NULL ? parent->topology : TOPOLOGY_CONTAINER));

	for (size_t i = 0; i < a.count; i++) {
		if (is_id(a.all[i]->id, wanted))
			return true;
	}
	return false;
}

static bool place_matches(const struct trial *t, const struct map_node *n)
{
	const struct graph *g = t->view->graph;

	if (is_field(t, "parent"))
		return has_parent(t, n);
	if (is_field(t, "host") && describe_host_id(n) != NULL)
		return passes(t, as_text(t, map_id_name(describe_host_id(n))));
	if (is_field(t, "image") || is_field(t, "namespace")) {
		const struct map_node *container = describe_ancestor(g, n, TOPOLOGY_CONTAINER);

		n = container != NULL ? container : n;
		return passes(t,
			      is_field(t, "image") ? describe_image(g, n) : describe_namespace(n));
	}
	return false;
}

static bool node_matches(const struct trial *t, const struct map_node *n)
{
	enum term_kind kind = t->term->kind;

	if (kind == TERM_TEXT && finds(t, &t->term->whole, as_text(t, describe_label(n))))
		return true;
	return (kind != TERM_TEXT && place_matches(t, n)) ||
	       (kind == TERM_FIGURE && metrics_match(t, n)) || metadata_matches(t, n) ||
	       tables_match(t, n);
}

/* Sets *figure if the field is one of the figures that every node of a view has. */
static bool own_figure(const struct trial *t, const struct view_node *n, double *figure)
{
	if (is_field(t, "failed"))
		*figure = (double)n->failed;
	else if (is_field(t, "members"))
		*figure = (double)n->member_count;
	else if (is_field(t, "cpu"))
		*figure = view_node_figures(n).cpu;
	else if (is_field(t, "memory") || is_field(t, "mem"))
		*figure = view_node_figures(n).memory;
	else if (is_field(t, "net"))
		*figure = view_node_figures(n).net;
	else
		return false;
	return true;
}

static bool own_field_matches(const struct trial *t, const struct view_node *n)
{
	const char *wanted = t->term->value.text;

	if (t->term->kind == TERM_TEXT) {
		if (finds(t, &t->term->whole, as_text(t, n->label)) ||
		    is_id(n->id, t->term->whole.text))
			return true;
		return n->host_id != NULL &&
		       finds(t, &t->term->whole, as_text(t, map_id_name(n->host_id)));
	}
	if (is_field(t, "label") || is_field(t, "name"))
		return passes(t, as_text(t, n->label));
	if (is_field(t, "id"))
		return is_id(n->id, wanted) || passes(t, n->id);
	if (is_field(t, "kind"))
		return passes(t, n->kind);
	if (is_field(t, "service"))
		return passes(t, as_text(t, view_node_service(t->view, n)));
	if (is_field(t, "state"))
		return strcasecmp(wanted, node_state_name(view_node_state(n))) == 0 ||
		       passes(t, n->silent_since_ms != 0 ? "silent"
				 : n->node != NULL       ? describe_status(n->node)
							 : NULL);
	return false;
}

static bool term_matches(const struct trial *t, const struct view_node *n)
{
	double figure;

	if (t->term->kind == TERM_FIGURE && own_figure(t, n, &figure))
		return figure >= 0 && passes_figure(t->term, figure);
	if (own_field_matches(t, n) || (n->node != NULL && node_matches(t, n->node)))
		return true;
	for (const struct view_member *m = n->members; m != NULL; m = m->next) {
		if (node_matches(t, m->node))
			return true;
	}
	return false;
}

bool search_matches(struct search *s, const struct view *v, const struct view_node *n)
{
	for (const struct term *term = s->terms; term < s->terms + s->count; term++) {
		/* In 10.0.0.1:80, the colon belongs to a text. */
		const struct term as_typed = { TERM_TEXT, .whole.text = term->whole.text };
		bool holds = term_matches(&(struct trial){ s, v, term }, n) ||
			     ((term->kind == TERM_FIELD || term->kind == TERM_EQUAL) &&
			      term_matches(&(struct trial){ s, v, &as_typed }, n));

		if (holds == term->is_negated)
			return false;
	}
	return true;
}
