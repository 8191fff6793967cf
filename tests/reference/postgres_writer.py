"""Runs on a test machine: inserts rows through the primary's address, and prints each acknowledged one with its time.

    postgres_writer.py DSN
"""
import itertools
import sys
import time

import psycopg2

connection = None
for number in itertools.count():
    try:
        if connection is None:
            connection = psycopg2.connect(sys.argv[1], connect_timeout=3, tcp_user_timeout=8000, keepalives_idle=2,
                                          keepalives_interval=2)
            connection.autocommit = True
        connection.cursor().execute("INSERT INTO writes VALUES (%s)", (number,))
        print(number, time.time(), flush=True)
        time.sleep(0.02)
    except psycopg2.Error:
        connection = None
        time.sleep(0.3)
