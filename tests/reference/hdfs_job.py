"""A Spark job for a test machine. With "write" it stores numbers in HDFS, and copies them slowly within HDFS.
It then adds up the copy, which is all that it does with "read".
"""
import os
import sys
import time
from typing import Iterator

from pyspark import SparkContext


def slowly(lines: Iterator[str]) -> Iterator[str]:
    time.sleep(2)
    return lines


with SparkContext() as spark:
    if sys.argv[1] == "write":
        spark.range(1_000_000, numSlices=8).saveAsTextFile("hdfs:///numbers")
        print("the second part has begun", flush=True)
        spark.textFile("hdfs:///numbers").mapPartitions(slowly).saveAsTextFile("hdfs:///copy")
    total = spark.textFile("hdfs:///copy").map(int).sum()
    os.write(1, f"the sum is {total}\n".encode())  # print writes in pieces, between which Spark may log a line.
