// The part of `decider.js` that the server's host uses.

export class Decider {
  constructor(definition: unknown);
  decide(command: string, events: string, row: (view: string, key: string) => object | undefined): string;
}
