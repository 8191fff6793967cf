"""make marathon-java-check: the unchanged Java marathon-client, through the gateway of a secure cluster."""
import os
import subprocess
import sys
from pathlib import Path

from lab import maven
from lab.basics import need
from lab.scenarios import expect, run, scenario
from lab.secure import SecureCluster, password_of

CHEAP_JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
FOR_FEIGN = "--add-opens=java.base/java.lang.invoke=ALL-UNNAMED"    # DCOSClient needs it since Java 16
SECONDS = 600
need("/usr/bin/javac", "default-jdk-headless")
JARS = maven.class_path("com.mesosphere:marathon-client:0.6.3")
c = SecureCluster()
TRUST_STORE = os.path.join(c.folder, "authorities.p12")


def client(login: str, user: str, secret: str, succeeds: bool = True) -> None:
    done = subprocess.run(["java", *CHEAP_JVM, FOR_FEIGN, f"-Djavax.net.ssl.trustStore={TRUST_STORE}",
                           "-Djavax.net.ssl.trustStorePassword=public", "-cp", f"{JARS}:{c.folder}", "JavaClient",
                           login, c.url("gateway.1"), user, secret], capture_output=True, text=True, timeout=SECONDS)
    expect(f"success ({done.stderr[-2000:]})", done.returncode == 0, succeeds)


@scenario
def apps_and_groups_with_basic() -> None:
    client("basic", "ada", password_of("ada"))


@scenario
def dcos_client_with_a_password() -> None:
    client("password", "ada", password_of("ada"))


@scenario
def dcos_client_with_a_service_account() -> None:
    key = os.path.join(c.folder, "robot.pem")
    subprocess.run(["openssl", "genpkey", "-quiet", "-algorithm", "RSA", "-out", key], check=True)
    subprocess.run(["openssl", "pkey", "-in", key, "-pubout", "-out", key + ".pub"], check=True)
    c.paddock("user", "add", "robot", "--public-key", key + ".pub", "--role", "admin:/shop")
    client("key", "robot", key, succeeds=False)
    expect("the reason in the log", "lacks the claim exp" in c.log("gateway.1"), True)
    c.paddock("user", "grant", "robot", "--tokens-without-exp")
    client("key", "robot", key)


def main() -> int:
    with c:
        options = ["-J" + option for option in CHEAP_JVM]
        subprocess.run(["javac", *options, "-cp", JARS, "-d", c.folder, Path(__file__).with_name("JavaClient.java")],
                       check=True)
        subprocess.run(["keytool", *options, "-importcert", "-noprompt", "-file", c.ca, "-keystore", TRUST_STORE,
                        "-storepass", "public"], check=True, capture_output=True)
        c.add_user("ada", "admin:/shop")
        c.paddock("secret", "set", "shop/word", stdin="sesame")
        return run("marathon-java")


if __name__ == "__main__":
    sys.exit(main())
