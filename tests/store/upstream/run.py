#!/usr/bin/python3
"""make upstream-check: ZooKeeper's and Curator's own tests, fetched with Maven, against the store.

    ONLY=RemoveWatchesTest,Test    the classes whose name begins with one of these; Curator's all begin with Test
    TARGET=reference               the control: ZooKeeper in a process of its own, started in the same way
    METHODS=testAdd.*              these methods alone, even if the file `excused` lists them
    J=2                            classes at a time

Each class has its own JVM, network, processes and tmpfs, which needs root. Its log is in build/upstream.
"""
import collections
import os
import re
import subprocess
import sys
import zipfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab import maven
from lab.basics import BUILD, ROOT, die_with_parent, on_signals_exit
from lab.ensemble import our_command

HERE = Path(__file__).absolute().parent
OUT = Path(BUILD, "upstream")
CLASS_SECONDS = 3600
ARTIFACTS = (*maven.ZOOKEEPER, f"{maven.ZOOKEEPER[0]}:tests", *"""
    org.apache.curator:curator-test:5.9.0 org.apache.curator:curator-framework:5.9.0
    org.apache.curator:curator-framework:5.9.0:tests org.apache.curator:curator-recipes:5.9.0
    org.apache.curator:curator-recipes:5.9.0:tests org.junit.jupiter:junit-jupiter-api:5.14.4
    org.junit.jupiter:junit-jupiter:5.14.4 org.junit.platform:junit-platform-launcher:1.14.4
    org.junit.vintage:junit-vintage-engine:5.14.4 org.javassist:javassist:3.30.2-GA org.mockito:mockito-core:4.9.0
    org.hamcrest:hamcrest:2.2 org.assertj:assertj-core:3.23.1 org.awaitility:awaitility:4.1.1
    org.apache.commons:commons-collections4:4.4 org.apache.commons:commons-math:2.2
    com.fasterxml.jackson.dataformat:jackson-dataformat-yaml:2.18.1 org.apache.kerby:kerb-simplekdc:2.0.0
    org.bouncycastle:bcpkix-jdk18on:1.75""".split())
QUICK = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
OPENS = [f"--add-opens=java.base/java.{name}=ALL-UNNAMED" for name in ("lang", "util", "util.concurrent", "net")]
ISOLATED = ["unshare", "--net", "--mount", "--uts", "--pid", "--mount-proc", "--kill-child", "sh", "-ec",
            'ip link set lo up; hostname localhost; mount -t tmpfs -o size=512m tmpfs "$0"; cd "$0"; "$@"']


def rows(name: str) -> list[list[str]]:
    return [line.split() for line in (HERE / name).read_text().splitlines() if line and not line.startswith("#")]


def test_classes(libraries: str) -> list[str]:
    names = [f"org.apache.zookeeper.{name}Test" for row in rows("classes") for name in row]
    for jar in libraries.split(":"):
        if re.search(r"curator-[^/]*-tests\.jar$", jar):
            with zipfile.ZipFile(jar) as archive:
                names += sorted(entry.removesuffix(".class").replace("/", ".") for entry in archive.namelist()
                                if re.search(r"/Test\w*\.class$", entry))
    return names


def tool(name: str, *words: object) -> None:
    subprocess.run([name, *(f"-J{flag}" if name != "java" else flag for flag in QUICK), *map(str, words)], check=True)


def make_key_stores(folder: Path, names: str) -> None:
    """ZooKeeper's jar of tests lacks the key stores that they read."""
    if (folder / "testTrustStore.jks").exists():
        return
    folder.mkdir(parents=True, exist_ok=True)
    for store in ("testUntrustedKeyStore.jks", "testKeyStore.jks"):
        for words in (["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "3650", "-subj", "/CN=localhost",
                       "-addext", f"subjectAltName={names}", "-keyout", "key.pem", "-out", "certificate.pem"],
                      ["pkcs12", "-export", "-inkey", "key.pem", "-in", "certificate.pem", "-passout", "pass:testpass",
                       "-out", store]):
            subprocess.run(["openssl", *words], cwd=folder, check=True, capture_output=True)
    tool("keytool", "-importcert", "-noprompt", "-file", folder / "certificate.pem", "-storepass", "testpass",
         "-keystore", folder / "testTrustStore.jks")


