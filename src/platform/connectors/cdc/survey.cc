#include "platform/connectors/cdc/survey.h"

namespace millrace::connectors::cdc {

Result<std::vector<TableName>> Survey::start() {
  TRY_ASSIGN(const std::vector<TableOutline> outlines, log_.outlines([](const TableName&) { return true; }));
  TRY(guard_.start(outlines));
  treatments_[""] = recorder_.rules().treating_settings();
  std::vector<TableName> names;
  for (const TableOutline& outline : outlines) {
    names.push_back(outline.name);
    note_treatment(outline.name, outline.columns);
    std::vector<std::string> key;
    const std::optional<NamePatterns> own_key = recorder_.rules().own_key(outline.name);
    for (const ColumnName& column : outline.columns) {
      if (own_key && own_key->matches(column.name)) key.push_back(column.name);
    }
    TRY(declare(outline.name, key.empty() ? outline.key : key, outline.key));
  }
  return names;
}

Status Survey::note(const Table& table) {
  TRY(guard_.note(table.shape));
  note_treatment(table.shape.name, table.shape.all_columns);
  const auto names_of = [&](const std::vector<size_t>& columns) {
    std::vector<std::string> names;
    for (const size_t i : columns) names.push_back(table.shape.columns[i].name);
    return names;
  };
  return declare(table.shape.name, names_of(table.key_columns), names_of(table.shape.key));
}

void Survey::note_treatment(const TableName& table, std::span<const ColumnName> columns) {
  are_treatments_noted_ = true;
  treatments_.erase(table.text());
  if (std::string treatment = recorder_.rules().treatment(table, columns); !treatment.empty())
    treatments_[table.text()] = std::move(treatment);
}

bool Survey::is_treated_differently(const TableName& table,
                                    const std::map<std::string, std::string>& earlier) const {
  const auto differs = [&](const std::string& name) {
    return (earlier.contains(name) ? earlier.at(name) : "") !=
           (treatments_.contains(name) ? treatments_.at(name) : "");
  };
  return !earlier.empty() && differs("") && differs(table.text());
}

connect::TableTopic Survey::topic_of(const TableName& table) const {
  return {.topic = recorder_.rules().topic_of(table),
          .server = recorder_.prefix(),
          .database = table.catalog,
          .schema = table.schema,
          .table = table.name};
}

Status Survey::declare(const TableName& table, std::span<const std::string> own_key,
                       std::span<const std::string> key) {
  connect::TableTopics* const topics = context_.table_topics();
  if (topics == nullptr) return {};
  connect::TableTopic topic = topic_of(table);
  topic.key_fields = own_key.size();
  topic.is_key_unique = !key.empty() && std::ranges::all_of(key, [&](const std::string& column) {
    return std::ranges::contains(own_key, column);
  });
  TRY_ASSIGN(const connect::TableTopics::Facts facts, topics->declare(topic));
  facts_[table.text()] = facts;
  names_[table.text()] = table;
  keyless_.erase(table.text());
  if (facts.is_table && own_key.empty()) keyless_.insert(table.text());
  if (facts.lacks_rows && facts.takes_tombstones) expired_.push_back(table);
  return {};
}

Result<std::vector<TableName>> Survey::find_replaced_topics(std::map<std::string, std::string>& known,
                                                            bool is_start) {
  TRY_ASSIGN(const auto identities, context_.table_topics()->identities());
  std::erase_if(known, [&](const auto& entry) { return !names_.contains(entry.first); });
  std::vector<TableName> replaced;
  for (const auto& [name, table] : names_) {
    const auto now = identities.find(recorder_.rules().topic_of(table));
    // Later, the topic may be so new that the broker which has answered does not know it yet.
    if (now == identities.end()) {
      if (is_start && known.erase(name) > 0) replaced.push_back(table);
      continue;
    }
    const std::string earlier = std::exchange(known[name], now->second);
    if (!earlier.empty() && earlier != now->second) replaced.push_back(table);
  }
  return replaced;
}

bool Survey::can_find_stale_keys(const TableName& table) const {
  const auto found = facts_.find(table.text());
  return !recorder_.skips('d') &&
         (found == facts_.end() || (found->second.takes_tombstones && found->second.gets_every_row));
}

bool Survey::hides_keys(const TableName& table) const {
  const auto found = facts_.find(table.text());
  return found != facts_.end() && found->second.hides_keys;
}

Status Survey::check_truncation(const TableName& table) const {
  if (!is_keyless(table) || !context_.table_topics()->is_shared(topic_of(table))) return {};
  return Error(ErrorCode::invalid_config,
               fmt::format("{} was truncated, but it has no key and shares its topic with other tables, so a "
                           "copy would lose their rows, too. Delete its rows from the copies, and add t to "
                           "skipped.operations until the task has passed the truncation",
                           table.text()));
}

Result<Survey::EarlierRows> Survey::earlier_rows(const TableName& table) {
  const connect::TableTopic topic = topic_of(table);
  TRY_ASSIGN(const std::optional<connect::TableTopics::Contents> contents,
             context_.table_topics()->contents({.table = topic,
                                                .headers = recorder_.headers(),
                                                .keep_alive = [this] { return log_.keep_alive(); }}));
  if (!contents) return EarlierRows::unknown;
  if (!contents->has_own) return EarlierRows::none;
  const bool can_truncate = facts_.at(table.text()).takes_truncation && !recorder_.skips('t');
  return can_truncate && !contents->has_others ? EarlierRows::removable : EarlierRows::lasting;
}

Result<std::string> Survey::topic_ends(const TableName& table) {
  return context_.table_topics()->ends(topic_of(table));
}

Result<std::optional<int64_t>> Survey::remove_keys(const TableName& table,
                                                   std::optional<std::string> kept_from,
                                                   std::optional<connect::Record> truncation) {
  context_.set_activity(fmt::format("deleting the keys that {} no longer has from its topic", table.text()));
  const connect::TableTopic topic = topic_of(table);
  return context_.table_topics()->remove_keys({.table = topic,
                                               .kept_from = std::move(kept_from),
                                               .truncation = truncation,
                                               .headers = recorder_.headers(),
                                               .keep_alive = [this] { return log_.keep_alive(); }});
}

Result<std::optional<int64_t>> Survey::remove_stale_keys(const TableName& table, const std::string& ends) {
  return remove_keys(table, ends, std::nullopt);
}

Status Survey::carry_out_truncations() {
  for (const Recorder::Truncation& truncation : recorder_.truncations()) {
    const auto facts = facts_.find(truncation.table.text());
    if (facts != facts_.end() && !facts->second.takes_tombstones) {
      if (facts->second.is_table) TRY(recorder_.lost_rows(truncation.table));
      continue;
    }
    TRY_ASSIGN(const std::optional<int64_t> removed,
               remove_keys(truncation.table, std::nullopt, truncation.event));
    if (!removed)
      return Error(
          ErrorCode::invalid_config,
          fmt::format(
              "{} was truncated, but it shares its topic with other tables, and the records do not show "
              "which keys are its own. Add t to skipped.operations, and then delete these keys with "
              "`millrace connect verify {} --repair`",
              truncation.table.text(), context_.connector()));
  }
  recorder_.forget_truncations();
  return {};
}

}  // namespace millrace::connectors::cdc
