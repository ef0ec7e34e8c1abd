// Collects the round of one task for one table: an open file for each partition of the table, and the changed keys.
//
// Errors: those of commit(). After any but invalid_record the object must not be used again.
#pragma once

#include "platform/connectors/iceberg/commit.h"
#include "platform/connectors/iceberg/row_shaper.h"

namespace millrace::connectors::iceberg {

class TableWriter {
 public:
  TableWriter(std::string name, Environment& environment, connect::SinkContext& context)
      : context_(context), table_(std::move(name), environment), shaper_(table_) {}

  /// Skips a record that the table has. Error also: invalid_record.
  Status write(const connect::Origin& origin, const Change& change, int64_t now_ms);
  /// Does nothing without records.
  Status commit();
  /// Stores the largest open files, until half of their memory is free.
  Status shrink();
  /// For a partition that the task loses, and that has no pending records.
  void forget(const client::TopicPartition& where) { spans_.erase(where); }

  std::optional<int64_t> first_pending(const client::TopicPartition& where) const;
  int64_t pending_records() const { return records_; }
  /// When the first of them came.
  int64_t began_ms() const { return began_ms_; }
  /// The memory that shrink() can free, and that which only commit() frees.
  size_t file_bytes() const { return file_bytes_; }
  size_t round_bytes() const { return round_bytes_; }

 private:
  struct OpenFile {
    std::unique_ptr<FileWriter> writer;
    uint32_t index = 0;  // in the round's files
  };

  Result<Round::Span*> span_of(const connect::Origin& origin);
  Status check_rollback(const connect::Origin& origin, const Round::Span& span) const;
  Status apply(const Change& change);
  Result<RowPlace> add(const ShapedRow& row);
  void replace(const std::string& key, std::optional<RowPlace> place);
  Status close(std::string partition);
  Status close_all();

  connect::SinkContext& context_;
  Table table_;
  RowShaper shaper_;
  std::optional<RowFinder> finder_;
  std::shared_ptr<Shape> shape_;  // of the open files
  std::map<std::string, OpenFile> open_;
  Round round_;
  /// `first` is -1 until the round has a record of the partition; `end` begins as the table's offset.
  std::map<client::TopicPartition, Round::Span> spans_;
  int64_t records_ = 0;
  int64_t began_ms_ = 0;
  int64_t refreshed_ms_ = 0;
  size_t file_bytes_ = 0;
  size_t round_bytes_ = 0;
  bool has_skipped_ = false;
};

}  // namespace millrace::connectors::iceberg
