"""Computes the views with Polars, as `measure.mjs` does for other programs: polars_views.py EVENTS ROWS LIVE"""

import json
import sys
import time
from pathlib import Path

import polars as pl  # type: ignore[import-not-found]

RANK = {"OrderPlaced": 0, "ItemAdded": 0, "OrderPaid": 1, "OrderShipped": 2, "OrderCancelled": 3}
STATUS = {0: "placed", 1: "paid", 2: "shipped", 3: "cancelled"}
DATA = pl.Struct({"customer": pl.String, "region": pl.String, "quantity": pl.Int64, "price_cents": pl.Int64})
SCHEMA = {"type": pl.String, "subject": pl.String, "time": pl.String, "data": DATA}

events, rows, _ = sys.argv[1:]
text = Path(events).read_bytes()

begun = time.process_time()
orders = (
    pl.scan_ndjson(text, schema=SCHEMA)
    .unnest("data")
    .with_columns(rank=pl.col("type").replace_strict(RANK), cents=pl.col("quantity") * pl.col("price_cents"))
    .group_by("subject")
    .agg(
        pl.first("customer", "region"),
        status=pl.max("rank"),
        placed_at=pl.first("time"),
        items=pl.sum("quantity"),
        total=pl.sum("cents"),
    )
    .with_columns(pl.col("status").replace_strict(STATUS))
    .collect()
)
sold = orders.filter(pl.col("status").is_in(["paid", "shipped"]))
customers = sold.group_by("customer").agg(pl.len(), pl.sum("total"))
views = {
    "orders": orders,
    "revenue_by_region": sold.group_by("region").agg(pl.len(), pl.sum("total")),
    "top_customers": customers.sort("total", "customer", descending=[True, False]).head(10),
    "orders_per_minute": orders.group_by(pl.col("placed_at").str.slice(0, 16)).len(),
}
seconds = time.process_time() - begun
print(json.dumps({"events": text.count(b"\n"), "seconds": seconds}))

with open(rows, "w") as file:
    for name, view in views.items():
        for row in view.rows() if name == "top_customers" else sorted(view.rows()):
            print(name, json.dumps(row, separators=(",", ":"), ensure_ascii=False), sep="\t", file=file)
