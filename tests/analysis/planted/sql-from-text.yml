id: sql-from-text
invalid:
  - 'fn f() { db.execute(&format!("DELETE FROM {table}"), []); }'
  - 'fn f() { let sql = format!("SELECT {name}"); db.prepare(&sql)?; }'
  - 'fn f() { let sql = start + name; db.query_row(&sql, [], read); }'
valid:
  - 'fn f() { db.execute("DELETE FROM t WHERE a = ?1", [format!("{a}")]); }'
