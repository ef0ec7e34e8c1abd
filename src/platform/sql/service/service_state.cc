#include "platform/sql/service/service_state.h"

#include <fmt/core.h>
#include <nlohmann/json.hpp>
#include "platform/sql/service/errors.h"

namespace millrace::sql {
namespace {

constexpr char kCommandMark[] = "millrace.command.version";
constexpr int64_t kCommandVersion = 1;

StoredCommand decode_command(const Json& json) {
  const auto text = [&](std::string_view key) { return serde::text_member(json, key); };
  const auto texts = [&](std::string_view key) {
    SqlSettings all;
    if (const Json* object = serde::find_member(json, key)) {
      for (const auto& item : object->items()) {
        if (item.value().is_string()) all[item.key()] = item.value().get<std::string>();
      }
    }
    return all;
  };
  TopicOffsets starts;
  if (const Json* topics = serde::find_member(json, "starts")) {
    for (const auto& topic : topics->items()) {
      for (const Json& offset : topic.value())
        starts[topic.key()].push_back(offset.is_number_integer() ? offset.get<int64_t>() : 0);
    }
  }
  const auto topic_ids = [&](std::string_view key) {
    std::vector<Uuid> all;
    if (const Json* ids = serde::find_member(json, key)) {
      for (const Json& id : *ids) {
        if (const Result<Uuid> parsed = Uuid::parse(id.is_string() ? id.get<std::string>() : ""); parsed.ok())
          all.push_back(*parsed);
      }
    }
    return all;
  };
  return {serde::integer_member(json, "sequence").value_or(-1),
          text("nonce"),
          text("id"),
          text("user"),
          {text("statement"), texts("facts"), texts("overrides")},
          starts,
          serde::boolean_member(json, "clears").value_or(false),
          topic_ids("deletes"),
          topic_ids("keeps")};
}

void update_owners(std::map<std::string, std::string>& owners, const auto& entries, const std::string& user) {
  std::erase_if(owners, [&](const auto& owner) { return !entries.contains(owner.first); });
  for (const auto& entry : entries) owners.try_emplace(entry.first, user);
}

void append_bounded(auto& list, auto item, size_t size_max) {
  if (list.size() == size_max) list.erase(list.begin());
  list.push_back(std::move(item));
}

Status apply_stored(ServiceState& state, const StoredCommand& stored, const FunctionRegistry& functions) {
  Change change{.message = "All queries were terminated, and all streams and tables dropped."};
  change.catalog.next_query_number = state.catalog.next_query_number;
  if (!stored.clears) {
    TRY_ASSIGN(change, sql::apply(stored.command, state.catalog, functions));
  }
  for (const auto& [id, query] : state.catalog.queries) {
    if (!change.catalog.queries.contains(id)) append_bounded(state.ended, query, ServiceState::kEndedMax);
  }
  for (const Uuid& topic : stored.deletes)
    append_bounded(state.deleted_topics, topic, ServiceState::kEndedMax);
  const std::map<std::string, std::string>& facts = stored.command.facts;
  if (change.query && facts.contains(kApplicationSuffixFact)) {
    auto migrated = std::make_shared<PersistentQuery>(*change.query);
    migrated->application_suffix = facts.at(kApplicationSuffixFact);
    migrated->paused = facts.contains(kPausedFact) && facts.at(kPausedFact) == "true";
    change.query = change.catalog.queries[change.query->id] = std::move(migrated);
  }
  state.set_catalog(std::move(change.catalog), stored.user);
  // The offsets and rows of the earlier query, perhaps another user's, may remain or be deleted at any time.
  if (change.query && change.query->application_suffix.empty() &&
      std::ranges::count(state.ended, change.query->id, &PersistentQuery::id) > 0) {
    auto separate = std::make_shared<PersistentQuery>(*change.query);
    separate->application_suffix = fmt::format("-{}", stored.sequence);
    state.catalog.queries[change.query->id] = std::move(separate);
  }
  std::erase_if(state.starts,
                [&](const auto& entry) { return !state.catalog.queries.contains(entry.first); });
  if (change.query)
    state.starts.try_emplace(change.query->id, std::make_shared<const TopicOffsets>(stored.starts));
  const CommandOutcome outcome{
      stored.sequence, stored.nonce, stored.id, change.message, change.query ? change.query->id : "",
      stored.user};
  append_bounded(state.outcomes, std::make_shared<const CommandOutcome>(outcome), ServiceState::kOutcomesMax);
  state.unused = stored.clears;
  // All servers read the same first nonce, so it serves as the key of their signatures.
  if (state.sequence++ == 0) state.secret = stored.nonce;
  return {};
}

}  // namespace

std::string StoredCommand::encode() const {
  const auto texts = [](const std::vector<Uuid>& topics) {
    Json all = Json::array();
    for (const Uuid& topic : topics) all.push_back(topic.to_string());
    return all;
  };
  return serde::dump_json({{kCommandMark, kCommandVersion},
                           {"sequence", sequence},
                           {"nonce", nonce},
                           {"id", id},
                           {"user", user},
                           {"statement", command.statement},
                           {"facts", command.facts},
                           {"overrides", command.overrides},
                           {"starts", starts},
                           {"clears", clears},
                           {"deletes", texts(deletes)},
                           {"keeps", texts(keeps)}});
}

void ServiceState::set_catalog(Catalog next, const std::string& user) {
  catalog = std::move(next);
  update_owners(source_owners, catalog.sources, user);
  update_owners(type_owners, catalog.types, user);
  update_owners(query_owners, catalog.queries, user);
}

bool ServiceState::fold(std::string_view record, const FunctionRegistry& functions) {
  if (!damage.empty()) return true;
  const std::string start_again =
      "Set another ksql.service.id and run the statements again; the topics with your data can stay.";
  const Result<Json> json = serde::parse_json(record);
  const std::optional<int64_t> version =
      json.ok() ? serde::integer_member(*json, kCommandMark) : std::nullopt;
  if (!version) {
    // A foreign record among commands is skipped. As the first record, it shows that the topic is not ours.
    if (sequence > 0) return false;
    damage =
        "It was written by another program, such as ksqlDB. Set another ksql.service.id; `millrace sql "
        "migrate` then takes over the statements of ksqlDB.";
    return true;
  }
  const StoredCommand stored = decode_command(*json);
  for (const Uuid& topic : stored.keeps) std::erase(deleted_topics, topic);
  // A command counts only at the sequence for which it was prepared. One with a lower sequence has lost against
  // another server's command, or is a retry; a higher one shows a gap.
  if (*version != kCommandVersion) {
    damage = "It has a command of a newer version of Millrace. Upgrade this server.";
  } else if (stored.sequence > sequence) {
    damage = fmt::format("Command {} was deleted from it. {}", sequence, start_again);
  } else if (stored.sequence == sequence) {
    if (const Status applied = apply_stored(*this, stored, functions); !applied.ok())
      damage = fmt::format(
          "Start this server with the version and the user functions of the one that accepted command {}, "
          "which fails here: {}",
          sequence, applied.error().message);
  }
  return true;
}

}  // namespace millrace::sql
