id: line-without-pace
invalid:
  - 'fn f() { tracing::warn!("the store is away"); }'
valid:
  - 'fn f() { logging::warn!("the store is away"); }'
