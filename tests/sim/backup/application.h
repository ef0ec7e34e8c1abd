// An application that does one thing at a time, and remembers what the cluster has acknowledged. It writes to "in", with and without
// transactions, commits the group "g" there and purges what that has read. It keeps a table in the compacted topic "kv", and
// creates, alters and deletes the topic "tmp".
#pragma once

#include "client/producer.h"
#include "site.h"

namespace millrace::sim {

/// What a read_committed client sees of a cluster.
struct Content {
  /// Keys and values by offset. A tombstone has an empty value.
  using Records = std::map<int64_t, std::pair<std::string, std::string>>;
  using Settings = std::map<std::string, std::string>;

  int64_t start = 0;  ///< of "in"
  Records in{};       ///< may also have records below `start`
  int64_t group_offset = -1;
  Records kv{};
  std::optional<Settings> tmp_settings{};  ///< nullopt: there is no such topic
  Records tmp{};
};

Content read_content(StoreWorld& world, Site& site);

/// Throws unless each part of `found` is as in one of `states`, and the group can continue without a gap.
void require_one_of(const Content& found, std::span<const Content> states, const std::string& who);

class Application {
 public:
  Application(StoreWorld& world, Site& site, Dice dice, Content content = {});

  void create_topics(bool is_tiered);
  void act();
  void end_transaction(bool commits);
  const Content& content() const { return content_; }

 private:
  void write(const std::string& topic, bool in_transaction);
  void consume_and_purge();
  void change_tmp();
  client::ProducerRecord new_record(const std::string& topic);

  StoreWorld& world_;
  Site& site_;
  Dice dice_;
  Content content_;
  client::Producer plain_;
  std::optional<client::Producer> transactional_;
  std::map<std::string, Content::Records> uncommitted_;  // by topic
};

}  // namespace millrace::sim
