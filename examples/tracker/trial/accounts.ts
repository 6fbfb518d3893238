/** The sample accounts of two made-up companies. */
export const ACCOUNTS = [
  "lead@acme.example",
  "developer@acme.example",
  "tester@acme.example",
  "lead@globex.example",
  "developer@globex.example",
];
