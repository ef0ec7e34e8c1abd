#include "platform/connectors/cdc/postgres/position.h"

#include <nlohmann/json.hpp>

namespace millrace::connectors::cdc::postgres {
namespace {

/// Debezium does not have this member. It promises that all records of the event were stored with the offset,
/// and that the slot was never advanced beyond the offset.
constexpr const char* kExact = "exact";

constexpr std::pair<Message::Kind, std::string_view> kEventNames[] = {{Message::Kind::insert, "INSERT"},
                                                                      {Message::Kind::update, "UPDATE"},
                                                                      {Message::Kind::remove, "DELETE"},
                                                                      {Message::Kind::truncate, "TRUNCATE"},
                                                                      {Message::Kind::logical, "MESSAGE"}};

}  // namespace

Result<Position> Position::of_offset(const serde::Json& offset) {
  const auto number = [&](std::string_view name) { return serde::integer_member(offset, name).value_or(0); };
  const auto lsn = static_cast<Lsn>(number("lsn_proc") != 0 ? number("lsn_proc") : number("lsn"));
  // Debezium has no lsn_commit before its first commit. No unread transaction then ends before `lsn`.
  Position position{.complete = number("lsn_commit") != 0 ? static_cast<Lsn>(number("lsn_commit")) : lsn,
                    .xid = static_cast<uint32_t>(number("txId")),
                    .unix_micros = number("ts_usec"),
                    .follows_commit = number("lsn_commit") != 0,
                    .is_debeziums = !serde::boolean_member(offset, kExact).value_or(false)};
  if (position.complete == 0)
    return Error(ErrorCode::invalid_config, "the stored offset has no number `lsn`");
  const std::string type = serde::text_member(offset, "messageType");
  for (const auto& [event_kind, name] : kEventNames) {
    if (name != type || position.xid == 0) continue;
    position.kind = event_kind;
    position.partial = {static_cast<Lsn>(number("lsn")),
                        std::max<int64_t>(number("lsn_events_processed"), 0)};
    if (!position.is_debeziums) break;
    // Debezium gives one offset to all records of a delete or a key change, and may have stored only the first. It
    // does not count messages.
    if (event_kind == Message::Kind::logical) position.partial->number = 0;
    if (event_kind == Message::Kind::update || event_kind == Message::Kind::remove)
      --position.partial->number;
  }
  position.server = {serde::text_member(offset, "system_id"), number("timeline")};
  position.mark = {static_cast<Lsn>(number("mark_lsn")), static_cast<uint32_t>(number("mark_txId")),
                   number("mark_usec")};
  // A mark after the position is left over from before a user has moved the offset back.
  if (position.mark.lsn == 0 ||
      (position.mark.lsn >= position.complete && position.mark.xid != (position.partial ? position.xid : 0)))
    position.mark = {.lsn = position.complete};
  return position;
}

serde::Json Position::offset(bool in_snapshot) const {
  const Lsn lsn = partial ? partial->lsn : complete;
  serde::Json json = {{"lsn", lsn}, {"ts_usec", unix_micros}};
  if (xid != 0) json["txId"] = xid;
  if (!is_debeziums) json[kExact] = true;
  if (!server.system_id.empty()) json["system_id"] = server.system_id;
  if (server.timeline != 0) json["timeline"] = server.timeline;
  if (mark.lsn != 0) json["mark_lsn"] = mark.lsn;
  if (mark.xid != 0) json.update({{"mark_txId", mark.xid}, {"mark_usec", mark.unix_micros}});
  if (in_snapshot) return json;
  json["lsn_proc"] = lsn;
  json["lsn_commit"] = complete;
  json["messageType"] = "COMMIT";
  if (!partial) return json;
  json["lsn_events_processed"] = std::max<int64_t>(partial->number, 0);
  for (const auto& [event_kind, name] : kEventNames) {
    if (event_kind == kind) json["messageType"] = name;
  }
  return json;
}

}  // namespace millrace::connectors::cdc::postgres
