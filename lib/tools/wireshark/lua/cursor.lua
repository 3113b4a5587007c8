-- Reads Jute records from a string, and notes the place of each field. Offsets count from 0.
-- A read throws { missing = N } when the bytes end too early, and { wrong = WHY } for bad bytes.

local SIZES = { boolean = 1, int = 4, long = 8 }
local LENGTH_MAX = 256 * 1024 * 1024

local function demand(claim, why)
  if not claim then error({ wrong = why }) end
end

-- Returns what `read` has thrown, or nil. Errors of Lua itself pass through.
local function failure_of(read, ...)
  local ok, failure = pcall(read, ...)
  if ok then return nil end
  if type(failure) ~= "table" then error(failure, 0) end
  return failure
end

local Cursor = {}
Cursor.__index = Cursor

-- `is_guess`: the bytes may be anything, so whatever is unusual counts as wrong.
function Cursor.new(bytes, at, is_guess)
  local cursor = { bytes = bytes, at = at, stop = #bytes, is_guess = is_guess }
  cursor.nodes = {} -- what to show
  cursor.first = {} -- the first value of each filter
  return setmetatable(cursor, Cursor)
end

function Cursor:left() return self.stop - self.at end

function Cursor:expect(claim) demand(claim or not self.is_guess, "unusual") end

function Cursor:peek(size, offset)
  local from = self.at + (offset or 0)
  if from + size > self.stop then error({ missing = from + size - self.stop }) end
  return self.bytes:sub(from + 1, from + size)
end

function Cursor:peek_int(offset)
  local a, b, c, d = self:peek(4, offset):byte(1, 4)
  return (((a < 128 and a or a - 256) * 256 + b) * 256 + c) * 256 + d
end

-- A long is a string of 16 hex digits.
function Cursor:peek_long() return ("%02x"):rep(8):format(self:peek(8):byte(1, 8)) end

function Cursor:length()
  local length = self:peek_int()
  demand(length >= -1 and length <= LENGTH_MAX, "an impossible length")
  self.at = self.at + 4
  return length
end

function Cursor:show(filter, size, value)
  value = value or self:peek(size)
  table.insert(self.nodes, { filter = filter, at = self.at, size = size, value = value })
  self.first[filter] = self.first[filter] or value
  self.at = self.at + size
  return value
end

function Cursor:rest(filter)
  if self:left() > 0 then self:show(filter, self:left()) end
end

-- Shows what `read` reads below a label.
function Cursor:group(label, read, ...)
  local outer, group = self.nodes, { label = label, at = self.at, size = 0, nodes = {} }
  table.insert(outer, group)
  self.nodes = group.nodes
  read(self, ...)
  self.nodes, group.size = outer, self.at - group.at
end

function Cursor:field(field)
  if field.record then return self:group(field.name, Cursor.record, field.record) end
  if field.items then
    local count = self:length()
    if count <= 0 then return nil end
    return self:group(("%s (%d)"):format(field.name, count), function()
      for _ = 1, count do self:field(field.items) end
    end)
  end
  local size = SIZES[field.type] or self:length()
  if size < 0 then return nil end
  local value = field.type == "int" and self:peek_int() or field.type == "long" and self:peek_long()
  return self:show(field.filter, size, value)
end

-- Reads a record, or its first `count` fields. Returns the values by name.
function Cursor:record(name, count)
  local fields, values = RECORDS[name], {}
  for i = 1, count or #fields do values[fields[i].name] = self:field(fields[i]) end
  return values
end

-- The bytes that would be left after this record, or nil if it does not fit.
function Cursor:left_after(name)
  local trial = Cursor.new(self.bytes, self.at)
  trial.stop = self.stop
  if failure_of(Cursor.record, trial, name) == nil then return trial:left() end
end

-- Reads the next `size` bytes. A fault in them spoils this message and no later one.
function Cursor:within(size, read, ...)
  if size > self:left() then error({ missing = size - self:left() }) end
  local nodes, stop = self.nodes, self.stop
  self.stop = self.at + size
  local failure = failure_of(read, self, ...)
  self:expect(failure == nil and self:left() == 0)
  if failure then self.malformed = failure.wrong or "the message ends before its last field" end
  self.nodes = nodes
  self:rest("undecoded")
  self.stop = stop
end

-- The same for a message that begins with its length.
function Cursor:frame(least, read)
  local size = self:peek_int()
  demand(size >= least and size <= LENGTH_MAX, "an impossible length")
  self:show("length", 4, size)
  if size > self:left() then error({ missing = size - self:left(), is_exact = true }) end
  self:within(size, read)
end
