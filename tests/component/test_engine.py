"""Runs the component (COMPONENT) in wasmtime. LOG is the program that prints the conformance log."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from engine import Engine, EverviewError, selection

ROOT = Path(__file__).parents[2]
DIGEST = (ROOT / "tests/fixtures/conformance.digest").read_text().strip()
VIEWS = (ROOT / "crates/core/src/orders/views.toml").read_text()
LINES = subprocess.check_output(os.environ["LOG"], text=True).splitlines(keepends=True)

# Compiling takes seconds, so all tests share one engine, and begin at its empty snapshot.
engine = Engine(os.environ["COMPONENT"])
engine.define(VIEWS)
EMPTY = engine.snapshot()


class Component(unittest.TestCase):
    def setUp(self):
        engine.restore(EMPTY)
        engine.add("".join(LINES[:3000]))

    def test_the_conformance_log_gives_the_known_digest_also_after_a_seek_and_a_snapshot(self):
        earlier = engine.digest()
        snapshot = engine.snapshot()
        added = engine.add("".join(LINES[2990:]))
        self.assertEqual((added.accepted, added.duplicates, engine.digest()), (2000, 10, DIGEST))
        self.assertEqual((engine.seek(3000), engine.digest()), (3000, earlier))
        self.assertEqual((engine.seek(2**64 - 1), engine.digest()), (5000, DIGEST))
        engine.restore(snapshot)
        engine.add("".join(LINES[3000:]))
        self.assertEqual((engine.head(), engine.digest()), (5000, DIGEST))

    def test_polled_changes_give_the_rows_of_a_query(self):
        top = selection("orders", "status = 'paid'", "total_cents DESC", 20)
        subscription = engine.subscribe(top)
        rows = []
        for start in range(3000, 5000, 500):
            engine.add("".join(LINES[start : start + 500]))
            edits = engine.poll(subscription).edits
            rows = [row for it in edits for row in ([json.loads(it.row)] if it.row else rows[it.start : it.end])]
            self.assertEqual(rows, json.loads(engine.query(top).rows))
        self.assertIsNone(engine.poll(subscription))

    def test_a_cell_is_explained_by_its_events(self):
        found = engine.query(selection("orders", "total_cents > 0", limit=1))
        why = engine.why("orders", json.dumps(json.loads(found.keys)[0]), "total_cents")
        self.assertEqual(json.loads(why.value), json.loads(found.rows)[0]["total_cents"])
        self.assertIn("ItemAdded", [getattr(cause, "event-type") for cause in why.causes])

    def test_bad_input_is_an_error_and_changes_nothing(self):
        digest = engine.digest()
        snapshot = engine.snapshot()
        for code, call, *arguments in [
            ("definitions-invalid", engine.define, "[views"),
            ("definitions-invalid", engine.define, "a = " + "[" * 100_000),
            ("definitions-invalid", engine.define, "views.a.sql = 'SELECT * FROM a'"),
            ("view-unknown", engine.query, selection("")),
            ("query-invalid", engine.query, selection("SELECT " + "(" * 100_000)),
            ("query-invalid", engine.subscribe, selection("orders", order="nothing")),
            ("argument-invalid", engine.why, "orders", "[" * 100_000, "items"),
            ("cell-unknown", engine.why, "orders", "[1, 2, 3]", "items"),
            ("snapshot-refused", engine.restore, b""),
            ("snapshot-refused", engine.restore, snapshot[:-9]),
        ]:
            with self.assertRaises(EverviewError) as raised:
                call(*arguments)
            self.assertEqual(raised.exception.code, code, raised.exception)
        added = engine.add('{"id": 1}\n\0ü\n' + "[" * 100_000)
        self.assertEqual((added.refused, len(added.reasons), engine.digest()), (3, 3, digest))

    def test_an_event_that_a_view_refuses_is_named(self):
        item = next(json.loads(line) for line in LINES if "ItemAdded" in line)
        engine.add(json.dumps({**item, "id": "odd", "source": "/odd", "data": {"quantity": "many"}}))
        self.assertRegex(engine.quarantine()[0], "`orders` has refused event #?3")


unittest.main()
