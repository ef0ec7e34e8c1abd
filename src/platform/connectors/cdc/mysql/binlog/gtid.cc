#include "platform/connectors/cdc/mysql/binlog/gtid.h"

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::connectors::cdc::mysql {
namespace {

constexpr size_t kTagSizeMax = 32;
constexpr uint64_t kGtidNumberMax = INT64_MAX - 1;

bool is_gtid_tag(std::string_view text) {
  return !text.empty() && text.size() <= kTagSizeMax && text[0] > '9' &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz_0123456789") == std::string_view::npos;
}

std::string_view tag_of(std::string_view source) {
  return source.substr(std::min(source.size(), kUuidTextSize + 1));
}

std::string_view domain_of(const Gtid& gtid) {
  return std::string_view(gtid.source).substr(0, gtid.source.find('-'));
}

}  // namespace

Gtid Gtid::parse(std::string_view text) {
  const bool is_mariadb = !text.contains(':');
  const size_t last = text.rfind(is_mariadb ? '-' : ':');
  if (last == std::string_view::npos || text.contains(',') || !GtidSet::parse(text).ok()) return {};
  const std::optional<uint64_t> number = parse_integer<uint64_t>(text.substr(last + 1));
  return number ? Gtid{lower_case(text.substr(0, last)), *number, is_mariadb} : Gtid();
}

std::string Gtid::text() const {
  std::string out;
  if (!empty()) append_to(out);
  return out;
}

void assign_uuid(ByteView uuid, std::string& out) {
  out = uuid.size() == 16 ? UuidText(uuid).view() : "";
}

Result<GtidSet> GtidSet::parse(std::string_view text) {
  const Error wrong = malformed("a set of GTIDs");
  const std::string lower = lower_case(text);
  GtidSet set;
  for (std::string_view item : split_list(lower)) {
    if (!item.contains(':')) {
      const auto domain = parse_integer<uint32_t>(take_until(item, '-'));
      const auto server = parse_integer<uint32_t>(take_until(item, '-'));
      const auto number = parse_integer<uint64_t>(item);
      if (!domain || !server || !number) return wrong;
      Gtid& last = set.domains_[std::to_string(*domain)];
      if (*number >= last.number) last = {fmt::format("{}-{}", *domain, *server), *number, true};
      continue;
    }
    const std::string uuid(take_until(item, ':'));
    if (!uuid_of_text(uuid)) return wrong;
    for (std::string source = uuid; !item.empty();) {
      std::string_view part = take_until(item, ':');
      if (is_gtid_tag(part)) {
        source = fmt::format("{}:{}", uuid, part);
        continue;
      }
      const auto first = parse_integer<uint64_t>(take_until(part, '-'), 1, kGtidNumberMax);
      const auto last =
          part.empty() ? first : parse_integer<uint64_t>(part, first.value_or(1), kGtidNumberMax);
      if (!first || !last) return wrong;
      set.add(source, {*first, *last});
    }
  }
  if (!set.sources_.empty() && !set.domains_.empty()) return wrong;
  return set;
}

std::string GtidSet::text() const {
  std::string out;
  for (const auto& [domain, last] : domains_) last.append_to(out.append(out.empty() ? "" : ","));
  std::string_view uuid;
  for (const auto& [source, intervals] : sources_) {
    if (!uuid.empty() && source.starts_with(uuid))
      out += std::string_view(source).substr(kUuidTextSize);
    else
      out += (out.empty() ? "" : ",") + source;
    uuid = std::string_view(source).substr(0, kUuidTextSize);
    for (const Interval& interval : intervals) out += fmt::format(":{}-{}", interval.first, interval.last);
  }
  return out;
}

// The count of sources in 8 bytes; with tags it is 1 << 56 | count << 8 | 1. Each source: the UUID; with tags, twice
// the tag's size in one byte, and the tag; the count of intervals, and the first number and the end of each.
Result<GtidSet> GtidSet::decode(ByteView data) {
  ByteReader in(data);
  const uint64_t head = in.little_endian(8);
  const bool has_tags = head >> 56 == 1;
  GtidSet set;
  std::string source;
  for (uint64_t left = has_tags ? head << 8 >> 16 : head; left > 0 && in.ok(); --left) {
    assign_uuid(in.bytes(16), source);
    const std::string_view tag = has_tags ? in.text(in.byte() / 2) : "";
    if (!tag.empty() && !is_gtid_tag(tag)) return malformed("a set of GTIDs");
    if (!tag.empty()) source.append(":").append(tag);
    for (uint64_t count = in.little_endian(8); count > 0; --count) {
      const uint64_t first = in.little_endian(8), end = in.little_endian(8);
      if (first == 0 || end <= first || end - 1 > kGtidNumberMax) return malformed("a set of GTIDs");
      set.add(source, {first, end - 1});
    }
  }
  if (!in.ok()) return malformed("a set of GTIDs");
  return set;
}

Bytes GtidSet::encode() const {
  const bool has_tags = std::ranges::any_of(sources_, [](const auto& s) { return !tag_of(s.first).empty(); });
  Bytes out;
  append_little_endian(has_tags ? uint64_t{1} << 56 | sources_.size() << 8 | 1 : sources_.size(), 8, out);
  for (const auto& [source, intervals] : sources_) {
    const auto uuid = uuid_of_text(source.substr(0, kUuidTextSize)).value_or(Uuid()).bytes;
    out.insert(out.end(), uuid.begin(), uuid.end());
    const std::string_view tag = tag_of(source);
    if (has_tags) out.push_back(static_cast<uint8_t>(2 * tag.size()));
    out.insert(out.end(), tag.begin(), tag.end());
    append_little_endian(intervals.size(), 8, out);
    for (const Interval& interval : intervals) {
      append_little_endian(interval.first, 8, out);
      append_little_endian(interval.last + 1, 8, out);
    }
  }
  return out;
}

void GtidSet::add(const Gtid& gtid) {
  if (gtid.is_mariadb)
    domains_[std::string(domain_of(gtid))] = gtid;
  else if (!gtid.empty())
    add(gtid.source, {gtid.number, gtid.number});
}

void GtidSet::add(const GtidSet& other, const std::function<bool(std::string_view)>& wanted) {
  for (const auto& [source, intervals] : other.sources_) {
    if (!wanted(std::string_view(source).substr(0, kUuidTextSize))) continue;
    for (const Interval& interval : intervals) add(source, interval);
  }
}

GtidSet GtidSet::missing_in(const GtidSet& other, const std::function<bool(std::string_view)>& wanted) const {
  GtidSet missing;
  missing.add(*this, wanted);
  for (const auto& [source, intervals] : other.sources_) {
    for (const Interval& interval : intervals) missing.remove(source, interval);
  }
  for (const auto& [domain, last] : domains_) {
    if (wanted(last.source) && other.last_in_domain_of(last).number < last.number) missing.add(last);
  }
  return missing;
}

Gtid GtidSet::last_in_domain_of(const Gtid& gtid) const {
  const auto found = gtid.is_mariadb ? domains_.find(domain_of(gtid)) : domains_.end();
  return found != domains_.end() ? found->second : Gtid();
}

GtidSet GtidSet::without(const Gtid& gtid, const Gtid& previous) const {
  GtidSet earlier = *this;
  if (gtid.is_mariadb) {
    earlier.domains_.erase(std::string(domain_of(gtid)));
    if (previous.is_mariadb) earlier.add(previous);
  } else {
    earlier.remove(gtid.source, {gtid.number, gtid.number});
  }
  return earlier;
}

void GtidSet::remove(const std::string& source, Interval interval) {
  const auto found = sources_.find(source);
  if (found == sources_.end()) return;
  std::vector<Interval> rest;
  for (const Interval& known : found->second) {
    if (known.first < interval.first) rest.push_back({known.first, std::min(known.last, interval.first - 1)});
    if (known.last > interval.last) rest.push_back({std::max(known.first, interval.last + 1), known.last});
  }
  found->second = std::move(rest);
  if (found->second.empty()) sources_.erase(found);
}

void GtidSet::add(const std::string& source, Interval interval) {
  std::vector<Interval>& intervals = sources_[source];
  // Those from `from` to `to` overlap or touch the new one.
  const auto from = std::ranges::partition_point(
      intervals, [&](const Interval& known) { return known.last + 1 < interval.first; });
  auto to = from;
  for (; to != intervals.end() && to->first <= interval.last + 1; ++to)
    interval = {std::min(interval.first, to->first), std::max(interval.last, to->last)};
  intervals.insert(intervals.erase(from, to), interval);
}

}  // namespace millrace::connectors::cdc::mysql
