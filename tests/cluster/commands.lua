-- For wrk: each request places another order, with an idempotency key.

local prefix, count = "", 0

function init(arguments)
  prefix = arguments[1]
end

function request()
  count = count + 1
  local order = prefix .. "-" .. count
  local body = '{"customer":"ann","region":"north"}'
  return wrk.format("POST", "/commands/PlaceOrder?stream=" .. order, { ["Idempotency-Key"] = order }, body)
end
