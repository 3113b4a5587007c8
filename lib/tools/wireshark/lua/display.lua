-- The side that Wireshark sees: fields, trees, columns, reassembly and registration.

local zookeeper = Proto("zookeeper", "ZooKeeper")
local PORTS = { 2181, 2888, 3888 }
-- Wireshark gives up on a frame with a million items.
local ITEMS_MAX = 100000

for filter, of_type in pairs({
  protocol = "string", kind = "string", type = "string", length = "int32", count = "int32",
  read_only = "bool", word = "string", text = "string", filler = "bytes", undecoded = "bytes",
  response_time = "relative_time",
}) do
  FILTERS[filter] = { type = of_type }
end

local fields = {
  request_in = ProtoField.framenum("zookeeper.request_in", "Request in", base.NONE, frametype.REQUEST),
  response_in = ProtoField.framenum("zookeeper.response_in", "Response in", base.NONE, frametype.RESPONSE),
}
for filter, row in pairs(FILTERS) do
  local label = filter:gsub(".*%.", ""):gsub("_", " "):gsub("^.", string.upper)
  local make, name = ProtoField[row.type], "zookeeper." .. filter
  local display = row.type:find("^uint") and base.HEX or row.type:find("^int") and base.DEC
  fields[filter] = row.codes and make(name, label, display, NAMES[row.codes])
    or display and make(name, label, display) or make(name, label)
end
zookeeper.fields = fields

local malformed = ProtoExpert.new(
  "zookeeper.malformed", "Malformed message", expert.group.MALFORMED, expert.severity.ERROR)
local continuation = ProtoExpert.new("zookeeper.continuation",
  "The capture lacks a part of this message", expert.group.UNDECODED, expert.severity.NOTE)
local oversized = ProtoExpert.new("zookeeper.oversized",
  "Over the default jute.maxbuffer; only the beginning is shown", expert.group.PROTOCOL, expert.severity.WARN)
zookeeper.experts = { malformed, continuation, oversized }

local tcp_stream = Field.new("tcp.stream")
local tcp_loss = Field.new("tcp.analysis.lost_segment")

local function time_of(seconds)
  return NSTime.new(math.floor(seconds), math.floor(seconds % 1 * 1e9 + 0.5))
end

