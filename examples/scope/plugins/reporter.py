#!/usr/bin/python3
"""A reporter: adds a table of file systems and a link to the host's panel.  Usage: reporter.py [PLUGINS_DIR]"""
import shutil
import socket

from plugin import HOST_ID, Json, latest, serve

FOLDERS = ("/", "/tmp", "/var")


def report() -> Json:
    # A cell of a table with several columns has the key PREFIX + ROW + "___" + COLUMN.
    cells = {}
    for folder in FOLDERS:
        cells[f"space_{folder}___folder"] = folder
        cells[f"space_{folder}___free"] = f"{shutil.disk_usage(folder).free / 2**30:.1f} GiB"
    return {"Host": {
        "nodes": {HOST_ID: {"latest": latest(runbook=f"https://wiki.example.org/{socket.gethostname()}", **cells)}},
        "metadata_templates": {"runbook": {"id": "runbook", "label": "Runbook", "dataType": "link", "from": "latest",
                                           "priority": 21}},
        "table_templates": {"space_": {"id": "space_", "label": "Free space", "prefix": "space_",
                                       "type": "multicolumn-table",
                                       "columns": [{"id": "folder", "label": "Folder"},
                                                   {"id": "free", "label": "Free"}]}},
    }}


if __name__ == "__main__":
    serve("free-space", "Free space", report)
