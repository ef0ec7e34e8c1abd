// The worker's side of api/table_topics.h: the settings of the topics that hold tables.
#pragma once

#include "platform/connect/task/key_removal.h"

namespace millrace::connect {

class TableTopicKeeper final : public TableTopics {
 public:
  /// What `output` refers to must outlive the object.
  explicit TableTopicKeeper(SourceOutput output)
      : output_(std::move(output)), routes_by_content_(routes_by_content()) {}

  /// Adds the settings that keep every row, if the topic is that of a table and the user has chosen no limit.
  client::NewTopic completed(client::NewTopic topic) const;

  /// Call it before a record of the topic `source` is written to `topic`. Errors: as declare().
  Status note_destination(std::string_view source, std::string_view topic);

  /// Where the transforms have sent the row that an update or a delete replaces, and its key there.
  struct FormerPlace {
    std::string topic;
    std::string key;
  };
  /// Nothing unless the content of a row chooses its topic. Call it before the record passes the transforms. Errors: those
  /// of the pipeline, and invalid_config if the event does not show the row.
  Result<std::optional<FormerPlace>> former_place(const Record& record, serde::Arena& arena);

  Result<Facts> declare(const TableTopic& table) override;
  Result<std::map<std::string, std::string>> identities() override;
  bool is_shared(const TableTopic& table) override;
  Result<std::string> ends(const TableTopic& table) override;
  Result<std::optional<Contents>> contents(const Removal& removal) override;
  Result<std::optional<int64_t>> remove_keys(const Removal& removal) override;

 private:
  enum class Keeping : uint8_t {
    latest,      ///< a key is one row, so its latest record is enough
    everything,  ///< only all records together give the rows
  };
  struct Target {
    Keeping keeping = Keeping::latest;
    std::set<std::string> sources{};  // the topics that the transforms send here
    Uuid adjusted{};  // the id that the topic had when identities() last looked at its settings
  };
  struct Declaration {
    size_t key_fields = 0;
    bool is_key_unique = false;
    Facts facts{};
  };

  bool has_transform(std::string_view name_part) const;
  bool routes_by_content() const;
  Keeping keeping_for(const TableTopic& table) const;
  /// For a topic that may exist. Returns Facts::lacks_rows.
  Result<bool> adjust(const std::string& topic, Keeping keeping);
  Result<bool> adjust_if_allowed(const std::string& topic, Keeping keeping);

  const SourceOutput output_;
  const bool routes_by_content_;
  std::map<std::string, Declaration, std::less<>> declared_;  // by the topic before the transforms
  std::map<std::string, Target, std::less<>> targets_;        // by the topic after them
};

}  // namespace millrace::connect
