-- SPDX-License-Identifier: Apache-2.0
-- For wrk: one request in four logs a new user in, and the others greet the latest one. Arguments:
-- the beginning of users' names, the pause between requests in milliseconds, the process's name.
local prefix, pause, token
local sent = 0
local threads = {}
statuses = {}

-- wrk calls this once it has reached the server.
function setup(thread)
  table.insert(threads, thread)
  print("connected")
  io.flush()
end

function init(args) prefix, pause = args[1] .. "-" .. args[3] .. "-", tonumber(args[2]) end

function delay() return pause end

function request()
  sent = sent + 1
  if token == nil or sent % 4 == 0 then
    return wrk.format("POST", "/sessions", nil, prefix .. sent)
  end
  return wrk.format("GET", "/hello", { Authorization = "Bearer " .. token })
end

function response(status, _, body)
  statuses[status] = (statuses[status] or 0) + 1
  if status == 201 then token = body:match('"token": "(%x+)"') end
end

function done()
  for status, count in pairs(threads[1]:get("statuses")) do
    print("status " .. status .. ": " .. count)
  end
end
