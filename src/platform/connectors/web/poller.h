// The task of a source that polls an HTTP interface. It reads a page of each of its feeds in turn, and leaves a feed alone
// for an interval after its last page. The HTTP source and its preset for Salesforce differ only in their feeds.
#pragma once

#include "platform/connectors/transport/http_caller.h"

namespace millrace::connectors::web {

/// One sequence of pages, with its position.
class Feed {
 public:
  virtual ~Feed() = default;
  /// Continues at an offset that read() or a user has written. Error: invalid_argument.
  virtual Status seek(std::string_view offset) = 0;
  /// The position after the latest read(), as a JSON object.
  virtual std::string offset() const = 0;
  /// Adds the new records of the next page. True if another page should be read at once.
  virtual Result<bool> read(HttpCaller& caller, connect::SourceBatch& batch) = 0;
};

struct Polling {
  HttpCaller::Config call{};
  int64_t interval_ms = 0;
  /// Those of all tasks, each with its name. Its source partition is {"entity":NAME}.
  std::vector<std::pair<std::string, std::unique_ptr<Feed>>> feeds{};
};

/// `polling_of` reads the settings and does not connect. `names_key` is the setting that lists the feeds. The test of
/// the connection reads the first page of the first feed.
connect::ConnectorPlugin polling_source(connect::PluginInfo info, std::string_view names_key,
                                        Result<Polling> (*polling_of)(const service::Options&,
                                                                      connect::Context&));

}  // namespace millrace::connectors::web
