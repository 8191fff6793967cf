"""A Spark job that a test can hold in the middle. Its one argument is a folder for these files:

    pause         while the test keeps this file, the job rests between its two parts
    grid          the job has written the result of its first part
    waiting.ID    the executor with this Mesos id holds a task in the middle of the shuffle
    go            the test lets those tasks go on
    sums          the job has written the result of its second part
"""
import json
import operator
import os
import sys
import time
from pathlib import Path
from typing import Iterator

from pyspark import SparkContext

FOLDER = Path(sys.argv[1])
PARTITIONS, UNGATED = 6, 2


def points_inside(x: int) -> int:
    return sum((2 * x + 1) ** 2 + (2 * y + 1) ** 2 <= 4_000_000 for y in range(1000))


def by_remainder(partition: int, numbers: Iterator[int]) -> Iterator[tuple[int, int]]:
    if partition >= UNGATED:
        (FOLDER / f"waiting.{os.environ['MESOS_EXECUTOR_ID']}").touch()
        while not (FOLDER / "go").exists():
            time.sleep(0.1)
    return ((number % 7, number) for number in numbers)


def publish(name: str, result: object) -> None:
    draft = FOLDER / "draft"
    draft.write_text(json.dumps(result))
    draft.rename(FOLDER / name)


with SparkContext() as spark:
    publish("grid", spark.parallelize(range(1000), 2).map(points_inside).sum())
    while (FOLDER / "pause").exists():
        time.sleep(0.1)
    sums = spark.range(200_000, numSlices=PARTITIONS).mapPartitionsWithIndex(by_remainder).reduceByKey(operator.add, 2)
    publish("sums", [total for _, total in sorted(sums.collect())])
