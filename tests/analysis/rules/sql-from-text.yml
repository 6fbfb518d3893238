id: sql-from-text
language: rust
severity: error
message: SQL is put together from text. Write it as a constant, and pass values as parameters.
ignores: ["**/tests/**", "**/tests.rs", "**/xtask/**"]
utils:
  built:
    any:
      - pattern: format!($$$)
      - pattern: $_.concat()
      - pattern: $_.join($_)
      - pattern: $_ + $_
rule:
  any:
    - pattern: $_.$METHOD($SQL)
    - pattern: $_.$METHOD($SQL, $$$)
constraints:
  METHOD: { regex: "^(execute|prepare|query_|batch_execute|simple_query)" }
  SQL:
    any:
      - matches: built
      - has: { matches: built }
      - pattern: "&$NAME"
        inside:
          stopBy: end
          follows:
            stopBy: end
            kind: let_declaration
            all:
              - has: { field: pattern, pattern: $NAME }
              - has: { field: value, matches: built }
