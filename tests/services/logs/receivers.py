"""The receivers of the tests: Debian's rsyslog, and a strict stand-in for Elasticsearch and Splunk."""
import base64
import http.server
import json
import os
import re
import socket
import ssl
import subprocess
import threading
from dataclasses import dataclass
from typing import Callable, Optional

from lab.basics import die_with_parent, free_port, need, wait_for
from lab.web import Json

LOGIN = "shipper:pass word-51c7"
TOKEN = "0f0e0d0c-token-9a4e"
LABEL = re.compile(rb'(\w+)="((?:[^"\\]|\\.)*)"')
RSYSLOG_CONF = """
global(workDirectory="{folder}" processInternalMessages="on" parser.escapeControlCharactersOnReceive="off"
       defaultNetstreamDriverCAFile="{cert}"
       defaultNetstreamDriverCertFile="{cert}" defaultNetstreamDriverKeyFile="{key}")
module(load="imtcp" streamDriver.name="ossl" streamDriver.mode="1" streamDriver.authMode="{auth}")
template(name="parts" type="string" string="%pri-text% %hostname% %programname% %msgid% %structured-data%\\t%msg%\\n")
ruleset(name="remote") {{ action(type="omfile" file="{folder}/received" template="parts") }}
input(type="imtcp" address="{ip}" port="{port}" ruleset="remote")
action(type="omfile" file="{folder}/own.log")
"""


def make_certificate(folder: str, name: str = "receiver", ip: str = "127.0.0.1") -> tuple[str, str]:
    """Return the files of a self-signed certificate for the address and of its key."""
    cert, key = f"{folder}/{name}.pem", f"{folder}/{name}.key"
    if not os.path.exists(cert):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", f"/CN={name}", "-addext", f"subjectAltName=IP:{ip}", "-out", cert, "-keyout", key],
                       check=True, capture_output=True)
    return cert, key


@dataclass
class Message:
    """A syslog message, as rsyslog has parsed it."""
    priority: str
    host: str
    program: str
    kind: str
    labels: dict[str, str]
    text: bytes


class Rsyslog:
    def __init__(self, folder: str, wants_certificate: bool = False, ip: str = "127.0.0.1") -> None:
        self.folder, self.ip, self.port = f"{folder}/rsyslog", ip, free_port()
        self.cert, self.key = make_certificate(folder, ip=ip)
        self.flags = {"syslog": f"tls://{ip}:{self.port}", "ca_file": self.cert}
        self.path = f"{self.folder}/received"
        self.process: Optional[subprocess.Popen[bytes]] = None
        self._messages: list[Message] = []
        self._offset = 0
        os.makedirs(self.folder)
        with open(f"{self.folder}/conf", "w", encoding="utf-8") as f:
            f.write(RSYSLOG_CONF.format(folder=self.folder, cert=self.cert, key=self.key, port=self.port, ip=ip,
                                        auth="x509/certvalid" if wants_certificate else "anon"))

    def __enter__(self) -> "Rsyslog":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def start(self) -> None:
        if os.path.exists(self.path):
            with open(self.path, "ab") as f:
                f.write(b"\n")  # a killed rsyslog may have left half a line
        self.process = subprocess.Popen([need("/usr/sbin/rsyslogd", "rsyslog"), "-n", "-i", "NONE", "-f",
                                         f"{self.folder}/conf"], stderr=subprocess.DEVNULL, preexec_fn=die_with_parent)

        def listens() -> bool:
            with socket.socket() as s:
                return s.connect_ex((self.ip, self.port)) == 0
        wait_for("rsyslog to listen (it needs the package rsyslog-openssl)", listens)

    def signal(self, number: int) -> None:
        assert self.process is not None
        self.process.send_signal(number)

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def messages(self, **labels: str) -> list[Message]:
        """Return all messages so far that have these labels."""
        if os.path.exists(self.path):
            with open(self.path, "rb") as f:
                f.seek(self._offset)
                data = f.read().rpartition(b"\n")
            self._offset += len(data[0] + data[1])
            for head, tab, text in (line.partition(b"\t") for line in data[0].split(b"\n")):
                if tab:
                    priority, host, program, kind = (word.decode() for word in head.split(b" ", 4)[:4])
                    found = {name.decode(): value.decode() for name, value in LABEL.findall(head)}
                    self._messages.append(Message(priority, host, program, kind, found, text))
        return [m for m in self._messages if labels.items() <= m.labels.items()]


class BulkHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1
    server: "BulkServer"

    def log_message(self, format: str, *args: object) -> None:
        pass

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.channel = self.headers["X-Splunk-Request-Channel"]
        status, answer = self.server.take(self.path, self.headers["Authorization"], self.headers["Content-Type"], body)
        data = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)


class BulkServer(http.server.ThreadingHTTPServer):
    """Serves Elasticsearch's /_bulk and Splunk's /services/collector/event over HTTPS."""

    def __init__(self, folder: str) -> None:
        self.port = free_port()
        super().__init__(("127.0.0.1", self.port), BulkHandler)
        self.cert, key = make_certificate(folder)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.cert, key)
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.url = f"https://127.0.0.1:{self.port}"
        self.documents: list[Json] = []  # of Elasticsearch, each with its "_index"
        self.events: list[Json] = []  # of Splunk
        self.is_down = False
        self.channel: Optional[str] = None  # of the last request
        self.body_bytes_max = 1 << 20
        self.judge: Callable[[Json], int] = lambda document: 201
        self.secret_files = {"elasticsearch_login": f"{folder}/login", "splunk_token": f"{folder}/token"}
        for path, secret in zip(self.secret_files.values(), (LOGIN, TOKEN)):
            with open(path, "w", encoding="utf-8") as f:
                f.write(secret + "\n")
        self.elasticsearch = {"elasticsearch": self.url, "ca_file": self.cert,
                              "elasticsearch_login": "file://" + self.secret_files["elasticsearch_login"]}
        self.splunk = {"splunk": self.url, "ca_file": self.cert,
                       "splunk_token": "file://" + self.secret_files["splunk_token"]}

    def __enter__(self) -> "BulkServer":
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def handle_error(self, request: object, client_address: object) -> None:
        """A forwarder that is killed leaves in the middle of a request."""

    def take(self, path: str, login: str, media: str, body: bytes) -> tuple[int, Json]:
        is_bulk = path.partition("?")[0] == "/_bulk"
        if not is_bulk and path != "/services/collector/event":
            return 404, {}
        if login != ("Basic " + base64.b64encode(LOGIN.encode()).decode() if is_bulk else f"Splunk {TOKEN}"):
            return 401, {"error": {"reason": f"unknown login {login}"}, "text": f"unknown login {login}", "code": 4}
        if self.is_down:
            return 503, {"text": "Server is busy", "code": 9}
        if len(body) > self.body_bytes_max:
            return 413, {}
        if not body.endswith(b"\n") or media != ("application/x-ndjson" if is_bulk else "application/json"):
            return 406, {}
        return self.store(is_bulk, body)

    def store(self, is_bulk: bool, body: bytes) -> tuple[int, Json]:
        lines = [json.loads(line.decode("utf-8")) for line in body.split(b"\n")[:-1]]
        if is_bulk:
            statuses = [self.judge(document) for document in lines[1::2]]
            self.documents += [{**document, "_index": action["create"]["_index"]}
                               for action, document, status in zip(lines[::2], lines[1::2], statuses) if status == 201]
            return 200, {"errors": set(statuses) != {201}, "items": [
                {"create": {"status": status, **({} if status == 201 else {"error": {"reason": "no room, or no fit"}})}}
                for status in statuses]}
        for number, event in enumerate(lines):
            if self.judge(event["event"]) == 400:
                return 400, {"text": "Invalid data format", "code": 6, "invalid-event-number": number}
            self.events.append(event)
        return 200, {"text": "Success", "code": 0}

    def messages(self, **fields: str) -> list[str]:
        """Return the messages of Elasticsearch's documents that have these fields."""
        return [d["message"] for d in self.documents if fields.items() <= d.items()]
