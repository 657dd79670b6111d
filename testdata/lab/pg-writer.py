#!/usr/bin/python3
"""Writes a row each second to the primary among the hosts in argv[1], and prints "ok" or "failed" for each.

A write that fails is not tried again. The next one looks for the primary anew.
"""
import sys
import time

import psycopg2

connection = None
while True:
    try:
        if connection is None:
            connection = psycopg2.connect(host=sys.argv[1], user="postgres", connect_timeout=5, target_session_attrs="read-write")
            connection.autocommit = True
        connection.cursor().execute("CREATE TABLE IF NOT EXISTS writes (at timestamptz); INSERT INTO writes VALUES (now())")
        print("ok", flush=True)
    except psycopg2.Error:
        connection = None
        print("failed", flush=True)
    time.sleep(1)
