id: secret-in-log
invalid:
  - 'fn f() { eprint_line(&format!("refused {token}")); }'
  - 'fn f() { eprintln!("{:?}", request.headers()); }'
  - 'fn f() { logging::warn!(token, "a request was refused"); }'
valid:
  - 'fn f() { eprint_line(&format!("the key is in {file}")); }'
