#!/usr/bin/python3
"""make bench-released: the rows of make bench, with the released version in the place of ZooKeeper.

It fails if a figure with a target is worse than the released version's by more than a tenth, and by more than the
spread. Medians are compared; the spread is the larger of the two versions' distances between their best and worst
round. The variables are those of bench.py; OLD=FOLDER names a build of the released version.
"""
import os
import statistics
import sys

from lab import ensemble, released
from lab.basics import on_signals_exit
import bench
from rows import FIGURES, Row


def judge(row: Row, results: bench.Results) -> int:
    """Prints a line for each figure; returns how many are worse."""
    worse = 0
    for figure, less_is_better in {target.figure: target.most for target in row.targets}.items():
        now, before = ([pair[kind][figure] for pair in results.of(row)] for kind in bench.KINDS)
        loss = (statistics.median(now) - statistics.median(before)) * (1 if less_is_better else -1)
        spread = max(max(values) - min(values) for values in (now, before))
        heading, unit, digits = FIGURES[figure]
        texts = [f"{statistics.median(v):,.{digits}f} ({min(v):,.{digits}f}-{max(v):,.{digits}f})"
                 for v in (now, before)]
        tolerated = max(spread, statistics.median(before) / 10)
        verdict = "WORSE" if loss > tolerated else "better" if -loss > tolerated else ""
        print(f"{row.name:32}{f'{heading}, {unit}':32}{texts[0]:>36}{texts[1]:>36}  {verdict}")
        worse += loss > tolerated
    return worse


def main() -> int:
    on_signals_exit()
    old = os.environ.get("OLD") or released.optimised("paddock-store").parent
    ensemble.COMMANDS["reference"] = lambda config: [f"{os.path.abspath(old)}/paddock-store", config]
    rows = bench.rows_asked()
    bench.allow_many_files()
    results = bench.Results("bench-released")
    run = bench.Run(rows, results)
    try:
        run.together()
        run.alone()
    except bench.OutOfTime:
        print("bench-released: the time is over; what is missing comes with the next run")
        return 1
    print(f"{'':64}{'this version':>36}{'released':>36}")
    worse = sum(judge(row, results) for row in rows)
    print(f"bench-released: {len(rows)} rows, {bench.ROUNDS} rounds, {worse} figures are worse")
    return 1 if worse else 0


if __name__ == "__main__":
    sys.exit(main())
