id: html-from-data
invalid:
  - 'fn f() { view! { <p inner_html=event.data /> } }'
  - 'fn f() { cell.set_inner_html(&text); }'
  - 'fn f() { Html(format!("<p>{name}</p>")) }'
valid:
  - 'fn f() { view! { <p>{event.data}</p> } }'
