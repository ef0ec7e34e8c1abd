// Writes data files and position delete files, and describes them for a manifest. Errors: those of Storage.
#pragma once

#include "platform/connectors/iceberg/format/manifest.h"
#include "platform/connectors/iceberg/table.h"
#include "platform/connectors/parquet/writer.h"

namespace millrace::connectors::iceberg {

/// The columns of a position delete file.
inline constexpr int32_t kDeletedFileId = 2'147'483'546;
inline constexpr int32_t kDeletedPositionId = 2'147'483'545;

class FileWriter {
 public:
  /// `file` has its content and its partition. `table` and `layout` must outlive the writer.
  FileWriter(Table& table, const parquet::Layout& layout, FileRules rules, DataFile file);
  FileWriter(const FileWriter&) = delete;
  /// Removes the parts of a file that is not finished.
  ~FileWriter() { storage_.abort(output_); }

  Status add(std::span<const parquet::Cell> row);
  /// Stores what is in memory, if it is enough for a part.
  Status drain();
  Result<DataFile> finish();

  int64_t rows() const { return file_.rows; }
  bool is_full() const {
    return output_.bytes + std::ssize(ready_) >= rules_.file_bytes || file_.rows == INT32_MAX;
  }
  size_t held_bytes() const {
    return sizeof(*this) + writer_.row_group_bytes() + writer_.footer_bytes() + ready_.capacity();
  }

 private:
  Storage& storage_;
  const parquet::Layout& layout_;
  const FileRules rules_;
  DataFile file_;
  Storage::Output output_;
  parquet::Writer writer_;
  std::string ready_;
};

/// Rows of one data file.
struct Deletion {
  int64_t spec_id = 0;
  std::string partition{};
  std::string location{};
  std::vector<int64_t> positions{};
};

/// Writes a file for each partition.
Result<std::vector<DataFile>> write_deletions(Table& table, std::vector<Deletion> deletions);

}  // namespace millrace::connectors::iceberg
