"""A company's certificates, made by openssl."""
import subprocess
from pathlib import Path


class Company:
    """A certificate authority that has nothing to do with the cluster."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.ca = self.make("ca", "/CN=Example CA")

    def openssl(self, *words: str) -> None:
        subprocess.run(["openssl", *words], cwd=self.folder, check=True, capture_output=True)

    def make(self, name: str, subject: str, *options: str) -> str:
        path = str(self.folder / f"{name}.pem")
        self.openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                     "-subj", subject, "-keyout", path, "-out", path, *options)
        return path

    def issue(self, name: str, subject: str, names: str) -> str:
        return self.make(name, subject, "-CA", self.ca, "-addext", f"subjectAltName={names}",
                         "-addext", "basicConstraints=CA:FALSE")

    def revoke(self, certificate: str) -> Path:
        (self.folder / "index").touch()
        (self.folder / "ca.cnf").write_text("[ca]\ndefault_ca=ca\ndatabase=index\ndefault_md=sha256\n"
                                            "certificate=ca.pem\nprivate_key=ca.pem\ndefault_crl_days=1\n")
        self.openssl("ca", "-config", "ca.cnf", "-revoke", certificate)
        self.openssl("ca", "-config", "ca.cnf", "-gencrl", "-out", "crl.pem")
        return self.folder / "crl.pem"
