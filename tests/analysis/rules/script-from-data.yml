id: script-from-data
language: typescript
severity: error
message: Data may become HTML or a script. Show it as text.
rule:
  any:
    - pattern: $_.innerHTML = $_
    - pattern: $_.outerHTML = $_
    - pattern: $_.insertAdjacentHTML($$$)
    - pattern: eval($$$)
