#!/usr/bin/python3
"""A metric: adds a chart of the host's open files to its panel.  Usage: metric.py [PLUGINS_DIR]"""
from pathlib import Path

from plugin import HOST_ID, Json, now, serve


def report() -> Json:
    used = int(Path("/proc/sys/fs/file-nr").read_text().split()[0])
    return {"Host": {
        "nodes": {HOST_ID: {"metrics": {"open_files": {"samples": [{"date": now(), "value": used}]}}}},
        "metric_templates": {"open_files": {"id": "open_files", "label": "Open files", "format": "integer",
                                            "priority": 12}},
    }}


if __name__ == "__main__":
    serve("open-files", "Open files", report)
