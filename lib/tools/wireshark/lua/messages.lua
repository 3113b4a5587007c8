-- One reader for each kind of message. A reader gets a cursor and the message's notes, to which it
-- adds the name. It keeps no state, because Wireshark dissects a frame many times and in any order.

local READERS = {}
local DIGEST_SIZE = 12
local OVERSIZED_HEAD = 512
local ZERO = ("0"):rep(16)

local function name_of(tag, code) return NAMES[tag][code] or ("%s%d"):format(tag, code) end

-- A zxid is -1, or has an epoch that an ensemble can reach.
local function is_zxid(digits) return digits:find("^000") or digits:find("^f+$") end

---- client port (client.md 2 to 4) ----------------------------------------------------------------

local function read_body(c, op, records, parts)
  if op == OP.multi or op == OP.multiRead then
    while c:peek(1, 4) == "\0" do
      local part = c:peek_int()
      demand(parts[part] ~= nil, "a multi cannot contain this operation")
      c:group(name_of("op", part), function()
        -- The error in a part's header is filler, or repeats that of its record.
        c:record("MultiHeader", 1)
        c:show("filler", 5)
        if parts[part] then c:record(parts[part]) end
      end)
    end
    c:show("filler", 9)
  elseif op == OP.deleteContainer and c:left() > 0 and c:peek(1) == "/" then
    c:rest("path") -- before release 3.9
  elseif records[op] then
    c:record(records[op])
  end
end

