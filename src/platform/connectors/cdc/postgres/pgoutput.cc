#include "platform/connectors/cdc/postgres/pgoutput.h"

#include <fmt/format.h>

#include "base/endian.h"
#include "base/text.h"

namespace millrace::connectors::cdc::postgres {
namespace {

/// The protocol counts from 2000-01-01.
constexpr uint64_t kEpochMicros = 946'684'800'000'000;

/// After a read beyond the end, all reads give zeros and ok() is false.
class FieldReader {
 public:
  explicit FieldReader(ByteView data) : rest_(data) {}

  bool ok() const { return ok_; }
  bool at_end() const { return rest_.empty(); }
  void fail() {
    ok_ = false;
    rest_ = {};
  }

  ByteView bytes(size_t size) {
    if (size > rest_.size()) {
      fail();
      return {};
    }
    return std::exchange(rest_, rest_.subspan(size)).first(size);
  }
  template <class T>
  T number() {
    const ByteView field = bytes(sizeof(T));
    return field.empty() ? T{} : load_be<T>(field.data());
  }
  char letter() { return static_cast<char>(number<uint8_t>()); }
  int64_t unix_micros() { return static_cast<int64_t>(number<uint64_t>() + kEpochMicros); }
  std::string_view name() {
    const std::string_view text = as_text(bytes(as_text(rest_).find('\0')));
    bytes(1);
    return text;
  }

 private:
  ByteView rest_;
  bool ok_ = true;
};

void read_tuple(FieldReader& in, std::vector<TupleCell>& cells) {
  for (size_t left = in.number<uint16_t>(); left > 0 && in.ok(); --left) {
    const char state = in.letter();
    if (state == 't')
      cells.push_back({TupleCell::State::text, as_text(in.bytes(in.number<uint32_t>()))});
    else if (state == 'n' || state == 'u')
      cells.push_back({state == 'n' ? TupleCell::State::null : TupleCell::State::unchanged});
    else
      in.fail();
  }
}

void read_change(FieldReader& in, Message& message) {
  message.table = in.number<Oid>();
  message.before.clear();
  message.after.clear();
  char tuple = in.letter();
  message.is_before_whole = tuple == 'O';
  message.has_before = message.kind != Message::Kind::insert && (tuple == 'O' || tuple == 'K');
  if (message.has_before) {
    read_tuple(in, message.before);
    if (message.kind == Message::Kind::remove) return;
    tuple = in.letter();
  }
  if (tuple != 'N' || message.kind == Message::Kind::remove) in.fail();
  read_tuple(in, message.after);
}

void read_relation(FieldReader& in, RelationMessage& relation) {
  relation = {.oid = in.number<Oid>(),
              .schema = std::string(in.name()),
              .name = std::string(in.name()),
              .identity = in.letter()};
  for (size_t left = in.number<uint16_t>(); left > 0 && in.ok(); --left) {
    const bool is_identity = (in.number<uint8_t>() & 1) != 0;
    relation.columns.push_back({std::string(in.name()), in.number<Oid>(), in.number<int32_t>(), is_identity});
  }
}

void read_output(FieldReader& in, Message& message) {
  using enum Message::Kind;
  message.kind = static_cast<Message::Kind>(in.letter());
  switch (message.kind) {
    case begin:
      message.lsn = in.number<Lsn>();
      message.unix_micros = in.unix_micros();
      message.xid = in.number<uint32_t>();
      break;
    case commit:
      in.bytes(9);  // flags, and the start of the record
      message.lsn = in.number<Lsn>();
      message.unix_micros = in.unix_micros();
      break;
    case origin:
      message.lsn = in.number<Lsn>();
      message.name = in.name();
      break;
    case relation:
      read_relation(in, message.relation);
      break;
    case type:
      in.bytes(4);
      in.name();
      in.name();
      break;
    case insert:
    case update:
    case remove:
      read_change(in, message);
      break;
    case truncate: {
      size_t left = in.number<uint32_t>();
      in.bytes(1);  // CASCADE and RESTART IDENTITY
      for (message.truncated.clear(); left > 0 && in.ok(); --left)
        message.truncated.push_back(in.number<Oid>());
      break;
    }
    case logical:
      message.is_transactional = (in.number<uint8_t>() & 1) != 0;
      message.lsn = in.number<Lsn>();
      message.name = in.name();
      message.content = in.bytes(in.number<uint32_t>());
      break;
    default:
      in.fail();
  }
}

}  // namespace

Lsn parse_lsn(std::string_view text) {
  const auto high = parse_integer<uint32_t>(take_until(text, '/'), 0, UINT32_MAX, 16);
  const auto low = parse_integer<uint32_t>(text, 0, UINT32_MAX, 16);
  return high && low ? Lsn{*high} << 32 | *low : 0;
}

std::string lsn_text(Lsn lsn) {
  return fmt::format("{:X}/{:X}", lsn >> 32, lsn & UINT32_MAX);
}

Status decode_message(ByteView data, Message& message) {
  FieldReader in(data);
  const char frame = in.letter();
  message.kind = Message::Kind::keepalive;
  message.lsn = message.frame_lsn = in.number<Lsn>();
  in.bytes(frame == 'w' ? 16 : 8);  // the end of the WAL, and the server's clock
  if (frame == 'w')
    read_output(in, message);
  else if (frame == 'k')
    message.wants_reply = in.letter() != 0;
  else
    in.fail();
  if (in.ok() && in.at_end()) return {};
  return Error(ErrorCode::invalid_record,
               fmt::format("a replication message of kind {:#x} and {} bytes at {} is not understood",
                           static_cast<uint8_t>(frame == 'w' ? static_cast<char>(message.kind) : frame),
                           data.size(), lsn_text(message.lsn)));
}

std::array<uint8_t, 34> encode_status(Lsn received, Lsn flushed, int64_t unix_micros) {
  std::array<uint8_t, 34> status{'r'};
  store_be(&status[1], received);
  store_be(&status[9], flushed);
  store_be(&status[17], flushed);  // applied
  store_be(&status[25], static_cast<uint64_t>(unix_micros) - kEpochMicros);
  return status;
}

}  // namespace millrace::connectors::cdc::postgres
