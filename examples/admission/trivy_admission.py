#!/usr/bin/env python3
"""An admission service for Paddock that refuses an image by its Trivy report.

    trivy image --format json --output reports/web.json registry.example/shop/web:1.4
    python3 trivy_admission.py --reports reports --cert cert.pem --key key.pem

An image is refused if the directory has no report of it, or if its newest report lists a vulnerability of one of
the given severities. Reports are read at each question, so a new scan needs no restart. The manual's page on
admission describes the protocol.
"""
import argparse
import http.server
import json
import pathlib
import re
import ssl
from typing import Any, Optional

QUESTION_BYTES_MAX = 16 << 20
SEVERITIES = ("UNKNOWN", "LOW", "MEDIUM", "HIGH", "CRITICAL")
NAMED_MAX = 3


def normalised(image: str) -> str:
    """Return the one spelling of a name that leaves out Docker Hub's host, and has a tag or else only a digest."""
    name, at, digest = re.sub(r"^((index\.|registry-1\.)?docker\.io/)?(library/)?", "", image).partition("@")
    repository = re.sub(r":[^/]*$", "", name)
    return repository + (at + digest or name[len(repository):] or ":latest")


def read_reports(directory: pathlib.Path) -> dict[str, Any]:
    """Return the newest report of each image, under every name that it has."""
    reports = {}
    for file in sorted(directory.glob("*.json"), key=lambda f: f.stat().st_mtime):
        try:
            report = json.loads(file.read_text(encoding="utf-8"))
            metadata = report.get("Metadata") or {}
            names = [report["ArtifactName"], *(metadata.get("RepoTags") or []), *(metadata.get("RepoDigests") or [])]
        except (OSError, ValueError, KeyError, AttributeError) as error:
            print(f"{file} is not a Trivy report in JSON: {error!r}", flush=True)
            continue
        reports.update(dict.fromkeys(map(normalised, names), report))
    return reports


def objection(image: str, reports: dict[str, Any], severities: set[str]) -> Optional[str]:
    """Return why the image must not run, or None."""
    report = reports.get(normalised(image))
    if report is None:
        return f"{image} has not been scanned"
    if not any(result.get("Class") in ("os-pkgs", "lang-pkgs") for result in report.get("Results") or []):
        return f"the report of {image} shows no scan of packages: run Trivy with --scanners vuln"
    found = sorted({f"{v['VulnerabilityID']} in {v['PkgName']}" for result in report.get("Results") or []
                    for v in result.get("Vulnerabilities") or [] if v["Severity"] in severities})
    more = f" and {len(found) - NAMED_MAX} more" if len(found) > NAMED_MAX else ""
    return f"{image} has {', '.join(found[:NAMED_MAX])}{more}" if found else None


def serve(options: argparse.Namespace, severities: set[str]) -> None:
    class Handler(http.server.BaseHTTPRequestHandler):
        timeout = 30

        def do_POST(self) -> None:
            try:
                length = int(self.headers.get("Content-Length", ""))
                question = json.loads(self.rfile.read(max(0, min(length, QUESTION_BYTES_MAX))))
                images = sorted({image for workload in question["workloads"] for image in workload["images"]})
            except (ValueError, KeyError, TypeError):
                self.send_error(400, "This is not a question of Paddock's scheduler")
                return
            reports = read_reports(options.reports)
            reasons = [reason for image in images if (reason := objection(image, reports, severities))]
            answer = json.dumps({"allowed": not reasons, "reason": "; ".join(reasons)}).encode()
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(options.cert, options.key)
    with http.server.ThreadingHTTPServer((options.ip, options.port), Handler) as server:
        # Each connection's own thread makes its handshake, so a silent client holds up no other.
        server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        print(f"listening on https://{options.ip}:{server.server_port}", flush=True)
        server.serve_forever()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--reports", type=pathlib.Path, required=True, help="the directory of Trivy's JSON reports")
    parser.add_argument("--severity", default="HIGH,CRITICAL", help="the severities to refuse (%(default)s)")
    parser.add_argument("--cert", required=True, help="this service's certificate, in PEM")
    parser.add_argument("--key", help="its key, unless the certificate's file has it")
    parser.add_argument("--ip", default="127.0.0.1", help="the address to listen on (%(default)s)")
    parser.add_argument("--port", type=int, default=8444, help="the port to listen on (%(default)s)")
    options = parser.parse_args()
    severities = {word.strip().upper() for word in options.severity.split(",")}
    if not severities <= set(SEVERITIES):
        parser.error(f"--severity takes {', '.join(SEVERITIES)}")
    if not options.reports.is_dir():
        parser.error(f"{options.reports} is not a directory")
    serve(options, severities)


if __name__ == "__main__":
    main()
