#include "platform/connectors/cdc/mysql/lineage.h"

#include <nlohmann/json.hpp>

namespace millrace::connectors::cdc::mysql {
namespace {

TransactionParser parser_without_rows(const Server& server) {
  return TransactionParser({.is_mariadb = server.is_mariadb(),
                            .captures = [](std::string_view, std::string_view) { return false; }});
}

class LineageCheck {
 public:
  LineageCheck(Server& server, const Lineage& lineage, const Position& position)
      : server_(server), lineage_(lineage), position_(position) {}

  Result<bool> run(const GtidSet* gtids, const NameFilter& sources) {
    TRY_ASSIGN(files_, server_.files());
    const bool is_known = lineage_.file_created != 0;
    if (is_known) {
      TRY_ASSIGN(difference_, compare_files());
      if (difference_.empty() && !is_purged(position_)) return true;
    }
    if (gtids == nullptr) {
      // The server itself reports a file that it has purged.
      return difference_.empty() ? Result<bool>(true) : refusal(difference_);
    }
    TRY(check_gtids(*gtids, sources));
    TRY_ASSIGN(const bool is_proven, check_last_transaction(*gtids));
    if (!is_proven && is_same_server() && !difference_.empty()) return refusal(difference_);
    return !is_known;
  }

 private:
  bool is_same_server() const { return lineage_.server == server_.identity(); }
  bool is_purged(const Position& position) const {
    return !files_.empty() && position < Position{files_.front().file, 0};
  }

  static Error refusal(std::string_view reason) {
    return Error(
        ErrorCode::offset_out_of_range,
        fmt::format(
            "the server does not have the history of the offset: {}. It may be a restored copy, or a "
            "replica that was promoted while it was behind. The topics can then have changes that the "
            "database has lost, and continuing would skip other changes. Connect to a server that has this "
            "history. Otherwise empty the copies of the tables, and reset the connector's offsets for a new "
            "snapshot",
            reason));
  }

  /// Empty if the offset's file is the one that was read, or has been purged.
  Result<std::string> compare_files() {
    const std::string other_server = is_same_server()
                                         ? std::string()
                                         : fmt::format("the offset is from the server {}, and this is {}",
                                                       lineage_.server, server_.identity());
    if (is_purged(position_)) return other_server;
    const auto file = std::ranges::find(files_, position_.file, &Position::file);
    if (file == files_.end() || file->offset < position_.offset)
      return "its binary log does not reach " + position_.text();
    TRY_ASSIGN(const uint32_t created, creation_of(server_, position_.file));
    if (created != lineage_.file_created)
      return fmt::format("its {} is a different file from the one that the connector has read",
                         position_.file);
    const std::optional<TransactionMark>& last = lineage_.last;
    if (!last || last->start.file.empty() || is_purged(last->start)) return other_server;

    const Result<std::optional<TransactionMark>> found = read({.start = last->start});
    // In another history, the position can be inside an event.
    if (!found.ok() && found.code() != ErrorCode::offset_out_of_range &&
        found.code() != ErrorCode::invalid_record)
      return found.error();
    if (found.ok() && *found && (*found)->start == last->start && is_last(**found)) return std::string();
    return fmt::format("it does not have the transaction that the connector has read at {}",
                       last->start.text());
  }

  /// MySQL sends its log even if it lacks transactions of other servers, and MariaDB if it lacks a whole domain.
  Status check_gtids(const GtidSet& gtids, const NameFilter& sources) {
    TRY_ASSIGN(
        const std::string text,
        server_.value(server_.is_mariadb()
                          ? "SELECT CONCAT_WS(',', @@global.gtid_binlog_state, @@global.gtid_slave_pos)"
                          : "SELECT @@global.gtid_executed"));
    TRY_ASSIGN(const GtidSet present, GtidSet::parse(text));
    const GtidSet missing =
        gtids.missing_in(present, [&](std::string_view id) { return sources.admits(id); });
    if (missing.empty()) return {};
    const std::string reason = fmt::format("it lacks the transactions {}{}, which the connector has read",
                                           missing.is_mariadb() ? "up to " : "", missing.text());
    TRY_ASSIGN(const std::string read_only, server_.value("SELECT @@global.read_only"));
    if (read_only == "0" || read_only == "OFF" || is_same_server()) return refusal(reason);
    return connect::unavailable("waiting for a read-only server to catch up: " + reason);
  }

  /// False if there is no mark, or if the log begins after that transaction.
  Result<bool> check_last_transaction(const GtidSet& gtids) {
    const std::optional<TransactionMark>& last = lineage_.last;
    if (!last || last->gtid.empty() || last->gtid.is_mariadb != server_.is_mariadb()) return false;
    const GtidSet before = gtids.without(last->gtid, last->previous);
    const Result<std::optional<TransactionMark>> found = read({.after = &before});
    if (found.code() == ErrorCode::offset_out_of_range) return false;
    TRY(found);
    if (*found && is_last(**found)) return true;
    // A replica of MariaDB that was set up from a backup has the GTID only in gtid_slave_pos.
    if (server_.is_mariadb() && gtids.last_in_domain_of(last->gtid) == last->gtid &&
        (!*found || (*found)->gtid.number > last->gtid.number))
      return false;
    return refusal(
        fmt::format("it does not have the transaction that the connector has read as {}", last->gtid.text()));
  }

