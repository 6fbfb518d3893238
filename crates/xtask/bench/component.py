"""Folds a file in the component, as `measure.mjs` does for other programs: component.py EVENTS ROWS LIVE"""

import json
import os
import sys
import time
from pathlib import Path

from engine import Engine, selection

CHUNK = 1 << 20

events, rows, _ = sys.argv[1:]
engine = Engine(os.environ["COMPONENT"])
engine.define((Path(__file__).parents[2] / "core/src/orders/views.toml").read_text())
text = Path(events).read_text()

begun = time.process_time()
start = 0
while start < len(text):
    end = text.find("\n", start + CHUNK) + 1 or len(text)
    engine.add(text[start:end])
    start = end
engine.query(selection("top_customers"))
print(json.dumps({"events": engine.head(), "seconds": time.process_time() - begun}))

with open(rows, "w") as file:
    for view in ["orders", "revenue_by_region", "top_customers", "orders_per_minute"]:
        found = [list(row.values()) for row in json.loads(engine.query(selection(view)).rows)]
        for row in found if view == "top_customers" else sorted(found):
            print(view, json.dumps(row, separators=(",", ":"), ensure_ascii=False), sep="\t", file=file)
