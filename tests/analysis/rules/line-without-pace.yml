id: line-without-pace
language: rust
severity: error
message: Use the macro of this name in `logging`. It paces the line, and prints it in programs without a subscriber.
rule:
  kind: scoped_identifier
  regex: "^tracing::(info|warn|error)$"
