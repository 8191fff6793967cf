#include "jepsen/plot.h"

#include <math.h>

#include "api/value.h"
#include "base/mem.h"
#include "jepsen/page.h"

/* Lengths are in pixels. */
#define WIDTH          1200
#define LEFT           130
#define COLUMNS        1050
#define SERVER_LANE    14
#define RATE_HEIGHT    90
#define LATENCY_HEIGHT 380
#define NAME_ROWS      8
#define TICKS_MAX      14
#define LEAST_MS       0.1
#define MOST_MS        60000.0

/* The marks are drawn in this order, so that the rarer ones stay visible. */
enum colour { READ, WRITE, OK, REFUSED, UNKNOWN, FAULT, LEADER, COLOURS = LEADER + 6 };
static const struct {
	const char *name, *fill;
} colours[COLOURS] = {
	{ "read", "#4477aa" },     { "write", "#aa7a00" },    { "ok", "#2a7f62" },
	{ "refused", "#8a8d91" },  { "unknown", "#d1495b" },  { "fault", "#f5dde0" },
	{ "leader", "#30638e" },   { "follower", "#a9c5de" }, { "observer", "#d9d2e9" },
	{ "electing", "#f0efeb" }, { "paused", "#e0a458" },   { "down", "#3a3a3a" },
};

struct lane {
	uint32_t client;
	uint8_t marks[COLUMNS + 1]; /* each is a set of enum colour */
};

struct plot {
	const json_t *verdict;
	double begin_ns, span_ns;
	struct lane lanes[PLOT_CLIENTS_MAX]; /* sorted by client */
	size_t lane_count;
	uint32_t ended[COLUMNS + 1][PLOT_OUTCOMES];
	uint8_t dots[LATENCY_HEIGHT + 1][COLUMNS + 1]; /* like marks */
};

struct picture {
	const struct plot *plot;
	struct pk_buf body;
	int top, y; /* where the lanes begin, and where the next part goes */
};

/* ---- operations ---- */

static int column_of(const struct plot *p, double ns)
{
	return (int)lround(fmin(fmax((ns - p->begin_ns) / p->span_ns, 0), 1) * COLUMNS);
}

static int row_of(double ms)
{
	double share = log10(fmin(fmax(ms, LEAST_MS), MOST_MS) / LEAST_MS) /
		       log10(MOST_MS / LEAST_MS);

	return (int)lround((1 - share) * LATENCY_HEIGHT);
}

struct plot *plot_new(const json_t *verdict)
{
	struct plot *p = pk_alloc(sizeof(*p));

	p->verdict = verdict;
	p->begin_ns = value_real(verdict, "begin_ns");
	p->span_ns = fmax(value_real(verdict, "end_ns") - p->begin_ns, 1);
	return p;
}

void plot_free(struct plot *p)
{
	free(p);
}

static struct lane *lane_of(struct plot *p, uint32_t client)
{
	size_t i = 0;

	while (i < p->lane_count && p->lanes[i].client < client)
		i++;
	if (i < p->lane_count && p->lanes[i].client == client)
		return &p->lanes[i];
	if (p->lane_count == PLOT_CLIENTS_MAX)
		return NULL;
	memmove(p->lanes + i + 1, p->lanes + i, (p->lane_count++ - i) * sizeof(*p->lanes));
	p->lanes[i] = (struct lane){ .client = client };
	return &p->lanes[i];
}

void plot_add(struct plot *p, const struct plot_operation *op)
{
	unsigned outcome = OK + (unsigned)op->outcome, kind = op->is_write ? WRITE : READ;
	int row = row_of(((double)op->end_ns - (double)op->begin_ns) / 1e6);
	int column = column_of(p, (double)op->end_ns);
	struct lane *lane = lane_of(p, op->client);

	if (lane != NULL)
		lane->marks[column_of(p, (double)op->begin_ns)] |= (uint8_t)(1u << outcome);
	p->ended[column][op->outcome]++;
	p->dots[row][column] |= (uint8_t)(1u << (outcome == OK ? kind : outcome));
}

/* ---- parts of both pictures ---- */

