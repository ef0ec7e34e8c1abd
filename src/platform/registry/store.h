// The registry's state: the fold of the records of `_schemas`. Schemas are kept as text and parsed on demand.
// A copy is cheap, so readers on any thread use immutable snapshots and take no lock.
#pragma once

#include <set>
#include <span>

#include "platform/registry/client/subject_name.h"
#include "platform/registry/records.h"
#include "platform/registry/sharded_map.h"

namespace millrace::registry {

/// Subjects are spelled as resolve_subject() returns them. Lookups include soft-deleted versions.
class Store {
 public:
  using Uses = std::set<SubjectVersion>;

  /// `key` is the record's key as it is in the topic.
  void apply(const Record& record, std::string_view key);
  /// The bytes to append for `records`. Compaction compares the bytes of keys, so a removal also gets a
  /// tombstone for each spelling that another registry has used for its key.
  std::vector<RawRecord> encode(std::span<const Record> records) const;

  /// In ascending order; empty for an unknown subject.
  std::span<const Version> versions(std::string_view subject) const;
  /// kLatestVersion selects the last version that is not deleted. Null if there is none.
  const Version* version(std::string_view subject, int32_t number) const;
  /// The sorted subjects of the prefix's context that begin with the prefix; ":*:" selects all.
  std::vector<std::string> subjects(std::string_view prefix) const;
  /// All subjects of `scope` if it names a context (the default context is ""); else `scope` itself.
  std::vector<std::string> subjects_in(const std::string& scope) const;
  /// The versions, of all contexts, that have this id or GUID.
  const Uses& uses(int32_t id) const;
  const Uses& uses(const Uuid& guid) const;
  /// The ids of a subject's opaque versions (see SchemaRecord), by version number.
  const std::map<int32_t, int32_t>& opaque_versions(std::string_view subject) const;
  bool is_opaque_id(std::string_view context, int32_t id) const;
  /// The versions that refer to `target`.
  std::vector<SubjectVersion> referrers(const SubjectVersion& target) const;
  /// For a place that uses() or referrers() has returned.
  const Version& at(const SubjectVersion& place) const;
  /// Parses a schema of `subject` with its references; nothing is cached. Errors as parse_content().
  Result<serde::ParsedSchemaPtr> parse(const SchemaContent& content, std::string_view subject) const;

  /// The JSON object that is stored for exactly this subject or context, or null.
  const std::string* setting(Setting which, std::string_view subject) const;
  /// The subjects and contexts that have this setting, selected as by subjects().
  std::vector<std::string> subjects_with(Setting which, std::string_view prefix) const;
  const std::set<std::string, std::less<>>& contexts() const { return contexts_; }
  /// Includes the ids of deleted and of lost schemas. 0 if there was none.
  int32_t highest_id(std::string_view context) const;
  const IdMarks& id_marks() const { return id_marks_; }
  const History& history() const { return history_; }
  const WriterClaim& claim() const { return claim_; }
  /// An estimate of the memory that versions and settings take.
  size_t bytes() const { return bytes_; }
  /// The part of that which the versions of this subject take.
  size_t bytes_of_subject(const std::string& subject) const;

 private:
  template <class Value>
  using ByName = ShardedMap<std::string, Value, std::hash<std::string_view>>;

  void fold(std::monostate) {}
  void fold(const SchemaRecord& record);
  void fold(const SettingRecord& record);
  void fold(const DeleteSubjectRecord& record);
  void fold(const ClearSubjectRecord& record);
  void fold(const ContextRecord& record);
  void fold(const WriterClaim& record) { claim_ = record; }
  void fold(const IdMarks& record);
  void fold(const History& record) { history_ = record; }
  void remove(const SubjectVersion& place);

  ByName<std::vector<Version>> subjects_;
  ShardedMap<int32_t, Uses> ids_;
  ShardedMap<Uuid, Uses> guids_;
  ByName<std::map<int32_t, int32_t>> opaque_;
  ShardedMap<int32_t, Uses> opaque_ids_;
  ByName<Uses> referrers_;  // by the subject to which they refer
  std::array<ByName<std::string>, 2> settings_;
  ByName<std::set<std::string>> spellings_;  // other registries' keys, by encode_key()
  std::set<std::string, std::less<>> contexts_{std::string(kDefaultContext)};
  IdMarks id_marks_;
  History history_;
  WriterClaim claim_;
  size_t bytes_ = 0;
};

using StorePtr = std::shared_ptr<const Store>;

}  // namespace millrace::registry
