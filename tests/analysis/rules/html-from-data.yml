id: html-from-data
language: rust
severity: error
message: Data may become HTML. Show it as text.
rule:
  any:
    - pattern: Html(format!($$$))
    - any: [{ kind: identifier }, { kind: field_identifier }]
      regex: "^((set_)?(inner|outer)_html|innerHTML|insert_adjacent_html|srcdoc)$"
