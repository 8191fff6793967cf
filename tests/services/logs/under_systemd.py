"""make logs-packaged: the manual's steps for a machine of `paddock cluster`, under its own systemd and journal."""
import json
import sys
from pathlib import Path

from lab.machines import OWN_ADDRESS, new_site
from lab.scenarios import expect, run, scenario
from receivers import Rsyslog


@scenario
def packaged_machine() -> None:
    with new_site() as site, Rsyslog(str(site.folder), ip=OWN_ADDRESS) as rsyslog:
        machine, = site.cluster(1)
        machine.write("/root/logs-ca.pem", Path(rsyslog.cert).read_text())
        machine.run(f"paddock node settings {machine.ip} logs.syslog={rsyslog.flags['syslog']} "
                    "file.logs-ca.pem=@/root/logs-ca.pem logs.ca_file=/etc/paddock/files/logs-ca.pem "
                    "master.log_format=json --no-wait")
        app = json.dumps({"id": "/shop/web", "cmd": "echo hello; exec sleep 600", "cpus": 0.01, "mem": 16})
        machine.wait_says(f"echo '{app}' | paddock app deploy --timeout 60s --force -", "")
        expect("the task's line", site.wait("it", lambda: rsyslog.messages(app="/shop/web"))[0].text, b"hello")
        for component in "paddock-store", "paddock-node", "paddock-agent", "paddock-gateway":
            site.wait(f"the journal of {component}", lambda: rsyslog.messages(component=component, node=machine.name))
        site.wait("JSON", lambda: any(m.text[:1] == b"{" for m in rsyslog.messages(component="paddock-master")))
        expect("its user", machine.run("ps -o user= -p $(systemctl show -P MainPID paddock-logs)").strip(), "paddock")
        machine.wait_says(f"curl -fsk -u admin:{site.password} https://{machine.ip}:5053/metrics",
                          r'paddock_logs_forwarded_lines_total{receiver="syslog"} [1-9]')
        machine.run(f"paddock node settings {machine.ip} logs.syslog= --no-wait")
        machine.wait_says("systemctl is-active paddock-logs || true", "^inactive")


if __name__ == "__main__":
    sys.exit(run("logs-packaged"))
