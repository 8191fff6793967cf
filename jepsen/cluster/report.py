"""The page of a run: its verdict, and the faults, requests and instances on one time axis, or the gauges."""
import itertools
import shutil
from html import escape
from pathlib import Path
from typing import Iterator

from checker import amounts, unexcused
from gauges import NOISE, NOT_JUDGED, Gauge, Samples, growth
from history import History
from lab.basics import BUILD
from schedule import FAULTS

WIDTH, LEFT, LANE, TICK_SECONDS = 1200, 130, 14, 30
PLOT_WIDTH, PLOT_HEIGHT = 192, 56
GOOD, EXCUSED, BAD, WORK, TASK = "#2a7f62", "#e0a458", "#d1495b", "#30638e", "#a9c5de"
KEY = {BAD: "fault or violation", WORK: "people's work", GOOD: "succeeded", EXCUSED: "failed during a fault",
       TASK: "a task's process"}
STYLE = """body { font: 14px/1.45 sans-serif; max-width: 1240px; margin: 24px auto; padding: 0 12px; }
pre { background: #f6f6f4; padding: 10px; white-space: pre-wrap; } svg { font-size: 10px; }
figure { display: inline-block; margin: 0 8px 12px 0; font-size: 10px; }
figure svg { display: block; background: #f6f6f4; }"""
Bar = tuple[float, float, str, str]  # begin, end, colour, title


def lanes(h: History) -> Iterator[tuple[str, list[Bar]]]:
    for o in h.occurrences:
        colour = BAD if o.event.kind in FAULTS else EXCUSED if o.error else WORK
        yield f"{o.event.kind} {o.event.detail} {o.event.machine}", [(o.begun, o.ended, colour, str(o.event))]
    yield "", []
    for probe in sorted(h.probes, key=lambda probe: probe.way):
        wrong = set(unexcused(h, probe))
        yield f"{probe.way} {probe.machine}", [
            (r.begun, r.ended, GOOD if not r.error else BAD if r in wrong else EXCUSED, r.error)
            for r in probe.requests]
    yield "paddock status", [(r.begun, r.ended, GOOD if r.is_ok else EXCUSED, r.text) for r in h.reports]
    yield "job", [(at, at + 1, GOOD, task) for at, task in h.job_runs if at >= h.begun]
    yield "", []
    ordered = sorted(h.lives, key=lambda life: (life.app, life.machine))
    for label, lives in itertools.groupby(ordered, lambda life: f"{life.app} {life.machine}"):
        yield label, [(life.begun, life.ended, TASK, life.task) for life in lives]


def draw(h: History) -> str:
    def x(time: float) -> float:
        return round(LEFT + min(max((time - h.begun) / (h.ended - h.begun), 0), 1) * (WIDTH - LEFT), 1)

    parts, y = [], 0
    for label, bars in lanes(h):
        parts.append(f'<text x="{LEFT - 4}" y="{y + 9}" text-anchor="end">{escape(label)}</text>')
        parts += [f'<rect x="{x(begin)}" y="{y}" width="{max(x(end) - x(begin), 2):.1f}" height="{LANE - 3}" '
                  f'fill="{colour}"><title>{escape(title)}</title></rect>' for begin, end, colour, title in bars]
        y += LANE
    for second in range(0, int(h.ended - h.begun), TICK_SECONDS):
        at = x(h.begun + second)
        parts.append(f'<path d="M{at} 0V{y}" stroke="#0002"/><text x="{at}" y="{y + 10}">{second} s</text>')
    return f'<svg viewBox="0 0 {WIDTH} {y + LANE}">{"".join(parts)}</svg>'


def new_directory(name: str) -> Path:
    directory = Path(BUILD, "jepsen/cluster", name)
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    return directory


def write_page(name: str, problems: list[str], directory: Path, body: list[str]) -> Path:
    title = escape(f"{name} is {'invalid' if problems else 'valid'}")
    page = directory / "verdict.html"
    page.write_text("\n".join([
        f"<!doctype html><meta charset='utf-8'><title>{title}</title><style>{STYLE}</style><h1>{title}</h1>",
        *(f"<pre>{escape(problem)}</pre>" for problem in problems), *body]), encoding="utf-8")
    return page


def write(h: History, name: str, problems: list[str], directory: Path) -> Path:
    slowest = max((report.ended - report.begun for report in h.reports), default=0)
    return write_page(name, problems, directory, [
        *(f"<span style='color: {colour}'>■</span> {meaning} &nbsp;" for colour, meaning in KEY.items()), draw(h),
        "<ul>", *(f"<li>{amount}" for amount in amounts(h)), "</ul>",
        f"<p>The slowest <code>paddock status</code> took {slowest:.1f} s.</p>",
        *(f"<h3>{escape(str(o.event))} failed</h3><pre>{escape(o.error)}</pre>" for o in h.occurrences if o.error)])


def plot(gauge: Gauge, samples: Samples) -> str:
    (seconds, last), peak = samples[-1], max(value for _, value in samples)
    points = " ".join(f"{at / seconds * PLOT_WIDTH:.1f},{(1 - value / (1.1 * peak or 1)) * PLOT_HEIGHT:.1f}"
                      for at, value in samples)
    colour = EXCUSED if gauge.subject in NOT_JUDGED else BAD if growth(gauge, samples) else GOOD
    return (f'<figure>{gauge.machine} {escape(gauge.subject)}<svg width="{PLOT_WIDTH}" height="{PLOT_HEIGHT}">'
            f'<polyline points="{points}" fill="none" stroke="{colour}"/></svg>peak {peak:,}, last {last:,}</figure>')


def write_growth(series: dict[Gauge, Samples], summary: str, problems: list[str], directory: Path) -> Path:
    body = [f"<p>There were {escape(summary)}. Each plot shows the whole run, from zero to the peak.",
            *NOT_JUDGED.values(), "</p>"]
    for kind in NOISE:
        body += [f"<h2>{kind}</h2>", *(plot(gauge, series[gauge]) for gauge in sorted(series) if gauge.kind == kind)]
    return write_page("The test of growth", problems, directory, body)
