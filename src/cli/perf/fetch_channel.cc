#include "cli/perf/fetch_channel.h"

#include <algorithm>
#include <cstring>

#include "base/binary/endian.h"
#include "wire/reader.h"

namespace millrace::cli::perf {
namespace {

constexpr size_t kNowhere = SIZE_MAX;

Error malformed(const std::string& what) {
  return Error(ErrorCode::corrupt, "malformed Fetch response: " + what);
}

}  // namespace

FetchChannel::FetchChannel(const SocketPtr& socket, Options options, Tally& tally)
    : Channel(socket), options_(std::move(options)), tally_(tally) {
  ASSERT(options_.ends.empty() || options_.ends.size() == options_.positions.size());
  for (size_t i = 0; i < options_.positions.size(); ++i) {
    const FetchPosition& p = options_.positions[i];
    const int64_t end = options_.ends.empty() ? -1 : options_.ends[i];
    positions_.push_back({.partition = p.partition, .offset = p.offset, .end = end, .moved = false});
    const auto number = static_cast<size_t>(p.partition);
    if (place_.size() <= number) place_.resize(number + 1, kNowhere);
    place_[number] = i;
    if (end < 0 || p.offset < end) ++reading_;
  }
  session_.epoch = options_.session ? 0 : -1;
  buffer_.resize(kBufferBytes);
}

std::vector<FetchPosition> FetchChannel::positions() const {
  std::vector<FetchPosition> out;
  out.reserve(positions_.size());
  for (const Position& p : positions_) out.push_back({p.partition, p.offset});
  return out;
}

void FetchChannel::ask() {
  ASSERT(!asked_);
  asked_positions_.clear();
  const bool all = session_.epoch <= 0;
  for (Position& p : positions_) {
    // This partition was read to its end. With a session it would need an entry in forgotten_topics_data, so
    // it stays.
    const bool over = !options_.session && p.end >= 0 && p.offset >= p.end;
    if ((all || p.moved) && !over) asked_positions_.push_back({p.partition, p.offset});
    p.moved = false;
  }
  encode_fetch(request_, ++correlation_id_, options_.topic, options_.limits, options_.read_committed,
               session_.id, session_.epoch, asked_positions_);
  sent_ = 0;
  asked_ = true;
  asked_ns_ = now_ns();
}

Status FetchChannel::flush() {
  if (sent_ < request_.size()) {
    TRY_ASSIGN(const size_t n, socket().send(ByteView(request_).subspan(sent_)));
    sent_ += n;
  }
  return {};
}

void FetchChannel::make_room(size_t wanted) {
  if (begin_ == end_) begin_ = end_ = 0;
  if (buffer_.size() - begin_ >= wanted && end_ < buffer_.size()) return;
  std::memmove(buffer_.data(), buffer_.data() + begin_, kept());
  end_ -= begin_;
  begin_ = 0;
  if (buffer_.size() < wanted) buffer_.resize(wanted);
}

Status FetchChannel::receive() {
  constexpr size_t kReadsPerTurn = 16;
  for (size_t turn = 0; turn < kReadsPerTurn; ++turn) {
    if (state_ == State::skip && kept() == 0 && skip_left_ >= kDiscardMin) {
      if (buffer_.size() < kDiscardBytes) buffer_.resize(kDiscardBytes);
      const size_t most = std::min<uint64_t>(skip_left_, kDiscardBytes);
      TRY_ASSIGN(const size_t got, socket().receive(MutableByteView(buffer_).first(most), true));
      if (got == 0) return {};
      skip_left_ -= got;
      records_left_ -= got;
      frame_left_ -= got;
      if (skip_left_ == 0) state_ = records_left_ > 0 ? State::batch : State::partition_end;
      continue;
    }
    make_room(std::max(kBufferBytes, kept() + kHeadBytesMax));
    // Reads little beyond the bytes that are dropped: the kernel can drop them at less cost.
    const size_t room = std::min(buffer_.size() - end_, kBufferBytes);
    TRY_ASSIGN(const size_t got, socket().receive(MutableByteView(buffer_).subspan(end_, room)));
    if (got == 0) return {};
    end_ += got;
    for (;;) {
      TRY_ASSIGN(const bool more, step());
      if (!more) break;
    }
    if (got < room) return {};
  }
  return {};
}

Result<bool> FetchChannel::step() {
  switch (state_) {
    case State::head:
      return read_head();
    case State::partition:
      return read_partition();
    case State::batch:
      return read_batch();
    case State::skip: {
      const size_t n = std::min<uint64_t>(kept(), skip_left_);
      begin_ += n;
      skip_left_ -= n;
      records_left_ -= n;
      frame_left_ -= n;
      if (skip_left_ > 0) return false;
      state_ = records_left_ > 0 ? State::batch : State::partition_end;
      return true;
    }
    case State::topic:
    case State::partition_end:
    case State::topic_end:
      break;
  }
  // Small parts are parsed from the bytes that are there; if these are too few, again when more have arrived.
  wire::Reader r(ByteView(buffer_).subspan(begin_, std::min<uint64_t>(kept(), frame_left_)));
  State next = state_;
  if (state_ == State::topic) {
    const uint32_t name = r.read_uvarint();
    if (name > 1) (void)r.read_view(name - 1);
    const uint32_t partitions = r.read_uvarint();
    partitions_left_ = partitions == 0 ? 0 : partitions - 1;
    next = partitions_left_ > 0 ? State::partition : State::topic_end;
  } else if (state_ == State::partition_end) {
    r.skip_tags();
    next = partitions_left_ > 1 ? State::partition : State::topic_end;
  } else {
    if (topics_left_ > 0) r.skip_tags();   // of the topic
    if (topics_left_ <= 1) r.skip_tags();  // of the answer
    next = topics_left_ > 1 ? State::topic : State::head;
  }
  if (!r.ok()) {
    if (kept() >= std::min<uint64_t>(frame_left_, kHeadBytesMax))
      return malformed("invalid fields between the partitions");
    return false;
  }
  begin_ += r.position();
  frame_left_ -= r.position();
  if (state_ == State::partition_end) --partitions_left_;
  if (state_ == State::topic_end && topics_left_ > 0) --topics_left_;
  state_ = next;
  if (next == State::head) {
    TRY(finish());
  }
  return true;
}

Result<bool> FetchChannel::read_head() {
  if (kept() < sizeof(int32_t)) return false;
  wire::Reader r(ByteView(buffer_).subspan(begin_, kept()));
  const int32_t size = r.read_i32();
  const int32_t id = r.read_i32();
  r.skip_tags();
  (void)r.read_i32();  // throttle
  const int16_t code = r.read_i16();
  const int32_t session = r.read_i32();
  const uint32_t topics = r.read_uvarint();
  if (!r.ok()) {
    if (kept() >= kHeadBytesMax) return malformed("invalid header");
    return false;
  }
  if (!asked_ || id != correlation_id_) return malformed("no matching request");
  if (size <= 0 || r.position() > static_cast<size_t>(size) + sizeof(int32_t))
    return malformed("invalid size");
  begin_ += r.position();
  frame_left_ = static_cast<uint64_t>(size) + sizeof(int32_t) - r.position();
  topics_left_ = topics == 0 ? 0 : topics - 1;
  fruitful_ = false;
  if (code != 0) ++tally_.errors[error_from_wire(code)];
  if (options_.session) {
    session_.id = code == 0 ? session : 0;
    // Without a granted session every request names all partitions.
    session_.epoch = code == 0 && session != 0 ? (session_.epoch == INT32_MAX ? 1 : session_.epoch + 1) : 0;
  }
  state_ = topics_left_ > 0 ? State::topic : State::topic_end;
  return true;
}

Result<bool> FetchChannel::read_partition() {
  wire::Reader r(ByteView(buffer_).subspan(begin_, std::min<uint64_t>(kept(), frame_left_)));
  const int32_t number = r.read_i32();
  const int16_t code = r.read_i16();
  (void)r.read_view(3 * sizeof(int64_t));  // high watermark, last stable offset, log start
  const uint32_t aborted = r.read_uvarint();
  aborted_.ahead.clear();
  aborted_.open.clear();
  for (uint32_t i = 1; i < aborted && r.ok(); ++i) {
    const int64_t producer = r.read_i64();
    aborted_.ahead.emplace_back(r.read_i64(), producer);
    r.skip_tags();
  }
  (void)r.read_i32();  // preferred replica
  const uint32_t size = r.read_uvarint();
  if (!r.ok()) {
    if (kept() >= std::min<uint64_t>(frame_left_, kBatchBytesMax))
      return malformed("invalid partition header");
    return false;
  }
  const size_t place = number >= 0 && static_cast<size_t>(number) < place_.size()
                           ? place_[static_cast<size_t>(number)]
                           : kNowhere;
  if (place == kNowhere) return malformed("partition " + std::to_string(number) + " was not requested");
  begin_ += r.position();
  frame_left_ -= r.position();
  if (code != 0) ++tally_.errors[error_from_wire(code)];
  std::sort(aborted_.ahead.rbegin(), aborted_.ahead.rend());
  current_ = &positions_[place];
  records_left_ = size == 0 ? 0 : size - 1;
  if (records_left_ > frame_left_) return malformed("the records are longer than the response");
  fruitful_ = fruitful_ || records_left_ > 0;
  state_ = records_left_ > 0 ? State::batch : State::partition_end;
  return true;
}

Result<bool> FetchChannel::read_batch() {
  using record::kBatchHeaderSize;
  // The last batch may be incomplete: less than a header is dropped.
  if (records_left_ < kBatchHeaderSize) {
    skip_left_ = records_left_;
    state_ = State::skip;
    return true;
  }
  if (kept() < kBatchHeaderSize) return false;
  const uint8_t* b = buffer_.data() + begin_;
  const auto base = load_be<int64_t>(b);
  const auto length = load_be<int32_t>(b + 8);
  const auto last_delta = load_be<int32_t>(b + 23);
  const auto count = load_be<int32_t>(b + 57);
  const auto magic = static_cast<int8_t>(b[16]);
  if (magic != record::kMagic || last_delta < 0 || count < 0 || base < 0 ||
      length < static_cast<int32_t>(kBatchHeaderSize - record::kBatchLengthEnd)) {
    return malformed("invalid batch header");
  }
  const uint64_t whole = record::kBatchLengthEnd + static_cast<uint64_t>(length);
  if (whole > kBatchBytesMax) return malformed("a batch of " + std::to_string(whole) + " bytes");
  if (whole > records_left_) {
    skip_left_ = records_left_;
    state_ = State::skip;
    return true;
  }
  // How much of the batch must be in the buffer.
  const size_t needed = options_.verify ? static_cast<size_t>(whole) : kBatchHeaderSize;
  if (kept() < needed) {
    make_room(needed);
    return false;
  }
  b = buffer_.data() + begin_;
  if (options_.verify) {
    TRY_ASSIGN(const auto batch, record::BatchView::parse(ByteView(b, needed)));
    if (!batch.crc_matches())
      return Error(ErrorCode::corrupt, "wrong CRC in the batch at " + std::to_string(base));
    // Only the first batch may begin before the requested offset, and the topic is not compacted: there are
    // no gaps.
    if (base > current_->offset) {
      return Error(ErrorCode::corrupt, "partition " + std::to_string(current_->partition) + ": offset " +
                                           std::to_string(base) + " where " +
                                           std::to_string(current_->offset) + " was expected");
    }
  }
  const bool visible = is_visible(b, base + last_delta);
  if (base + last_delta >= current_->offset) {
    const bool was_reading = current_->end < 0 || current_->offset < current_->end;
    current_->offset = base + last_delta + 1;
    current_->moved = true;
    if (was_reading && current_->end >= 0 && current_->offset >= current_->end) --reading_;
    if (visible) tally_.records += static_cast<uint64_t>(count);
    tally_.bytes += whole;
    if (options_.stamped) {
      if (const auto age = age_of_stamp(load_be<int64_t>(b + 27), now_ns())) tally_.end_to_end.record(*age);
    }
  }
  skip_left_ = whole;
  state_ = State::skip;
  return true;
}

bool FetchChannel::is_visible(const uint8_t* header, int64_t last_offset) {
  constexpr int16_t kTransactionalBit = 0x10;
  constexpr int16_t kControlBit = 0x20;
  while (!aborted_.ahead.empty() && aborted_.ahead.back().first <= last_offset) {
    aborted_.open.push_back(aborted_.ahead.back().second);
    aborted_.ahead.pop_back();
  }
  const auto attributes = load_be<int16_t>(header + 21);
  const auto producer = load_be<int64_t>(header + 43);
  if ((attributes & kControlBit) != 0) {
    std::erase(aborted_.open, producer);
    return false;
  }
  return (attributes & kTransactionalBit) == 0 || !std::ranges::contains(aborted_.open, producer);
}

Status FetchChannel::finish() {
  if (frame_left_ != 0) return malformed("extra bytes at the end");
  ++tally_.requests;
  if (!fruitful_) ++tally_.empty;
  tally_.latency.record(now_ns() - asked_ns_);
  asked_ = false;
  if (!stopped_ && reading_ > 0) ask();
  return {};
}

}  // namespace millrace::cli::perf