static void PK_PRINTF(5, 6)
	label(struct picture *g, int x, int y, const char *anchor, const char *fmt, ...)
{
	struct pk_buf text = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&text, fmt, args);
	va_end(args);
	pk_buf_printf(&g->body, "<text x='%d' y='%d' text-anchor='%s'>", x, y, anchor);
	page_escape(pk_buf_str(&text), &g->body);
	pk_buf_add_str(&g->body, "</text>");
	pk_buf_release(&text);
}

static void box(struct picture *g, int x, int y, int width, int height, unsigned colour)
{
	pk_buf_printf(&g->body, "<rect x='%d' y='%d' width='%d' height='%d' fill='%s'/>", x, y,
		      width > 0 ? width : 1, height, colours[colour].fill);
}

static void draw_marks(struct picture *g, const uint8_t *marks, int y, int height)
{
	for (unsigned colour = READ; colour <= UNKNOWN; colour++) {
		bool any = false;

		for (int x = 0; x <= COLUMNS; x++) {
			if ((marks[x] & 1u << colour) == 0)
				continue;
			pk_buf_printf(&g->body, "%sM%d %dv%d", any ? "" : "<path d='", LEFT + x, y,
				      height);
			any = true;
		}
		if (any)
			pk_buf_printf(&g->body, "' stroke='%s' stroke-width='1.4'/>",
				      colours[colour].fill);
	}
}

/* Names the faults, on as many lines as they need. */
static void draw_fault_names(struct picture *g)
{
	int ends[NAME_ROWS] = { 0 }, rows = 1;
	const json_t *fault;
	size_t i;

	json_array_foreach (value_at(g->plot->verdict, "faults"), i, fault) {
		int x = LEFT + column_of(g->plot, value_real(fault, "begin_ns")), row = 0;

		while (row < NAME_ROWS && ends[row] > x)
			row++;
		if (row == NAME_ROWS)
			continue;
		ends[row] = x + 6 * (int)strnlen(value_str(fault, "name"), COLUMNS) + 6;
		rows = row >= rows ? row + 1 : rows;
		label(g, x, g->y + 10 + 11 * row, "start", "%s", value_str(fault, "name"));
	}
	g->y += 11 * rows + 6;
}

/* `legend` is a set of enum colour. */
static struct picture picture_begin(const struct plot *p, const char *heading, unsigned legend)
{
	struct picture g = { .plot = p, .y = 50 };
	int x = LEFT;

	label(&g, LEFT, 18, "start", "%s: %s", heading, value_str(p->verdict, "title"));
	for (unsigned colour = 0; colour < COLOURS; colour++) {
		if ((legend & 1u << colour) == 0)
			continue;
		box(&g, x, 30, 9, 9, colour);
		label(&g, x + 13, 38, "start", "%s", colours[colour].name);
		x += 24 + 6 * (int)strlen(colours[colour].name);
	}
	draw_fault_names(&g);
	g.top = g.y;
	return g;
}

static void draw_seconds(struct picture *g)
{
	static const double steps[] = { 1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1800, 3600, 7200 };
	double total_s = g->plot->span_ns / 1e9;
	size_t step = 0;

	while (step + 1 < PK_COUNT(steps) && total_s / steps[step] > TICKS_MAX)
		step++;
	for (int i = 0; i <= TICKS_MAX && i * steps[step] <= total_s; i++) {
		int x = LEFT + column_of(g->plot, g->plot->begin_ns + i * steps[step] * 1e9);

		pk_buf_printf(&g->body, "<path d='M%d %dv4' stroke='#666'/>", x, g->y);
		label(g, x, g->y + 14, "middle", "%g s", i * steps[step]);
	}
}