local function read_connect(c, message, record, least)
  message.name = "connect"
  c:expect(c:peek_int(4) == 0)
  c:frame(least, function()
    local values = c:record(record)
    c:expect(#(values.passwd or "") == 16 or values.sessionId == ZERO and values.timeOut >= 100)
    if c:left() > 0 then c:show("read_only", 1) end
  end)
end

function READERS.connect(c, message) read_connect(c, message, "ConnectRequest", 28) end

function READERS.connected(c, message) read_connect(c, message, "ConnectResponse", 20) end

-- A server hangs up before the end of such a request, so reassembly would never show it.
local function read_oversized(c, message)
  c:peek(OVERSIZED_HEAD)
  local size = c:show("length", 4, c:peek_int())
  message.unread = size - c:left()
  local op = c:record("RequestHeader").type
  message.name = name_of("op", op)
  c:within(c:left(), read_body, op, REQUESTS, PARTS)
  c.malformed = nil
end

function READERS.request(c, message)
  local size = c:peek_int()
  local is_oversized = size > CLIENT_FRAME_MAX and size <= LENGTH_MAX and size + 4 > c:left()
  if is_oversized and not c.is_guess then return read_oversized(c, message) end
  if c.is_guess then c:expect(NAMES.op[c:peek_int(8)] and c:peek_int(8) ~= OP.notification) end
  c:frame(8, function()
    local header = c:record("RequestHeader")
    message.name = name_of("op", header.type)
    read_body(c, header.type, REQUESTS, PARTS)
    c:expect(header.xid == XID.ping or header.xid > 0 and (c.first.path or ""):find("^/"))
  end)
end

-- `message.request` is the request with this xid, if the capture has it.
function READERS.reply(c, message)
  c:frame(16, function()
    local header = c:record("ReplyHeader")
    local op = message.request and message.request.op or header.xid == XID.ping and OP.ping
    message.name = op and name_of("op", op) or "(unseen request)"
    c:expect(NAMES.error[header.err] and is_zxid(header.zxid))
    if header.xid == XID.watchEvent then
      message.kind = "event"
      message.name = name_of("event", c:record("WatcherEvent").type)
    else
      c:expect(op or message.may_be_unasked and header.xid > 0)
      if not op then c:rest("undecoded") end
      if op and header.err == 0 then read_body(c, op, RESPONSES, RESULTS) end
    end
  end)
end

function READERS.word(c, message)
  message.name = c:show("word", 4)
  c:expect(WORDS[message.name] and (message.name == "stmk" or c:peek(c:left()):find("^%s*$")))
  c:rest("undecoded")
end

function READERS.text(c) c:rest("text") end

---- election port (quorum.md 1 and 2) -------------------------------------------------------------

local function field_count(counts, length)
  local most = 0
  for least, count in pairs(counts) do
    if length >= least then most = math.max(most, count) end
  end
  return most
end

function READERS.greeting(c, message)
  message.name = "greeting"
  local first = c:peek_long()
  if GREETINGS[first] then return c:record("InitialMessage") end
  c:show("sid", 8, first) -- before release 3.5
  c:expect(first:find("^0+%x%x$") and first ~= ZERO)
  c:expect(c:left() == 0 or NOTIFICATION_FIELDS[c:peek_int()] or c:peek_long() == AUTH_MAGIC)
end

function READERS.notification(c, message)
  c:expect(NAMES.state[c:peek_int(4)])
  c:frame(28, function()
    local length = c:left()
    if length > 40 and c:peek_int(36) <= 1 then length = 40 end
    local vote = c:record("Notification", field_count(NOTIFICATION_FIELDS, length))
    message.name = name_of("state", vote.state)
    c:expect(vote.electionEpoch ~= ZERO and is_zxid(vote.electionEpoch))
  end)
end

function READERS.sasl(c, message)
  message.name = "sasl"
  c:expect(c:peek_long() == AUTH_MAGIC)
  c:record("QuorumAuthPacket")
end

---- quorum port (quorum.md 4 to 7) ----------------------------------------------------------------

local function read_txn_body(c, op)
  local record = TXNS[NAMES.op[op]]
  demand(record, "an unknown transaction")
  if op == OP.create and c:left_after(record) == nil then record = "CreateTxnV0" end
  -- No field says whether a closeSession has its list of paths (storage.md 3).
  local left = op == OP.closeSession and (c:left_after(record) or -1) or 0
  if left == 0 or left == DIGEST_SIZE then c:record(record) end
end

local PAYLOADS = {}

function PAYLOADS.txn(c)
  c.txn = c:record("TxnHeader")
  local op = c.txn.type
  if op ~= OP.multi then read_txn_body(c, op) end
  for _ = 1, op == OP.multi and c:length() or 0 do
    c:group(name_of("op", c:peek_int()), function()
      local part = c:record("SubTxn", 1).type
      c:within(math.max(c:length(), 0), read_txn_body, part)
    end)
  end
  if c:left() >= DIGEST_SIZE then c:group("digest", Cursor.record, "TxnDigest") end
end

function PAYLOADS.activateTxn(c)
  c:record("Activation")
  PAYLOADS.txn(c)
end

function PAYLOADS.activate(c) c:record("Activation") end
function PAYLOADS.ackEpoch(c) c:record("AckEpoch") end
function PAYLOADS.config(c) c:rest("config") end
function PAYLOADS.leaderInfo(c) c:record("LeaderInfo") end
function PAYLOADS.request(c) read_body(c, c:record("ForwardedHeader").type, REQUESTS, PARTS) end

function PAYLOADS.learnerInfo(c)
  c:record("LearnerInfo", field_count(LEARNER_INFO_FIELDS, c:left()))
end

function PAYLOADS.revalidate(c)
  c:record(c:left_after("RevalidateRequest") and "RevalidateRequest" or "RevalidateReply")
end

function PAYLOADS.touched(c)
  while c:left() > 0 do c:record("SessionTouch") end
end

function READERS.packet(c, message)
  message.name = NAMES.packet[c:peek_int()]
  demand(message.name, "an unknown packet")
  local header = c:record("QuorumPacket", 2)
  c:expect(is_zxid(header.zxid))
  local size = c:length()
  if size >= 0 then c:within(size, PAYLOADS[PAYLOAD_FORMS[header.type]] or function() end) end
  c:expect(c:peek_int() == -1 or header.type == PACKET.REQUEST and size > 0)
  c:field(RECORDS.QuorumPacket[4])
end

local SNAPSHOT_RECORDS = { session = "SnapshotSession", acl = "AclEntry", node = "SnapshotNode" }

-- The stream says which piece is due, in `message.name`. The path "/" ends the znodes.
function READERS.snapshot(c, message)
  if message.name == "node" and c:peek(5) == "\0\0\0\1/" then message.name = "end" end
  if SNAPSHOT_RECORDS[message.name] then return c:record(SNAPSHOT_RECORDS[message.name]) end
  if message.name:find("Count$") then return c:show("count", 4, c:peek_int()) end
  c:field({ type = "ustring", filter = "text" })
end
