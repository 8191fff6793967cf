"""Fills a history with what processes and clients show. Only `paddock status` is asked of Paddock, to be judged."""
import contextlib
import ctypes
import http.client
import math
import socket
import threading
import time
from typing import Callable, Iterator

import dns.exception
import dns.message
import dns.query

from history import History, Life, Probe, Report
from lab import reference_apps as apps
from lab.machines import CLONE_NEWNET, Machine
from lab.reference import ReferenceCluster
from lab.reference_clients import Client, WebClient

TIMEOUT_SECONDS = 10
DNS_TRIES = 2  # as a resolver has by default


def resolve(name: str, server: str, tries: int = DNS_TRIES) -> str:
    try:
        reply = dns.query.udp(dns.message.make_query(name, "A"), server, TIMEOUT_SECONDS / DNS_TRIES)
    except dns.exception.DNSException as error:
        if tries == 1:
            raise OSError(str(error)) from error
        return resolve(name, server, tries - 1)
    if not reply.answer:
        raise OSError(f"no address: {reply.rcode()!r}")
    return str(reply.answer[0][0])


class DnsClient(Client):
    def send(self, number: int, address: str) -> None:
        resolve(apps.NOTES_VIP, address)


class VipClient(Client):
    """Its thread enters the network of the machine that it is named after, which is a new one after each boot."""

    def send(self, number: int, address: str) -> None:
        with open(f"/run/netns/{self.name}") as network:
            if ctypes.CDLL(None).setns(network.fileno(), CLONE_NEWNET) != 0:
                raise OSError("the machine has no network")
        with socket.create_connection((address, 80), TIMEOUT_SECONDS) as connection:
            connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            if b"hello" not in connection.makefile("rb").read():
                raise http.client.HTTPException("the answer is not the app's")


def clients_of(cluster: ReferenceCluster, machine: Machine) -> list[tuple[str, str, Client]]:
    vip = resolve(apps.NOTES_VIP, machine.ip)
    return [("lb", "/blog/web", WebClient("blog", lambda: [machine.ip], str(cluster.certificate))),
            ("dns", apps.NOTES, DnsClient(machine.name, lambda: [machine.ip])),
            ("net", apps.NOTES, VipClient(machine.name, lambda: [vip]))]


def note_tasks(cluster: ReferenceCluster, h: History, before: float) -> float:
    """`before` is when the previous look began. Returns when this one began."""
    now = time.time()
    found = {task.id: task for task in cluster.tasks() if not task.id.startswith(apps.JOB)}
    for life in h.lives:
        if found.pop(life.task, None):
            life.last_seen = life.ended = math.inf  # A look can miss a process that is just executing another program.
        elif life.ended == math.inf:
            life.last_seen, life.ended = before, time.time()
    h.lives += [Life(task.app, task.id, task.machine.name, now if before else h.begun) for task in found.values()]
    return now


@contextlib.contextmanager
def observing(cluster: ReferenceCluster, h: History, control: Callable[[], Machine]) -> Iterator[None]:
    over = threading.Event()

    def watch_tasks() -> None:
        looked = note_tasks(cluster, h, 0)
        while not over.wait(1):
            looked = note_tasks(cluster, h, looked)

    def watch_status() -> None:
        while not over.is_set():
            begun, done = time.time(), control().attempt("paddock status")
            h.reports.append(Report(begun, time.time(), done.returncode == 0, done.stdout))
            over.wait(8)

    with contextlib.ExitStack() as running:
        for machine in cluster.machines:
            for way, app, client in clients_of(cluster, machine):
                h.probes.append(Probe(way, machine.name, app, client.requests))
                client.start()
                running.callback(client.stop)
        for watch in (watch_tasks, watch_status):
            thread = threading.Thread(target=watch, daemon=True)
            thread.start()
            running.callback(thread.join)
        running.callback(over.set)
        try:
            yield
        finally:
            h.ended, h.job_runs = time.time(), list(cluster.job.runs)
