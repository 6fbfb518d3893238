"use client";

import { useEffect } from "react";

import { exercise } from "../exercise.js";

export default function Page() {
  useEffect(() => {
    globalThis.result = exercise();
  }, []);
  return <p>everview</p>;
}
