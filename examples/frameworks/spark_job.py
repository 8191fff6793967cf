"""A Spark job that estimates pi: it counts the points of a 1000 by 1000 grid that lie in a quarter of a circle."""
from pyspark import SparkContext


def points_inside(x: int) -> int:
    return sum((2 * x + 1) ** 2 + (2 * y + 1) ** 2 <= 4_000_000 for y in range(1000))


with SparkContext(appName="grid") as spark:
    inside = spark.parallelize(range(1000), 4).map(points_inside).sum()
    print(f"{inside} points are inside, so pi is about {inside * 4 / 1_000_000}")
