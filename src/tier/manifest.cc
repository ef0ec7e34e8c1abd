#include "tier/manifest.h"

#include "base/binary/crc32c.h"
#include "base/binary/endian.h"
#include "base/binary/protobuf_bytes.h"
#include "proto/tier.pb.h"

namespace millrace::tier {

namespace pb = millrace::internal::v1;

Extent Extent::spanning(std::span<const Extent> parts) {
  if (parts.empty()) return {};
  Extent all{.is_page = true, .begin = parts.front().begin, .end = parts.back().end};
  for (const Extent& part : parts) {
    all.bytes += part.bytes;
    all.max_timestamp = std::max(all.max_timestamp, part.max_timestamp);
    all.max_data_timestamp = std::max(all.max_data_timestamp, part.max_data_timestamp);
    all.retention_timestamp = std::max(all.retention_timestamp, part.retention_timestamp);
    all.last_abort = std::max(all.last_abort, part.last_abort);
  }
  return all;
}

Bytes Manifest::encode() const {
  pb::TierManifest message;
  for (const Extent& extent : extents) {
    pb::TierExtent& out = *message.add_extents();
    out.set_key(extent.range.key);
    out.set_position(extent.range.position);
    out.set_size(extent.range.size);
    out.set_crc(extent.range.crc);
    out.set_is_page(extent.is_page);
    out.set_begin(extent.begin.v);
    out.set_end(extent.end.v);
    out.set_bytes(extent.bytes);
    out.set_max_timestamp(extent.max_timestamp);
    out.set_max_data_timestamp(extent.max_data_timestamp);
    out.set_retention_timestamp(extent.retention_timestamp);
    out.set_history_begin(extent.history.begin.v);
    out.set_history_crc(extent.history.crc);
    out.set_last_abort(extent.last_abort.v);
  }
  if (record) message.set_record(meta::encode_tier_record(*record));
  message.set_is_tiered(is_tiered);
  const Bytes body = protobuf_bytes(message);
  uint8_t crc[sizeof(uint32_t)];
  store_be(crc, crc32c(body));
  return joined({body, crc});
}

Result<Manifest> Manifest::decode(const Slice& bytes) {
  const auto damaged = [] { return Error(ErrorCode::corrupt, "this is not a manifest"); };
  if (bytes.size() < sizeof(uint32_t)) return damaged();
  const ByteView body = bytes.view().first(bytes.size() - sizeof(uint32_t));
  pb::TierManifest message;
  if (crc32c(body) != load_be<uint32_t>(bytes.data() + body.size())) return damaged();
  if (!parse_protobuf(body, message) || message.extents().empty()) return damaged();

  Manifest out{.is_tiered = message.is_tiered()};
  if (!message.record().empty()) {
    TRY_ASSIGN(out.record, meta::decode_tier_record(message.record()));
  }
  for (const pb::TierExtent& in : message.extents()) {
    const bool follows = out.extents.empty() || out.extents.back().end.v == in.begin();
    if (!follows || in.begin() >= in.end() || (in.is_page() && !out.record)) return damaged();
    if (in.key().contains("..")) return damaged();  // it would lead out of the store
    out.extents.push_back({{in.key(), in.position(), in.size(), in.crc()},
                           in.is_page(),
                           Offset(in.begin()),
                           Offset(in.end()),
                           in.bytes(),
                           in.max_timestamp(),
                           in.max_data_timestamp(),
                           in.retention_timestamp(),
                           {.begin = Offset(in.history_begin()), .crc = in.history_crc()},
                           Offset(in.last_abort())});
  }
  return out;
}

}  // namespace millrace::tier
