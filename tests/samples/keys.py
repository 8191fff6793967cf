"""Keeps keys out of the samples. A placeholder such as <<json identity admin 1f3a>> stands for each key, and for the
certificates and ids that follow from it. The test makes new ones."""
import base64
import hashlib
import json
import re
import ssl
import subprocess
from typing import Callable

from lab.secure import ISSUE
from samples.host import Host

PEM = r"(?:-----BEGIN [A-Z ]+-----%s(?:[\w+/=]+%s)+-----END [A-Z ]+-----%s)+"
ENCODINGS: dict[str, tuple[str, Callable[[str], str], Callable[[str], str]]] = {  # pattern, encode, decode
    "text": (PEM.replace("%s", r"\n"), str, str),
    "json": (PEM.replace("%s", r"\\n"), lambda text: json.dumps(text)[1:-1], lambda text: text.replace("\\n", "\n")),
    "base64": (r"LS0tLS1CRUdJTi[\w+/=]+", lambda text: base64.b64encode(text.encode()).decode(),
               lambda text: base64.b64decode(text).decode()),
}


def derived(purpose: str) -> str:
    """Returns a key or password that is the same in every run, so that the test can open what a release has sealed."""
    return hashlib.sha256(f"a sample's {purpose}".encode()).hexdigest()


def openssl(*words: object) -> str:
    return subprocess.check_output(["openssl", *map(str, words)], text=True, stderr=subprocess.DEVNULL)


def new_key() -> str:
    return openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256")


def certificate_in(pem: str) -> str:
    return str(re.findall(r"(?s)-----BEGIN CERTIFICATE.*?END CERTIFICATE-----\n", pem)[0])


def fingerprint(pem: str) -> str:
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(certificate_in(pem))).hexdigest()


def forms_of(host: Host, cluster_key: str) -> dict[str, str]:
    entry = json.loads(host.run(ISSUE, "keys", cluster_key))["keys"][0]
    return {"cluster-key": cluster_key, "key-id": entry["id"], "ring-key": entry["key"]}


def without_executor_tokens(content: bytes) -> bytes:
    """Replaces the signature behind the container's id. The length stays, because the record is binary."""
    return re.sub(rb"(?<=AUTHENTICATION_TOKEN=.{37})[\w+/]{43}", b"0" * 43, content)


class Remover:
    def __init__(self, host: Host) -> None:
        self.literals = [("fingerprint", fingerprint(path.read_text())) for path in host.dir.rglob("authority.pem")]
        self.literals += [("password", path.read_text().strip()) for path in host.dir.rglob("admin.password")]
        for path in host.dir.rglob("cluster.key"):
            self.literals += forms_of(host, path.read_text().strip()).items()

    def placeholder(self, encoding: str, found: str) -> str:
        pem = ENCODINGS[encoding][2](found)
        if "CERTIFICATE" not in pem:
            return f"<<{encoding} key>>" if "PRIVATE" in pem else found
        certificate = ssl.PEM_cert_to_DER_cert(certificate_in(pem)).decode("latin-1")
        if kinds := re.findall(r"(?s)\x82.([a-z]+)\.paddock", certificate):  # the DNS names of trust/kind.h
            node_id = re.search(r"(?s)\x82.(\w+)\.id\.paddock", certificate)
            kind = "control" if "control" in kinds else kinds[0]
            return f"<<{encoding} identity {kind} {node_id[1] if node_id else '0'}>>"
        return f"<<{encoding} {'authority' if 'PRIVATE' in pem else 'authority-certificate'}>>"

    def apply(self, text: str) -> str:
        for encoding, (pattern, _, _) in ENCODINGS.items():
            text = re.sub(pattern, lambda found: self.placeholder(encoding, found[0]), text)
        for name, value in self.literals:
            text = text.replace(value, f"<<text {name}>>")
        return re.sub(r"eyJ[\w-]+\.eyJ[\w-]+\.[\w-]+", "<<text token>>", text)


class Maker(dict[str, str]):
    def __init__(self, host: Host) -> None:
        self.host = host

    def __missing__(self, name: str) -> str:
        match name.split():
            case ["authority"]:
                self[name] = self.host.run(ISSUE, "authority")
            case ["authority-certificate"]:
                self[name] = certificate_in(self["authority"])
            case ["fingerprint"]:
                self[name] = fingerprint(self["authority"])
            case ["identity", kind, node_id]:
                signer = self.host.write("signer.pem", self["authority"])
                self[name] = self.host.run(ISSUE, signer, kind, node_id, 0, 0, "127.0.0.1", "localhost")
            case ["key"]:
                self[name] = new_key()
            case ["token" | "password"]:
                self[name] = derived(name)
            case _:
                self[name] = forms_of(self.host, derived("cluster key"))[name]
        return self[name]

    def apply(self, text: str) -> str:
        return re.sub(r"<<(\w+) ([\w -]+)>>", lambda found: ENCODINGS[found[1]][1](self[found[2]]), text)
