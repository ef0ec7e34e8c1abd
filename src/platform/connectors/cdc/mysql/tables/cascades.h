// InnoDB carries out the actions of foreign keys itself, so the binlog lacks the rows that ON DELETE CASCADE and its
// relatives change. It has only the change of the parent. This class says for which parents that matters.
#pragma once

#include <map>

#include "platform/connectors/cdc/mysql/tables/definition.h"

namespace millrace::connectors::cdc::mysql {

class Cascades {
 public:
  /// The captured tables that a change of one parent can reach, also through tables that are not captured.
  struct Reach {
    std::vector<QualifiedName> by_delete{};
    std::vector<QualifiedName> by_update{};  ///< of one of the `columns`
    std::vector<std::string> columns{};      ///< an empty name stands for the primary key

    bool operator==(const Reach&) const = default;
  };

  /// Replaces the foreign keys of `child`. Their parents have a database.
  void set(const QualifiedName& child, std::vector<ForeignKey> keys, bool is_captured);
  /// The tables that have any foreign key to `parent`.
  std::vector<QualifiedName> children_of(const QualifiedName& parent) const;
  /// Is valid until the next set().
  const std::map<QualifiedName, Reach>& parents();

 private:
  struct Child {
    std::vector<ForeignKey> keys;
    bool is_captured;
    bool operator==(const Child&) const = default;
  };

  void add_parents_of(const QualifiedName& captured);

  std::map<QualifiedName, Child> children_;
  std::map<QualifiedName, Reach> parents_;
  bool has_changed_ = false;
};

}  // namespace millrace::connectors::cdc::mysql