local function add_nodes(tree, tvb, nodes)
  for i, node in ipairs(nodes) do
    -- Wireshark has no empty range at the end of the bytes.
    local range = tvb(math.min(node.at, tvb:len() - 1), node.size)
    local field, of_type = fields[node.filter], (FILTERS[node.filter] or {}).type
    if i > ITEMS_MAX then
      return tree:add(range, ("[%d more are not shown]"):format(#nodes - ITEMS_MAX))
    elseif node.nodes then
      add_nodes(tree:add(range, node.label), tvb, node.nodes)
    elseif of_type == "absolute_time" then
      local ms = range:int64():tonumber()
      tree:add(field, range, NSTime.new(math.floor(ms / 1000), math.floor(ms % 1000) * 1000000))
    elseif of_type == "string" then
      tree:add(field, range, node.size > 0 and range:string(ENC_UTF_8) or "")
    elseif node.size > 0 then
      tree:add(field, range)
    end
  end
end

-- A path is foreign text, so its other bytes appear as escapes.
local function ascii(text)
  return (text:sub(1, 120):gsub("[^ -~]", function(char) return ("\\x%02x"):format(char:byte()) end))
end

local function summary_of(message, kind, first, path)
  local words = { message.name }
  local function add(word) words[#words + 1] = word or nil end
  add(kind == "connected" and "reply" or kind ~= message.name and kind ~= "packet" and kind)
  add(kind == "packet" and first.op and name_of("op", first.op))
  add(first.leader and first.leader:find("^00000000") and ("for %d"):format(tonumber(first.leader, 16)))
  add(path and ascii(path))
  local code = message.error or first.error or 0
  add(code ~= 0 and name_of("error", code))
  add(first.zxid and first.zxid:find("^0") and "zxid=0x" .. first.zxid:gsub("^0+(.)", "%1"))
  return table.concat(words, " ")
end

-- Adds a message to the tree, and returns its summary.
local function add_message(root, tvb, bytes, message)
  local c = read(message, bytes)
  local kind, request = message.kind or message.reader, message.request or {}
  local summary = summary_of(message, kind, c.first, request.path or c.first.path)
  local range = tvb(message.at, c.at - message.at)
  local tree = root:add(zookeeper, range):append_text(", " .. summary)
  local function derive(filter, value)
    if value then tree:add(fields[filter], range(0, 0), value):set_generated() end
  end
  derive("protocol", message.protocol)
  derive("kind", kind)
  derive("type", message.name)
  derive("op", request.op)
  derive("path", request.path ~= c.first.path and request.path)
  derive("error", message.error)
  add_nodes(tree, tvb, c.nodes)
  local session = message.session or message.connection and message.connection.learned
  derive("session", session ~= c.first.session and session and UInt64.fromhex(session))
  derive("request_in", request.frame)
  derive("response_time", request.time and time_of(message.time - request.time))
  derive("response_in", message.reply and message.reply.frame)
  if message.unread then tree:add_proto_expert_info(oversized) end
  if c.malformed then tree:add_proto_expert_info(malformed, c.malformed) end
  return summary
end

-- Connections by layer and stream, and the results of `cut` by frame and bytes.
local connections, results, txns
-- Java sends the length of a vote in a segment of its own, which is too short for a guess.
local lengths

function zookeeper.init() connections, results, txns, lengths = {}, {}, {}, {} end

-- Nil if the bytes are not ours. `is_ours`: the port, or "Decode As", says that they are.
local function first_pass(layer, bytes, pinfo, is_ours, is_whole)
  local stream = tcp_stream()
  if stream == nil then return nil end
  local key = layer .. stream.value
  local connection = connections[key] or new_connection(txns, is_ours)
  local source, target = tostring(pinfo.src) .. " " .. pinfo.src_port, tostring(pinfo.dst) .. " " .. pinfo.dst_port
  local from = source < target and 1 or 2
  if tcp_loss() then lose_step(connection.sides[from]) end
  local result = cut(connection, from, bytes)
  if connection.protocol == nil and not (is_ours and result.wait) then
    local length = lengths[key .. source]
    lengths[key .. source] = #bytes == 4 and bytes or nil
    if length == nil then return nil end
    result = cut(connection, from, length .. bytes)
    if connection.protocol == nil then return nil end
    result.prefix = length
  end
  connections[key] = connection
  if not is_whole or result.wait and pinfo.can_desegment == 0 then
    result.wait = nil
    lose_step(connection.sides[from])
  end
  for _, message in ipairs(result.messages) do
    message.frame, message.time = pinfo.number, pinfo.rel_ts
  end
  return result
end

local function dissect(layer, is_ours, tvb, pinfo, root)
  if tvb:len() == 0 then return false end
  local bytes = tvb:raw()
  -- One frame may bring several calls: for a reassembled message, and for each TLS record.
  local key = ("%d %d "):format(pinfo.number, #bytes) .. bytes:sub(1, 32)
  if not pinfo.visited then
    results[key] = first_pass(layer, bytes, pinfo, is_ours, #bytes == tvb:reported_len())
  end
  local result = results[key]
  if result == nil then return false end
  local prefix = result.prefix or ""
  if prefix ~= "" then
    bytes = prefix .. bytes
    tvb = ByteArray.new(bytes, true):tvb("Reassembled ZooKeeper")
  end
  local summaries = {}
  for i, message in ipairs(result.messages) do summaries[i] = add_message(root, tvb, bytes, message) end
  if result.wait then
    pinfo.desegment_offset = result.rest - #prefix
    pinfo.desegment_len = result.wait.is_exact and result.wait.missing or DESEGMENT_ONE_MORE_SEGMENT
  elseif result.rest < #bytes then
    local tree = root:add(zookeeper, tvb(result.rest))
    if result.wrong then tree:add_proto_expert_info(malformed, result.wrong)
    else tree:add_proto_expert_info(continuation) end
    table.insert(summaries, result.wrong and "[malformed]" or "[continuation]")
  end
  if #summaries > 0 then
    pinfo.cols.protocol = "ZooKeeper"
    pinfo.cols.info = (pinfo.private.zookeeper and ", " or "") .. table.concat(summaries, ", ")
    pinfo.cols.info:fence()
    pinfo.private.zookeeper = "shown"
  end
  return true
end

-- Bytes that are refused here, such as TLS on the same ports, go on to the other dissectors.
function zookeeper.dissector(tvb, pinfo, root)
  return dissect("tcp", true, tvb, pinfo, root) and tvb:len() or 0
end

for _, port in ipairs(PORTS) do DissectorTable.get("tcp.port"):add(port, zookeeper) end

for _, layer in ipairs({ "tcp", "tls" }) do
  zookeeper:register_heuristic(layer, function(tvb, pinfo, root)
    local is_ours = dissect(layer, false, tvb, pinfo, root)
    -- Otherwise the guesses of other dissectors could take later segments.
    if is_ours and layer == "tcp" then pinfo.conversation = zookeeper end
    return is_ours
  end)
end
