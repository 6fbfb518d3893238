id: secret-in-log
language: rust
severity: error
message: A secret may reach a log. Name its owner or its file instead.
ignores: ["**/tests/**", "**/tests.rs"]
rule:
  any:
    - { pattern: eprint_line($$$) }
    - { pattern: eprintln!($$$) }
    - { pattern: dbg!($$$) }
    - { kind: macro_invocation, regex: "^(crate::)?(logging|tracing)::" }
  has:
    stopBy: end
    any:
      - { kind: identifier, regex: "^(key|token|secret|credential|password|cookie|headers)$" }
      - { kind: string_literal, regex: '\{(key|token|secret|credential|password|cookie|headers)[:}]' }
