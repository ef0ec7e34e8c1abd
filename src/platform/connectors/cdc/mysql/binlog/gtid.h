// Global transaction ids of both servers.
#pragma once

#include <functional>
#include <map>

#include "base/strings/hex.h"
#include "platform/connectors/cdc/mysql/binlog/cursor.h"

namespace millrace::connectors::cdc::mysql {

struct Gtid {
  /// The result of text(). Empty if `text` is not one GTID.
  static Gtid parse(std::string_view text);
  std::string text() const;
  bool operator==(const Gtid&) const = default;
  bool empty() const { return source.empty(); }
  void append_to(std::string& out) const {
    out.append(source).append(is_mariadb ? "-" : ":").append(fmt::format_int(number).c_str());
  }

  std::string source{};  ///< MySQL: "UUID" or "UUID:tag". MariaDB: "DOMAIN-SERVER"
  uint64_t number = 0;
  bool is_mariadb = false;
};

/// MySQL's set of all executed transactions, or MariaDB's last transaction of each domain.
class GtidSet {
 public:
  /// "UUID:1-5:7:tag:1,UUID:3" or "0-1-7,1-2-9". Error: invalid_record.
  static Result<GtidSet> parse(std::string_view text);
  /// As Debezium writes it: a single transaction of MySQL is "3-3".
  std::string text() const;

  /// MySQL's binary form, in the event Previous_gtids and in the dump command. Error: invalid_record.
  static Result<GtidSet> decode(ByteView data);
  Bytes encode() const;

  bool empty() const { return sources_.empty() && domains_.empty(); }
  bool is_mariadb() const { return !domains_.empty(); }
  void add(const Gtid& gtid);
  /// Adds MySQL's transactions of `other` whose UUID is `wanted`.
  void add(const GtidSet& other, const std::function<bool(std::string_view)>& wanted);
  /// MySQL's transactions that `other` lacks; MariaDB's of the domains that it lacks or is behind in. `wanted` gets a
  /// UUID or "DOMAIN-SERVER".
  GtidSet missing_in(const GtidSet& other, const std::function<bool(std::string_view)>& wanted) const;
  /// MariaDB: the last transaction of the domain of `gtid`. Empty if there is none, and for MySQL.
  Gtid last_in_domain_of(const Gtid& gtid) const;
  /// The set before add(gtid). `previous` is what last_in_domain_of() gave then.
  GtidSet without(const Gtid& gtid, const Gtid& previous) const;

 private:
  struct Interval {
    uint64_t first, last;
  };
  void add(const std::string& source, Interval interval);
  void remove(const std::string& source, Interval interval);

  std::map<std::string, std::vector<Interval>> sources_;  // sorted, with gaps between them
  std::map<std::string, Gtid, std::less<>> domains_;
};

/// Replaces `out` by the text of 16 bytes.
void assign_uuid(ByteView uuid, std::string& out);

}  // namespace millrace::connectors::cdc::mysql
