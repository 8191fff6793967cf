#!/usr/bin/python3
"""The map of a Paddock cluster: `paddock up`, the link that broke, the past, saved views, and the controls of tasks.

    make scope-cluster-check [ONLY=moved-port,task-controls,without-root,full-disk,saved,master]
"""
import functools
import sys

import breaks
import keeping
import task_controls
from lab import scenarios
from lab.hosts import new_hosts

with new_hosts() as hosts:
    for story in (breaks.moved_port, breaks.without_root, task_controls.task_controls, keeping.full_disk,
                  keeping.saved_alone, keeping.saved_in_the_store, keeping.master_with_a_password):
        scenarios.SCENARIOS[story.__name__.replace("_", "-")] = functools.partial(story, hosts)
    sys.exit(scenarios.run("the map of a cluster"))
