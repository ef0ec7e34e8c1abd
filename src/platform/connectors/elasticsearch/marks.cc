#include "platform/connectors/elasticsearch/marks.h"

#include <nlohmann/json.hpp>

#include "base/binary/crc32c.h"

namespace millrace::connectors::elasticsearch {

Result<int64_t> advance_mark(Cluster& cluster, const std::string& name, int64_t earlier, bool was_written) {
  constexpr std::string_view kIndex = "/millrace-sink-marks";
  const std::string path = fmt::format("{}/_doc/{:08x}", kIndex, crc32c(as_bytes(name)));
  const auto version_of = [&](const http::Response& response) -> Result<int64_t> {
    const std::optional<int64_t> version =
        serde::integer_member(serde::parse_json_or_null(response.body), "_version");
    if (response.status / 100 == 2 && version) return *version;
    return Refusal::of(response).to_error("cannot use the document " + path.substr(1));
  };
  TRY_ASSIGN(const http::Response read, cluster.send("GET", path));
  TRY_ASSIGN(const int64_t counter, read.status == 404 ? Result<int64_t>(0) : version_of(read));
  if (counter < earlier || !was_written) return counter;
  // If this fails, another task was faster, or the write below creates the index or fails, too.
  if (Refusal::of(read).type == "index_not_found_exception")
    TRY(cluster.send("PUT", kIndex,
                     R"({"settings":{"hidden":true,"number_of_shards":1,"auto_expand_replicas":"0-1"}})"));
  TRY_ASSIGN(const http::Response written, cluster.send("PUT", path, "{}"));
  return version_of(written);
}

}  // namespace millrace::connectors::elasticsearch
