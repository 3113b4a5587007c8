-- Follows the two sides of a connection in Wireshark's first pass: finds the protocol, cuts the
-- bytes into messages, and matches replies with requests. `side.next` names the reader that is due.
-- It is nil before the first message and after a loss, and the reader is then guessed.

local PROTOCOL_OF = {
  connect = "client", connected = "client", request = "client", reply = "client",
  word = "words", text = "words", greeting = "election", notification = "election",
  packet = "quorum", snapshot = "quorum",
}
-- The surest come first.
local GUESSES = {
  "word", "sasl", "connect", "connected", "packet", "reply", "request", "notification", "greeting",
}
-- After the opening message of a side: what follows it, and what the other side sends.
local FOLLOWED_BY = {
  connect = "request", connected = "reply", word = "text", greeting = "notification",
}
local ANSWERED_BY = { connect = "connected", word = "text", greeting = "notification" }
local NEXT_PIECE = {
  sessionCount = "session", session = "aclCount", aclCount = "acl", acl = "node", node = "node",
  ["end"] = "signature",
}
-- A guess waits for this many bytes at most, because a wrong one would swallow good messages.
local GUESS_WAIT_MAX = 512
local SESSION_EXPIRED = -112

-- All connections share `txns`, the headers of transactions by zxid.
local function new_connection(txns, is_ours)
  return { sides = { {}, {} }, open = {}, txns = txns, is_ours = is_ours }
end

-- Returns the cursor behind the message, and what the reader has thrown.
local function read(message, bytes, is_guess)
  local c = Cursor.new(bytes, message.at, is_guess)
  return c, failure_of(READERS[message.reader], c, message)
end

local function new_message(connection, side, reader, bytes, at)
  local c = Cursor.new(bytes, at)
  local message = { reader = reader, at = at, name = side.piece or connection.word }
  if c:left() < 8 then return message end
  if reader == "reply" then message.request = (connection.open[c:peek_int(4)] or {})[1] end
  if reader == "packet" or reader == "notification" then
    if c:peek_long() == AUTH_MAGIC then message.reader = "sasl" end
  end
  return message
end

-- Returns the reader that fits, or nil and whether a few more bytes may tell.
local function guess(connection, side, bytes, at)
  local may_fit = false
  for _, reader in ipairs(GUESSES) do
    local protocol = PROTOCOL_OF[reader] or connection.protocol
    if (connection.protocol or protocol) == protocol then
      local _, failure = read(new_message(connection, side, reader, bytes, at), bytes, true)
      if failure == nil then return reader end
      may_fit = may_fit or #bytes - at + (failure.missing or math.huge) <= GUESS_WAIT_MAX
    end
  end
  -- A reply without its request looks like many protocols, so it needs the port or earlier messages.
  if connection.protocol == "client" or connection.protocol == nil and connection.is_ours then
    local _, failure = read({ reader = "reply", at = at, may_be_unasked = true }, bytes, true)
    if failure == nil then return "reply" end
  end
  return nil, may_fit
end

-- Without the handshake, the transaction of a write shows the session. A read has another's zxid.
local function learn_session(connection, request, reply)
  local txn = connection.txns[reply.zxid]
  local is_write = TXNS[NAMES.op[request.op]] or request.op == OP.multi
  if is_write and txn and txn.cxid == reply.xid then connection.learned = txn.clientId end
end

local function follow_client(connection, message, first)
  local reader, open = message.reader, connection.open
  local xid = first.xid or "connect"
  if reader == "connect" or reader == "request" then
    message.op, message.path = first.op, first.path
    open[xid] = open[xid] or {}
    table.insert(open[xid], message)
  elseif open[xid] then
    message.request = table.remove(open[xid], 1)
    message.request.reply = message
    if connection.session == nil then learn_session(connection, message.request, first) end
    if #open[xid] == 0 then open[xid] = nil end
  end
  if reader == "connected" then message.error = (first.timeout or 0) > 0 and 0 or SESSION_EXPIRED end
  if first.session and first.session ~= ZERO then connection.session = first.session end
  message.session, message.connection = connection.session, connection
end

local function follow_snapshot(side, piece, count)
  side.left = count or side.left - 1
  if count then piece = NEXT_PIECE[piece] end
  side.piece = side.left > 0 and piece or NEXT_PIECE[piece]
  if side.piece == nil then side.next = "packet" end
end

-- `first` has the first value of each filter in the message.
local function follow(connection, side, other, message, first)
  local reader = message.reader
  connection.protocol = PROTOCOL_OF[reader] or connection.protocol or "quorum"
  message.protocol = connection.protocol
  if reader ~= "sasl" then side.next = FOLLOWED_BY[reader] or reader end
  other.next = other.next or ANSWERED_BY[reader]
  if reader == "word" then connection.word = message.name end
  if message.protocol == "client" then follow_client(connection, message, first) end
  if reader == "snapshot" then follow_snapshot(side, message.name, first.count) end
  if first.packet == PACKET.SNAP then side.next, side.piece = "snapshot", "sessionCount" end
end

local function lose_step(side) side.next, side.piece, side.unread = nil, nil, nil end

-- Cuts the bytes of side 1 or 2 into `messages`. The `rest` begins behind them. If it is the start of
-- a message, `wait` says what is missing. If it is nonsense, `wrong` says why.
local function cut(connection, from, bytes)
  local side, other = connection.sides[from], connection.sides[3 - from]
  local result = { messages = {}, rest = math.min(side.unread or 0, #bytes) }
  side.unread = (side.unread or 0) - result.rest
  while result.rest < #bytes do
    local reader, may_fit = side.next, false
    if reader == nil then reader, may_fit = guess(connection, side, bytes, result.rest) end
    if reader == nil then
      result.wait = may_fit and { missing = 1 } or nil
      break
    end
    local message = new_message(connection, side, reader, bytes, result.rest)
    -- The first four bytes of a SASL packet would pass for a bad length or type.
    local may_be_sasl = (reader == "packet" or reader == "notification") and #bytes - result.rest < 8
    local c, failure = read(message, bytes)
    if may_be_sasl then failure = { missing = 1 } end
    if failure then
      result.wait, result.wrong = failure.missing and failure, failure.wrong
      if failure.wrong then lose_step(side) end
      break
    end
    follow(connection, side, other, message, c.first)
    side.unread = message.unread
    if c.txn then connection.txns[c.txn.zxid] = c.txn end
    table.insert(result.messages, message)
    result.rest = c.at
  end
  return result
end
