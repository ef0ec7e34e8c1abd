#include "cli/perf/request_channel.h"

#include "cli/perf/frames.h"
#include "wire/headers.h"

namespace millrace::cli::perf {

void RequestChannel::write_header(wire::Writer& writer, wire::ApiKey key, int16_t version) {
  ASSERT(quiet());
  key_ = key;
  version_ = version;
  correlation_id_ = correlation_id_ == INT32_MAX ? 0 : correlation_id_ + 1;
  wire::RequestHeader header;
  header.request_api_key = static_cast<int16_t>(key);
  header.request_api_version = version;
  header.correlation_id = correlation_id_;
  header.client_id = std::string(kClientId);
  wire::encode_request_header(writer, header);
}

void RequestChannel::queue(wire::Writer& writer, int64_t delay_ms,
                           std::function<Status(wire::Reader&)> on_body) {
  request_ = writer.take_framed().flatten();
  sent_ = 0;
  due_ns_ = delay_ms > 0 ? now_ns() + delay_ms * 1'000'000 : INT64_MAX;
  on_body_ = std::move(on_body);
}

Status RequestChannel::flush() {
  if (due_ns_ != INT64_MAX && due_ns_ <= now_ns()) due_ns_ = INT64_MAX;
  if (!wants_write()) return {};
  TRY_ASSIGN(const size_t accepted, socket().send(ByteView(request_).subspan(sent_)));
  sent_ += accepted;
  return {};
}

Status RequestChannel::receive() {
  TRY_ASSIGN(const size_t got, socket().receive(MutableByteView(response_).subspan(received_)));
  received_ += got;
  if (received_ < sizeof(int32_t)) return {};
  const auto size = load_be<int32_t>(response_.data());
  if (size < 0 || size > kResponseBytesMax) {
    return Error(ErrorCode::corrupt, "invalid response size: " + std::to_string(size) + " bytes");
  }
  const size_t whole = sizeof(int32_t) + static_cast<size_t>(size);
  if (quiet() || received_ > whole) return Error(ErrorCode::corrupt, "a response without a request");
  if (response_.size() < whole) response_.resize(whole);
  if (received_ < whole) return {};
  received_ = 0;
  wire::Reader reader(MutableByteView(response_).first(whole).subspan(sizeof(int32_t)));
  TRY_ASSIGN(const wire::ResponseHeader header, wire::decode_response_header(reader, key_, version_));
  if (header.correlation_id != correlation_id_) return Error(ErrorCode::corrupt, "responses out of order");
  return std::exchange(on_body_, nullptr)(reader);
}

}  // namespace millrace::cli::perf
