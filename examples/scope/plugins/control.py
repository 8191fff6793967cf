#!/usr/bin/python3
"""A control: adds a button that marks the host as under maintenance.  Usage: control.py [PLUGINS_DIR]"""
from plugin import HOST_ID, Json, latest, now, serve

state = {"maintenance": False}


def report() -> Json:
    is_on = state["maintenance"]
    # A control that is dead is not offered, so the panel always has one of the two buttons.
    controls = {name: {"timestamp": now(), "value": {"dead": dead}}
                for name, dead in (("begin", is_on), ("end", not is_on))}
    return {"Host": {
        "nodes": {HOST_ID: {"latest": latest(maintenance="yes" if is_on else "no"), "latestControls": controls}},
        "metadata_templates": {"maintenance": {"id": "maintenance", "label": "Maintenance", "from": "latest",
                                               "priority": 20}},
        "controls": {"begin": {"id": "begin", "human": "Begin maintenance", "icon": "fa fa-wrench", "rank": 10},
                     "end": {"id": "end", "human": "End maintenance", "icon": "fa fa-check", "rank": 10}},
    }}


def control(node_id: str, name: str) -> Json:
    if node_id != HOST_ID or name not in ("begin", "end"):
        return {"error": f"There is no control {name} for {node_id}."}
    state["maintenance"] = name == "begin"
    return {"ShortcutReport": report()}     # the panel changes at once, and not only with the next report


if __name__ == "__main__":
    serve("maintenance", "Maintenance", report, control)
