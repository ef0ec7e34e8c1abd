// The fields that are read, with their numbers:
//
//   MetricsData      1 ResourceMetrics*
//   ResourceMetrics  1 Resource { 1 KeyValue* } | 2 ScopeMetrics* { 2 Metric* }
//   Metric           1 name | 5 Gauge { 1 Point* } | 7 Sum { 1 Point* | 2 temporality | 3 monotonic }
//   Point            4 double | 6 sfixed64 | 7 KeyValue*
//   KeyValue         1 key | 2 AnyValue { 1 string | 3 int64 }
#include "broker/monitoring/otlp.h"

#include <bit>
#include <optional>

#include "base/binary/varint.h"
#include "base/strings/text.h"

namespace millrace::broker {
namespace {

constexpr uint64_t kOtlpCumulative = 2;
constexpr size_t kOtlpKeyBytesMax = 64;

struct OtlpField {
  uint64_t number = 0;
  uint64_t integer = 0;  // a varint, or a value of fixed size
  ByteView bytes{};      // a string or a message
};

/// Takes one protobuf field from the front of `in`; nullopt if it is malformed.
std::optional<OtlpField> take_otlp_field(ByteView& in) {
  enum WireType : uint8_t { varint = 0, fixed64 = 1, sized = 2, fixed32 = 5 };
  const auto take_varint = [&in](uint64_t& out) {
    const size_t used = decode_varint(in, kMaxVarint64, out);
    in = in.subspan(used);
    return used > 0;
  };
  uint64_t tag = 0;
  if (!take_varint(tag)) return std::nullopt;
  OtlpField field{tag >> 3};
  const uint64_t type = tag & 7;
  if (type == varint) return take_varint(field.integer) ? std::optional(field) : std::nullopt;
  uint64_t size = type == fixed64 ? 8 : 4;
  const bool known = type == sized ? take_varint(size) : type == fixed64 || type == fixed32;
  if (!known || size > in.size()) return std::nullopt;
  if (type == sized) {
    field.bytes = in.first(size);
  } else {
    for (size_t i = size; i > 0; --i) field.integer = field.integer << 8 | in[i - 1];
  }
  in = in.subspan(size);
  return field;
}

class OtlpReader {
 public:
  explicit OtlpReader(const std::function<void(const OtlpPoint&)>& visit) : visit_(visit) {}

  bool read(ByteView message) {
    each(message, 1, [this](const OtlpField& resource) { read_resource(resource.bytes); });
    return ok_;
  }

 private:
  void each(ByteView message, uint64_t number, const std::function<void(const OtlpField&)>& use) {
    while (ok_ && !message.empty()) {
      const std::optional<OtlpField> field = take_otlp_field(message);
      ok_ = field.has_value();
      if (ok_ && field->number == number) use(*field);
    }
  }
  /// The last field of this number. If there is none, the number of the result is 0.
  OtlpField one(ByteView message, uint64_t number) {
    OtlpField last;
    each(message, number, [&last](const OtlpField& field) { last = field; });
    return last;
  }

  void read_resource(ByteView resource) {
    OtlpPoint common;
    read_attributes(one(resource, 1).bytes, 1, common);
    each(resource, 2, [&](const OtlpField& scope) {
      each(scope.bytes, 2, [&](const OtlpField& metric) { read_metric(metric.bytes, common); });
    });
  }

  void read_metric(ByteView metric, OtlpPoint& common) {
    const ByteView sum = one(metric, 7).bytes;
    common.name = as_text(one(metric, 1).bytes);
    common.counter = one(sum, 2).integer == kOtlpCumulative && one(sum, 3).integer != 0;
    each(sum.empty() ? one(metric, 5).bytes : sum, 1, [&](const OtlpField& data) {
      const OtlpField real = one(data.bytes, 4);
      const OtlpField whole = one(data.bytes, 6);
      if (real.number == 0 && whole.number == 0) return;
      OtlpPoint point = common;
      point.value = real.number != 0 ? std::bit_cast<double>(real.integer)
                                     : static_cast<double>(static_cast<int64_t>(whole.integer));
      read_attributes(data.bytes, 7, point);
      if (ok_) visit_(point);
    });
  }

  void read_attributes(ByteView message, uint64_t number, OtlpPoint& point) {
    each(message, number, [&](const OtlpField& pair) {
      const std::string_view key = as_text(one(pair.bytes, 1).bytes);
      if (key.size() > kOtlpKeyBytesMax || point.attributes.size() == OtlpPoint::kAttributesMax) return;
      const ByteView value = one(pair.bytes, 2).bytes;
      const OtlpField whole = one(value, 3);
      point.attributes[key] = whole.number != 0 ? std::to_string(static_cast<int64_t>(whole.integer))
                                                : bounded_text(as_text(one(value, 1).bytes));
    });
  }

  const std::function<void(const OtlpPoint&)>& visit_;
  bool ok_ = true;
};

}  // namespace

bool read_otlp(ByteView message, const std::function<void(const OtlpPoint&)>& visit) {
  return OtlpReader(visit).read(message);
}

}  // namespace millrace::broker
