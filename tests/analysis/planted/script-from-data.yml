id: script-from-data
invalid:
  - 'cell.innerHTML = row.name'
  - 'eval(event.data)'
valid:
  - 'cell.textContent = row.name'