/* Appends the picture, with a band behind everything for each fault, and releases it. */
static void picture_end(struct picture *g, struct pk_buf *out)
{
	const json_t *fault;
	size_t i;

	draw_seconds(g);
	pk_buf_printf(out,
		      "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 %d %d' width='%d' "
		      "font-family='sans-serif' font-size='10' fill='#333'>"
		      "<rect width='100%%' height='100%%' fill='#fff'/>",
		      WIDTH, g->y + 24, WIDTH);
	json_array_foreach (value_at(g->plot->verdict, "faults"), i, fault) {
		int x = column_of(g->plot, value_real(fault, "begin_ns"));

		pk_buf_printf(out, "<rect x='%d' y='%d' width='%d' height='%d' fill='%s'><title>",
			      LEFT + x, g->top,
			      column_of(g->plot, value_real(fault, "end_ns")) - x + 1,
			      g->y - g->top, colours[FAULT].fill);
		page_escape(value_str(fault, "what"), out);
		pk_buf_add_str(out, "</title></rect>");
	}
	pk_buf_printf(out, "%s</svg>\n", pk_buf_str(&g->body));
	pk_buf_release(&g->body);
}

/* ---- the pictures ---- */

static void draw_server(struct picture *g, const char *name, const json_t *states)
{
	const json_t *state;
	size_t i;

	label(g, LEFT - 8, g->y + 11, "end", "%s", name);
	json_array_foreach (states, i, state) {
		const json_t *next = json_array_get(states, i + 1);
		int x = column_of(g->plot, value_real(state, "ns"));
		int end = next != NULL ? column_of(g->plot, value_real(next, "ns")) : COLUMNS;

		for (unsigned colour = LEADER; colour < COLOURS; colour++)
			if (value_is(state, "state", colours[colour].name))
				box(g, LEFT + x, g->y + 2, end - x, SERVER_LANE - 4, colour);
	}
	g->y += SERVER_LANE;
}

static void draw_rate(struct picture *g)
{
	const struct plot *p = g->plot;
	double most = 1;

	for (int x = 0; x <= COLUMNS; x++)
		most = fmax(most, p->ended[x][PLOT_OK] + p->ended[x][PLOT_REFUSED] +
					  p->ended[x][PLOT_UNKNOWN]);
	label(g, LEFT - 8, g->y + 8, "end", "%.0f/s", most * COLUMNS / (p->span_ns / 1e9));
	g->y += RATE_HEIGHT;
	label(g, LEFT - 8, g->y, "end", "0");
	for (int x = 0; x <= COLUMNS; x++) {
		int y = g->y;

		for (unsigned outcome = 0; outcome < PLOT_OUTCOMES; outcome++) {
			int height = (int)ceil(p->ended[x][outcome] / most * RATE_HEIGHT);

			y -= height;
			if (height > 0)
				box(g, LEFT + x, y, 1, height, OK + outcome);
		}
	}
}

void plot_timeline(const struct plot *p, struct pk_buf *out)
{
	struct picture g = picture_begin(p, "Timeline", ~(1u << READ | 1u << WRITE));
	bool crowded = p->lane_count > 60;
	int height = crowded ? 4 : 10;
	const char *name;
	json_t *states;

	json_object_foreach (value_at(p->verdict, "states"), name, states)
		draw_server(&g, name, states);
	g.y += 6;
	for (size_t i = 0; i < p->lane_count; i++) {
		draw_marks(&g, p->lanes[i].marks, g.y, height - 1);
		g.y += height;
		if (!crowded || i % 5 == 0)
			label(&g, LEFT - 8, g.y - 1, "end", "client %u", p->lanes[i].client);
	}
	g.y += 12;
	draw_rate(&g);
	picture_end(&g, out);
}

void plot_latency(const struct plot *p, struct pk_buf *out)
{
	static const double lines_ms[] = { LEAST_MS, 1, 10, 100, 1000, 10000, MOST_MS };
	struct picture g = picture_begin(p, "Latency", ((1u << LEADER) - 1) & ~(1u << OK));

	for (size_t i = 0; i < PK_COUNT(lines_ms); i++) {
		double ms = lines_ms[i];
		int y = g.y + row_of(ms);

		pk_buf_printf(&g.body, "<path d='M%d %dh%d' stroke='#ddd'/>", LEFT, y, COLUMNS);
		label(&g, LEFT - 8, y + 3, "end", "%g %s", ms < 1000 ? ms : ms / 1000,
		      ms < 1000 ? "ms" : "s");
	}
	for (int row = 0; row <= LATENCY_HEIGHT; row++)
		draw_marks(&g, p->dots[row], g.y + row - 1, 2);
	g.y += LATENCY_HEIGHT;
	picture_end(&g, out);
}
