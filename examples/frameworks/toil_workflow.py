"""A Toil workflow: a parent job starts three children, and a last job adds their results."""
from toil.common import Toil
from toil.job import Job

SMALL = {"cores": 0.5, "memory": "256M", "disk": "16M"}


def square(number: int) -> int:
    return number * number


def total(squares: list[int]) -> int:
    return sum(squares)


def parent(job: Job) -> object:
    squares = [job.addChildFn(square, number, **SMALL).rv() for number in (1, 2, 3)]
    return job.addFollowOnFn(total, squares, **SMALL).rv()


if __name__ == "__main__":
    with Toil(Job.Runner.getDefaultArgumentParser().parse_args()) as toil:
        print("The squares add up to", toil.start(Job.wrapJobFn(parent, **SMALL)))
