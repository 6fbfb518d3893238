"""Times `everview replay` beside native DuckDB, from the start of the process to the ten best customers.

python3 command-line.py EVENTS EVERVIEW...   (needs `pip install duckdb`)
"""

import json
import os
import statistics
import subprocess
import sys
import time
from pathlib import Path

ROUNDS = 5
VIEWS = Path(__file__).parents[2] / "core/src/orders/views.toml"
SQL = """
WITH orders AS (
  SELECT max(data.customer) AS customer, sum(data.quantity * data.price_cents) AS cents
  FROM read_ndjson('EVENTS', columns = {
    type: 'TEXT', subject: 'TEXT', data: 'STRUCT(customer TEXT, quantity BIGINT, price_cents BIGINT)'})
  GROUP BY subject HAVING bool_or(type = 'OrderPaid') AND NOT bool_or(type = 'OrderCancelled'))
SELECT customer, count(*), sum(cents) FROM orders GROUP BY customer ORDER BY 3 DESC, 1 LIMIT 10"""
DUCKDB = """import duckdb, json, sys
duckdb.sql("SET enable_progress_bar = false")
for row in duckdb.sql(sys.argv[1]).fetchall(): print(json.dumps(dict(enumerate(row))))"""


def run(command):
    """Returns the seconds, the megabytes and the rows of a process."""
    start = time.perf_counter()
    process = subprocess.Popen(command, stdout=subprocess.PIPE)
    rows = [list(json.loads(line).values()) for line in process.stdout]
    _, _, usage = os.wait4(process.pid, 0)
    return time.perf_counter() - start, usage.ru_maxrss / 1024, rows


events, *programs = sys.argv[1:]
replay = ["replay", events, "--views", VIEWS, "--view", "top_customers", "--format", "ndjson", "--quiet"]
commands = {program: [program, *replay] for program in programs}
commands["DuckDB"] = [sys.executable, "-c", DUCKDB, SQL.replace("EVENTS", events.replace("'", "''"))]
rounds = [[run(command) for command in commands.values()] for _ in range(ROUNDS)]
for name, runs in zip(commands, zip(*rounds)):
    seconds, megabytes, rows = zip(*runs)
    assert len(rows[0]) == 10 and rows[0] == rounds[0][0][2], f"{name} has other rows"
    print(f"{name}: {statistics.median(seconds):.2f} s, {statistics.median(megabytes):.0f} MB")
