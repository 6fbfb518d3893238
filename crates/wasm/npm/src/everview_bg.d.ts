/** Sets the exports of the WebAssembly module that the bindings call. */
export function __wbg_set_wasm(exports: object): void;

// The functions below are only for the package itself. The Rust sources describe them.
// The simulator's module is compiled with this file too, so it cannot import types from `exports.js`.

export function connect(url: unknown, options: unknown, hooks: object): Promise<unknown>;
export function followWith(engine: object, options: object): Promise<unknown>;
export function showPosted(engine: object, command: object, expected: string | undefined): string | undefined;
export function forgetUser(engine: object): void;
export function notePosted(engine: object, key: string, stage: number): boolean;
export function predictedRejections(engine: object): string;
export function appNotices(engine: object, hasEventSchemas: boolean): string[];
export function ruleExceptions(engine: object): string[];
export function quarantineNotices(engine: object): string[];
export function findRows(engine: object, query: object, position?: number, aggregates?: string): import("./messages/table.js").Table;
export function pollList(engine: object, number: number, query: object): import("./messages/change.js").Change | undefined;
export function closeList(engine: object, number: number): void;
export function spellingAdvice(engine: object, query: object): string[];
export function definitionsText(engine: object): string;
export function eventLines(engine: object, after: number, last: number): Uint8Array<ArrayBuffer>;
export function draftCommand<Outcome>(engine: object, command: object, expected: string | undefined, now: number, criticalViews: readonly string[]): [lines: string, count: number, outcome: Outcome];
export function draftInput<Added>(engine: object, reader: object, chunks: Uint8Array[]): [lines: string, count: number, added: Added];
export function plainReader(): object;
export function setIdPrefix(reader: object, prefix: string): void;
export function readPart(engine: object, reader: object, bytes: Uint8Array): boolean;
export function endInput<Added>(engine: object, reader: object): Added;
export function eventSamples(engine: object, after?: number): string;
export function laterVersions(engine: object, declared: readonly string[]): string[];
export function namesType(engine: object, type: string): boolean;
export function streamAt(engine: object, position: number): string | undefined;
export function setLaterEvents(engine: object, positions: Float64Array): string[];