  /// A replica can log other bytes than its source, with other settings or filters.
  bool is_last(const TransactionMark& found) const {
    const TransactionMark& last = *lineage_.last;
    const bool has_same_bytes = is_same_server() && !last.start.file.empty();
    return found.gtid == last.gtid && found.origin_unix_micros == last.origin_unix_micros &&
           (!has_same_bytes || found.checksum == last.checksum);
  }

  /// The first transaction of the dump. With GTIDs, the first that can be the marked one.
  Result<std::optional<TransactionMark>> read(const Dump::Request& request) {
    const Gtid& wanted = lineage_.last->gtid;
    GtidSet domain;
    domain.add(wanted);
    TRY_ASSIGN(const std::unique_ptr<Dump> dump, Dump::open(server_, request));
    TransactionParser parser = parser_without_rows(server_);
    while (true) {
      TRY_ASSIGN(const Event* event, dump->await());
      if (event == nullptr) return std::optional<TransactionMark>();
      TRY_ASSIGN(const bool has_ended, parser.add(*event, dump->position().file));
      const Gtid& gtid = parser.transaction().head.gtid;
      if (!has_ended ||
          (request.after != nullptr && gtid != wanted && domain.last_in_domain_of(gtid).empty()))
        continue;
      Lineage found;
      found.mark(parser.transaction(), nullptr);
      return found.last;
    }
  }

  Server& server_;
  const Lineage& lineage_;
  const Position& position_;
  std::vector<Position> files_;
  std::string difference_;  // between the server's files and those that were read
};

}  // namespace

Lineage Lineage::of_offset(const serde::Json& offset) {
  const auto text = [&](std::string_view key) { return serde::text_member(offset, key); };
  const auto number = [&](std::string_view key) { return serde::integer_member(offset, key).value_or(0); };
  if (text("log_file").empty() || text("log_file") != text("file")) return {};
  Lineage lineage{text("log_server"), static_cast<uint32_t>(number("log_created"))};
  if (offset.contains("last_crc"))
    lineage.last = {{text("last_file"), static_cast<uint64_t>(number("last_pos"))},
                    Gtid::parse(text("last_gtid")),
                    Gtid::parse(text("last_previous")),
                    number("last_ts_us"),
                    static_cast<uint32_t>(number("last_crc"))};
  return lineage;
}

void Lineage::add_to(serde::Json& offset) const {
  if (file_created == 0) return;
  offset["log_server"] = server;
  offset["log_file"] = serde::text_member(offset, "file");
  offset["log_created"] = file_created;
  if (!last) return;
  if (!last->start.file.empty()) {
    offset["last_file"] = last->start.file;
    offset["last_pos"] = last->start.offset;
  }
  if (!last->gtid.empty()) offset["last_gtid"] = last->gtid.text();
  if (!last->previous.empty()) offset["last_previous"] = last->previous.text();
  offset["last_ts_us"] = last->origin_unix_micros;
  offset["last_crc"] = last->checksum;
}

void Lineage::mark(const Transaction& transaction, const GtidSet* before) {
  if (!last) last = TransactionMark();
  // Member by member, so that their memory is reused.
  last->start = transaction.start;
  last->gtid = transaction.head.gtid;
  last->previous = before != nullptr ? before->last_in_domain_of(last->gtid) : Gtid();
  last->origin_unix_micros = transaction.origin_unix_micros;
  last->checksum = transaction.checksum;
}

Result<uint32_t> creation_of(const Server& server, const std::string& file) {
  TRY_ASSIGN(const std::unique_ptr<Dump> dump, Dump::open(server, {.start = {file, kFirstPosition}}));
  while (dump->file_created() == 0) {
    TRY_ASSIGN(const Event* event, dump->await());
    if (event == nullptr) return malformed("the beginning of " + file);
  }
  return dump->file_created();
}

Result<std::optional<TransactionMark>> last_transaction_before(Server& server, const Position& position) {
  Lineage found;
  const Status read = [&]() -> Status {
    const Position first{position.file, kFirstPosition};
    std::optional<GtidSet> before;
    if (server.is_mariadb()) {
      TRY_ASSIGN(before, server.gtids_at(first));
    }
    TRY_ASSIGN(const std::unique_ptr<Dump> dump, Dump::open(server, {.start = first}));
    TransactionParser parser = parser_without_rows(server);
    while (dump->position() < position) {
      TRY_ASSIGN(const Event* event, dump->await());
      if (event == nullptr) break;
      TRY_ASSIGN(const bool has_ended, parser.add(*event, dump->position().file));
      if (!has_ended) continue;
      found.mark(parser.transaction(), before ? &*before : nullptr);
      if (before) before->add(found.last->gtid);
    }
    return {};
  }();
  // What precedes a snapshot is not captured, so it must not prevent one.
  if (read.code() == ErrorCode::invalid_record) return std::optional<TransactionMark>();
  TRY(read);
  return found.last;
}

Result<bool> check_lineage(Server& server, const Lineage& lineage, const Position& position,
                           const GtidSet* gtids, const NameFilter& sources) {
  return LineageCheck(server, lineage, position).run(gtids, sources);
}

}  // namespace millrace::connectors::cdc::mysql
