#include "platform/connectors/cdc/postgres/pgoutput.h"

#include <fmt/format.h>

#include "base/binary/byte_reader.h"
#include "base/binary/endian.h"
#include "base/strings/text.h"

namespace millrace::connectors::cdc::postgres {
namespace {

/// The protocol counts from 2000-01-01.
constexpr uint64_t kEpochMicros = 946'684'800'000'000;

char take_letter(ByteReader& in) {
  return static_cast<char>(in.byte());
}

int64_t take_unix_micros(ByteReader& in) {
  return static_cast<int64_t>(in.big_endian<uint64_t>() + kEpochMicros);
}

void read_tuple(ByteReader& in, std::vector<TupleCell>& cells) {
  for (size_t left = in.big_endian<uint16_t>(); left > 0 && in.ok(); --left) {
    const char state = take_letter(in);
    if (state == 't')
      cells.push_back({TupleCell::State::text, as_text(in.bytes(in.big_endian<uint32_t>()))});
    else if (state == 'n' || state == 'u')
      cells.push_back({state == 'n' ? TupleCell::State::null : TupleCell::State::unchanged});
    else
      in.fail();
  }
}

void read_change(ByteReader& in, Message& message) {
  message.table = in.big_endian<Oid>();
  message.before.clear();
  message.after.clear();
  char tuple = take_letter(in);
  message.is_before_whole = tuple == 'O';
  message.has_before = message.kind != Message::Kind::insert && (tuple == 'O' || tuple == 'K');
  if (message.has_before) {
    read_tuple(in, message.before);
    if (message.kind == Message::Kind::remove) return;
    tuple = take_letter(in);
  }
  if (tuple != 'N' || message.kind == Message::Kind::remove) in.fail();
  read_tuple(in, message.after);
}

void read_relation(ByteReader& in, RelationMessage& relation) {
  relation = {.oid = in.big_endian<Oid>(),
              .schema = std::string(in.terminated_text()),
              .name = std::string(in.terminated_text()),
              .identity = take_letter(in)};
  for (size_t left = in.big_endian<uint16_t>(); left > 0 && in.ok(); --left) {
    const bool is_identity = (in.byte() & 1) != 0;
    relation.columns.push_back(
        {std::string(in.terminated_text()), in.big_endian<Oid>(), in.big_endian<int32_t>(), is_identity});
  }
}

void read_output(ByteReader& in, Message& message) {
  using enum Message::Kind;
  message.kind = static_cast<Message::Kind>(take_letter(in));
  switch (message.kind) {
    case begin:
      message.lsn = in.big_endian<Lsn>();
      message.unix_micros = take_unix_micros(in);
      message.xid = in.big_endian<uint32_t>();
      break;
    case commit:
      in.bytes(9);  // flags, and the start of the record
      message.lsn = in.big_endian<Lsn>();
      message.unix_micros = take_unix_micros(in);
      break;
    case origin:
      message.lsn = in.big_endian<Lsn>();
      message.name = in.terminated_text();
      break;
    case relation:
      read_relation(in, message.relation);
      break;
    case type:
      in.bytes(4);
      in.terminated_text();
      in.terminated_text();
      break;
    case insert:
    case update:
    case remove:
      read_change(in, message);
      break;
    case truncate: {
      size_t left = in.big_endian<uint32_t>();
      in.bytes(1);  // CASCADE and RESTART IDENTITY
      for (message.truncated.clear(); left > 0 && in.ok(); --left)
        message.truncated.push_back(in.big_endian<Oid>());
      break;
    }
    case logical:
      message.is_transactional = (in.byte() & 1) != 0;
      message.lsn = in.big_endian<Lsn>();
      message.name = in.terminated_text();
      message.content = in.bytes(in.big_endian<uint32_t>());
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
  ByteReader in(data);
  const char frame = take_letter(in);
  message.kind = Message::Kind::keepalive;
  message.lsn = message.frame_lsn = in.big_endian<Lsn>();
  in.bytes(frame == 'w' ? 16 : 8);  // the end of the WAL, and the server's clock
  if (frame == 'w')
    read_output(in, message);
  else if (frame == 'k')
    message.wants_reply = take_letter(in) != 0;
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
