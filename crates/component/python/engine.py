"""Calls the component from Python, with `pip install wasmtime`."""

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import wasmtime
from wasmtime.component import Component, Linker, Variant


class EverviewError(Exception):
    """The `error` of `engine.wit`."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.code = code


def selection(source: str, where: str | None = None, order: str | None = None, limit: int | None = None) -> object:
    """Returns the `selection` of `engine.wit`."""
    if limit is not None and not 0 <= limit < 2**32:
        raise ValueError(f"expected a limit from 0 to {2**32 - 1}, found {limit}")
    return SimpleNamespace(source=source, filter=where, order=order, limit=limit)


class Engine:
    """Has each method of the resource `engine`. It gets no files, network or variables."""

    def __init__(self, path: str) -> None:
        self._store = wasmtime.Store()
        self._store.set_wasi(wasmtime.WasiConfig())
        linker = Linker(self._store.engine)
        linker.add_wasip2()
        self._instance = linker.instantiate(self._store, Component.from_file(self._store.engine, path))
        self._engine = self._call("[constructor]engine")

    def __getattr__(self, name: str) -> Callable[..., Any]:
        return lambda *arguments: self._call(f"[method]engine.{name}", self._engine, *arguments)

    def _call(self, name: str, *arguments: object) -> Any:
        views = self._instance.get_export_index(self._store, "everview:engine/views@0.1.0")
        index = self._instance.get_export_index(self._store, name, views)
        function = self._instance.get_func(self._store, index) if index else None
        if function is None:
            raise AttributeError(name)
        result: Any = function(self._store, *arguments)
        # wasmtime wraps a result only if the types of its two cases could be confused.
        result = result.payload if isinstance(result, Variant) else result
        if result is not None and hasattr(result, "code"):
            raise EverviewError(result.code, result.message)
        return result
