// The parts of Node.js that the command uses.

declare module "node:child_process" {
  interface Child {
    kill(signal: string): void;
    on(event: "error", listener: (error: Error & { code?: string }) => void): void;
    on(event: "exit", listener: (code: number | null) => void): void;
  }
  export function spawn(program: string, given: string[], options: object): Child;
}
declare module "node:fs" {
  export function readFileSync(path: string, encoding: "utf8"): string;
  export function writeFileSync(path: string, text: string): void;
  export function mkdirSync(path: string, options: { recursive: true }): void;
  export function renameSync(from: string, to: string): void;
  export function statSync(path: string, options: object): { dev: bigint; ino: bigint } | undefined;
  export function rmSync(path: string, options: { force: boolean }): void;
}
declare module "node:module" {
  export function isBuiltin(name: string): boolean;
}
declare module "node:path" {
  export const delimiter: string;
  export function dirname(path: string): string;
  export function relative(from: string, to: string): string;
  export function resolve(path: string): string;
}
declare module "node:process" {
  const process: {
    argv: string[];
    pid: number;
    env: Record<string, string | undefined>;
    exit(code: number): never;
    on(signal: string, listener: () => void): void;
  };
  export default process;
}
declare module "node:url" {
  export function pathToFileURL(path: string): URL;
}
declare module "node:util" {
  export function parseArgs(config: object): { values: Record<string, string | undefined>; positionals: string[] };
}
