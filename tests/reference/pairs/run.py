"""make reference-pairs: every workload (workloads.py) through every operation (operations.py), judged by rule.py.

WORKLOADS=app,postgres chooses rows, and OPERATIONS=scale,move columns. WORKLOADS=-hdfs leaves a row out.
VERBOSE=1 shows the commands. With the argument "short", two machines take a few pairs after an upgrade.
"""
import os
import sys
from typing import TypeVar

from grid import Grid
from lab.basics import on_signals_exit
from operations import OPERATIONS, recover_to_one
from rule import Operation
from workloads import WORKLOADS

T = TypeVar("T")
ROWS = {workload.row: workload for workload in WORKLOADS}
COLUMNS = {operation.column: operation for operation in OPERATIONS}


def chosen(variable: str, table: dict[str, T]) -> list[T]:
    words = [word for word in os.environ.get(variable, "").split(",") if word]
    if unknown := [word for word in words if word.removeprefix("-") not in table]:
        sys.exit(f"{variable} has no {' or '.join(unknown)}. It has: {', '.join(table)}")
    return [table[name] for name in [word for word in words if word in table] or table if f"-{name}" not in words]


def short_grid() -> Grid:
    columns = [COLUMNS[name] for name in ("upgrade", "update", "undelete", "restore-one")]
    return Grid([ROWS["compose"], ROWS["zookeeper"]], [*columns, Operation("recover", recover_to_one)], 2, 0)


if __name__ == "__main__":
    on_signals_exit()
    grid = short_grid() if sys.argv[1:] == ["short"] else Grid(chosen("WORKLOADS", ROWS), chosen("OPERATIONS", COLUMNS))
    sys.exit(not grid.run())
