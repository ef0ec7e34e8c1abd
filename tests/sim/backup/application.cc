#include "application.h"

#include "client/admin/groups/group_changes.h"
#include "client/admin/groups/group_description.h"
#include "client/admin/topics/configs.h"
#include "client/admin/topics/records.h"
#include "client/admin/topics/topics.h"
#include "record/batch_iterator.h"
#include "record/control_batch.h"
#include "record/opened_batch.h"

namespace millrace::sim {
namespace {

std::string text_of(const std::optional<Bytes>& bytes) {
  return bytes ? std::string(as_text(*bytes)) : "";
}

/// The markers alone decide about the transactions.
Content::Records read_records(StoreWorld& world, Site& site, const std::string& topic, int64_t start) {
  const client::TopicPartition where{topic, 0};
  const int64_t end =
      *world.insist("an end", [&] { return client::log_offset(site, where, client::kLatest); });
  Content::Records records;
  std::map<ProducerId, Content::Records> open;
  record::Codecs codecs;
  for (int64_t next = start; next < end;) {
    const Bytes bytes =
        *world.insist("a read of " + topic, [&] { return client::batch_at(site, where, next, 1 << 20); });
    const int64_t from = next;
    record::BatchIterator batches(bytes);
    for (auto batch = batches.next(); batch && *batch; batch = batches.next()) {
      const record::BatchView& view = **batch;
      next = view.next_offset().v;
      if (const auto marker = record::read_marker(view)) {
        Content::Records ended = std::exchange(open[marker->producer_id], {});
        if (marker->commit) records.merge(ended);
      }
      if (view.is_control() || view.record_count() == 0) continue;
      const record::OpenedBatch opened = record::OpenedBatch::open(view, codecs, SIZE_MAX).value();
      record::RecordReader reader = opened.reader();
      for (record::Record r; reader.next(r).value();) {
        if (opened.offset_of(r).v < start) continue;
        (view.is_transactional() ? open[view.producer_id()] : records)[opened.offset_of(r).v] = {
            std::string(as_text(*r.key)), std::string(as_text(r.value.value_or(ByteView())))};
      }
    }
    if (next == from) world.pass(100);
  }
  return records;
}

std::map<std::string, std::string> table_of(const Content::Records& records) {
  std::map<std::string, std::string> table;
  for (const auto& [offset, record] : records) table[record.first] = record.second;
  std::erase_if(table, [](const auto& entry) { return entry.second.empty(); });
  return table;
}

}  // namespace

Content read_content(StoreWorld& world, Site& site) {
  Content content;
  content.start =
      *world.insist("a start", [&] { return client::log_offset(site, {"in", 0}, client::kEarliest); });
  content.in = read_records(world, site, "in", content.start);
  content.kv = read_records(world, site, "kv", 0);
  const auto offsets = *world.insist("the group", [&] { return client::committed_of(site, "g"); });
  if (const auto found = offsets.find({"in", 0}); found != offsets.end())
    content.group_offset = found->second.offset;
  if (site.image()->topic("tmp") == nullptr) return content;
  content.tmp_settings =
      (*world.insist("settings", [&] { return client::own_configs(site, {"tmp"}); }))["tmp"];
  if (content.tmp_settings->empty()) {
    const int64_t start =
        *world.insist("a start", [&] { return client::log_offset(site, {"tmp", 0}, client::kEarliest); });
    content.tmp = read_records(world, site, "tmp", start);
  }
  return content;
}

void require_one_of(const Content& found, std::span<const Content> states, const std::string& who) {
  const auto check = [&](std::string_view part, const std::function<bool(const Content&)>& is_same) {
    require(std::ranges::any_of(states, is_same), fmt::format("content: {} has {}", who, part));
  };
  check(fmt::format("the wrong start {}", found.start),
        [&](const Content& state) { return state.start == found.start; });
  check("other records in \"in\"", [&](const Content& state) {
    return Content::Records(state.in.lower_bound(found.start), state.in.end()) == found.in;
  });
  check("another table", [&](const Content& state) { return table_of(state.kv) == table_of(found.kv); });
  check("another offset of the group",
        [&](const Content& state) { return state.group_offset == found.group_offset; });
  check("other settings of \"tmp\"",
        [&](const Content& state) { return state.tmp_settings == found.tmp_settings; });
  // With settings of its own, the topic loses records at times that the application does not know.
  if (found.tmp_settings && found.tmp_settings->empty())
    check("other records in \"tmp\"", [&](const Content& state) {
      return state.tmp == found.tmp || (state.tmp_settings && !state.tmp_settings->empty());
    });
  require(std::max<int64_t>(found.group_offset, 0) >= found.start,
          fmt::format("gap: the group of {} is at {}, and its input begins at {}", who, found.group_offset,
                      found.start));
}

Application::Application(StoreWorld& world, Site& site, Dice dice, Content content)
    : world_(world),
      site_(site),
      dice_(dice),
      content_(std::move(content)),
      plain_(site.client(), {.idempotent = true, .linger_ms = 0, .create_topics = false}) {}

void Application::create_topics(bool is_tiered) {
  const client::NewTopic in{"in", 1, -1, {{"remote.storage.enable", is_tiered ? "true" : "false"}}};
  const client::NewTopic kv{"kv",
                            1,
                            -1,
                            {{"cleanup.policy", "compact"},
                             {"min.cleanable.dirty.ratio", "0.01"},
                             {"delete.retention.ms", "3000"}}};
  for (const client::NewTopic& topic : {in, kv})
    (void)world_.insist("a topic", [&] { return client::create_topic(site_, topic); });
  (void)world_.insist("the group", [&] { return client::committed_of(site_, "g"); });
}

void Application::act() {
  const uint64_t choice = dice_.below(100);
  if (choice < 55) return write(dice_.percent(50) ? "in" : "kv", dice_.percent(25));
  if (choice < 65) return end_transaction(dice_.percent(70));
  if (choice < 82) return consume_and_purge();
  change_tmp();
}

client::ProducerRecord Application::new_record(const std::string& topic) {
  client::ProducerRecord record{topic, 0, to_bytes(std::to_string(dice_.below(6))), {}, {}};
  if (topic != "kv" || dice_.percent(80))
    record.value = to_bytes(std::to_string(dice_.next()) + std::string(dice_.index(900), '.'));
  return record;
}

void Application::write(const std::string& topic, bool in_transaction) {
  if (in_transaction && !transactional_) {
    transactional_.emplace(site_.client(), client::ProducerOptions{.idempotent = true,
                                                                   .linger_ms = 0,
                                                                   .create_topics = false,
                                                                   .transactional_id = "t",
                                                                   .transaction_timeout_ms = 900'000});
    require(site_.wait<void>([&](auto done) { transactional_->init_transactions(done); }).ok(),
            "no producer id");
  }
  const client::ProducerRecord record = new_record(topic);
  client::Producer& producer = in_transaction ? *transactional_ : plain_;
  const auto stored = site_.wait<client::Delivery>([&](auto done) { producer.send(record, done); });
  require(stored.ok(), "liveness: a write to " + topic + " has failed");
  world_.say(fmt::format("{}: {} gets offset {}{}", site_.name(), topic, stored->offset,
                         in_transaction ? ", uncommitted" : ""));
  Content::Records& records = in_transaction  ? uncommitted_[topic]
                              : topic == "in" ? content_.in
                                              : content_.kv;
  records[stored->offset] = {text_of(record.key), text_of(record.value)};
}

void Application::end_transaction(bool commits) {
  if (uncommitted_.empty()) return;
  world_.say(fmt::format("{}: the transaction {}", site_.name(), commits ? "commits" : "aborts"));
  const Status ended = site_.wait<void>([&](auto done) {
    commits ? transactional_->commit_transaction(done) : transactional_->abort_transaction(done);
  });
  require(ended.ok(), "liveness: a transaction does not end");
  if (commits) {
    content_.in.merge(uncommitted_["in"]);
    content_.kv.merge(uncommitted_["kv"]);
  }
  uncommitted_.clear();
}

// As Kafka Streams does with a repartition topic, but also beyond an open transaction.
void Application::consume_and_purge() {
  if (content_.in.empty() || content_.in.rbegin()->first < content_.start) return;
  const int64_t offset = dice_.between(content_.start, content_.in.rbegin()->first) + 1;
  world_.say(fmt::format("{}: the group commits and purges {}", site_.name(), offset));
  world_.await("a commit", [&] {
    const auto errors = client::set_group_offsets(site_, "g", {{{"in", 0}, offset}});
    return errors.ok() && errors->at({"in", 0}) == ErrorCode::none;
  });
  (void)world_.insist("a purge", [&] { return client::delete_records(site_, {"in", 0}, offset); });
  content_.group_offset = content_.start = offset;
}

void Application::change_tmp() {
  world_.say(site_.name() + ": tmp changes");
  const auto exists = [this] { return site_.image()->topic("tmp") != nullptr; };
  if (!content_.tmp_settings) {
    world_.await("a creation", [&] { return exists() || client::create_topic(site_, {"tmp", 1}).ok(); });
    content_.tmp_settings.emplace();
  } else if (!content_.tmp_settings->empty() || dice_.percent(15)) {
    world_.await("a deletion", [&] { return !exists() || client::delete_topic(site_, "tmp").ok(); });
    world_.await("all brokers to know it", [&] {
      return std::ranges::none_of(
          site_.nodes, [](const auto& node) { return node->view().image->topic("tmp") != nullptr; });
    });
    content_.tmp_settings.reset();
    content_.tmp.clear();
  } else if (dice_.percent(30)) {
    const auto [key, value] =
        dice_.percent(50) ? std::pair("retention.ms", "1") : std::pair("cleanup.policy", "compact");
    (void)world_.insist("a change",
                        [&] { return client::change_configs(site_, {.topic = "tmp"}, {{key, value}}); });
    (*content_.tmp_settings)[key] = value;
  } else {
    (void)world_.insist("metadata", [&] { return site_.topic("tmp"); });
    client::Producer producer(site_.client(), {.idempotent = true, .linger_ms = 0, .create_topics = false});
    const client::ProducerRecord record = new_record("tmp");
    const auto stored = site_.wait<client::Delivery>([&](auto done) { producer.send(record, done); });
    require(stored.ok(), "liveness: a write to tmp has failed");
    content_.tmp[stored->offset] = {text_of(record.key), text_of(record.value)};
  }
}

}  // namespace millrace::sim
