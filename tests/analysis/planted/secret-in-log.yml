id: secret-in-log
invalid:
  - 'fn f() { eprint_line(&format!("refused {token}")); }'
  - 'fn f() { eprintln!("{:?}", request.headers()); }'
valid:
  - 'fn f() { eprint_line(&format!("the key is in {file}")); }'
