-- Single writes for wrk, whose TLS takes less of the cores than that of Node.js.

local events = 0
local event = '{"specversion":"1.0","id":"%d","source":"/bench","type":"ItemAdded","subject":"order-%d",'
  .. '"data":{"note":"' .. string.rep("x", 128) .. '"}}'

function request()
  events = events + 1
  local body = event:format(events, math.floor(events / 5))
  return wrk.format("POST", "/events", { ["Content-Type"] = "application/json" }, body)
end