def prepare(libraries: str) -> str:
    """Builds the stand-ins if they have changed, and returns the class path that has them first."""
    sources, jar, classes = sorted(HERE.glob("*.java")), OUT / "stand-ins.jar", OUT / "classes"
    (OUT / "tmp").mkdir(parents=True, exist_ok=True)
    make_key_stores(OUT / "data/ssl", "DNS:localhost,IP:127.0.0.1")
    make_key_stores(OUT / "ClientSSLTest/ssl", "DNS:localhost")
    if not jar.exists() or any(jar.stat().st_mtime < path.stat().st_mtime for path in (*sources, Path(maven.__file__))):
        tool("javac", "-proc:none", "-nowarn", "-cp", libraries, "-d", classes, *sources)
        tool("java", "-cp", f"{libraries}:{classes}", "paddock.Patch", classes)
        tool("jar", "cf", jar, "-C", classes, ".")
        (OUT / "classes.jsa").unlink(missing_ok=True)
    return f"{jar}:{libraries}"


def run_class(name: str, path: str, server: str) -> collections.Counter[str]:
    short = name.rpartition(".")[2]
    results, archive = OUT / f"{name}.results", OUT / "classes.jsa"
    results.write_text("")
    left_out = "|".join(methods for of, methods, _ in rows("excused") if of == short)
    if "METHODS" in os.environ:
        left_out = f"(?!({os.environ['METHODS']})$).*"
    properties = [server, f"paddock.results={results}", f"build.test.dir={OUT}/tmp", f"java.io.tmpdir={OUT}/tmp",
                  f"test.data.dir={OUT / (short if (OUT / short).is_dir() else 'data')}",
                  "org.slf4j.simpleLogger.defaultLogLevel=error",
                  "zookeeper.DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU="]
    # The first class leaves an archive of what its JVM has loaded, which makes all later starts cheaper.
    sharing = f"-XX:{'SharedArchiveFile' if archive.exists() else 'ArchiveClassesAtExit'}={archive}"
    with open(OUT / f"{name}.log", "w", encoding="utf-8") as log:
        status = subprocess.call([*ISOLATED, str(OUT / "tmp"), "timeout", "-sKILL", str(CLASS_SECONDS), "java", *QUICK,
                                  *OPENS, sharing, "-Xmx512m", "-cp", path, *(f"-D{one}" for one in properties),
                                  "paddock.Runner", name, left_out],
                                 stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_parent)
    lines = [line.split("\t") for line in results.read_text().splitlines()]
    if status != 0:
        lines.append(["FAILED", "class", f"the JVM ended with status {status}"])
    counts = collections.Counter(line[0] for line in lines)
    failures = "".join(f"\n        {method}: {why[:200]}" for result, method, why in lines if result == "FAILED")
    print(f"{'FAIL' if failures else 'ok':<6}{short}: {counts['SUCCESSFUL']} passed{failures}", flush=True)
    return counts


def main() -> int:
    on_signals_exit()
    page = Path(ROOT, "docs/reference/zookeeper-differences.md").read_text()
    for name, _, reason in rows("excused"):
        if reason != "internal" and f"`{reason}`" not in page:
            sys.exit(f"{name} is excused by the rule {reason}, which the page of differences lacks")
    libraries = maven.class_path(*ARTIFACTS)
    path = prepare(libraries)
    is_control = os.environ.get("TARGET") == "reference"
    server = f"paddock.control={libraries}" if is_control else f"paddock.store={our_command('')[0]}"
    only = tuple(os.environ.get("ONLY", "").split(","))
    names = [name for name in test_classes(libraries) if name.rpartition(".")[2].startswith(only)]
    if not names:
        sys.exit(f"no class begins with {' or '.join(only)}")
    counts = run_class(names[0], path, server)
    with ThreadPoolExecutor(int(os.environ.get("J", "2"))) as pool:
        counts = sum(pool.map(lambda name: run_class(name, path, server), names[1:]), counts)
    print(f"upstream-check: {len(names)} classes, {counts['SUCCESSFUL']} tests passed, {counts['FAILED']} failed, "
          f"{counts['EXCUSED']} methods left out")
    return 1 if counts["FAILED"] or not counts["SUCCESSFUL"] else 0


if __name__ == "__main__":
    sys.exit(main())
