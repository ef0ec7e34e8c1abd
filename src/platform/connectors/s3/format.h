// The formats of objects: JSON lines, bytes, Avro container files and Parquet.
//
// A record is added in two steps, because its value, its key and its headers go to three objects and must be in all or
// in none: Format::stage() can refuse it, and File::add_staged() cannot.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors::s3 {

/// The content of one object. It refers to its Format. Errors: those of the compressors.
class File {
 public:
  virtual ~File() = default;
  /// Adds the datum of the latest Format::stage(). If the format has a schema, it must be that of the first datum.
  virtual Status add_staged() = 0;
  /// Moves all that is buffered to `ready`.
  virtual Status drain() = 0;
  /// The same, and appends the end of the file.
  virtual Status finish() = 0;
  virtual size_t buffered_bytes() const = 0;

  std::string ready;  ///< the next bytes of the object; the caller takes them
};

class Format {
 public:
  virtual ~Format() = default;
  /// ".json.gz"
  virtual std::string extension() const = 0;
  /// Whether a file has one schema for all its records.
  virtual bool has_schema() const = 0;
  /// `datum` must stay valid until it is added. Error: invalid_record.
  virtual Status stage(connect::Datum datum) = 0;
  /// A file for the staged datum.
  virtual std::unique_ptr<File> new_file() = 0;
};

/// The format that the setting `key` names. Parquet has a datum that is no struct in a column called `column`.
/// `prefix` is that of the keys for compression. Error: wrong_setting().
Result<std::unique_ptr<Format>> make_format(const service::Options& options, const std::string& prefix,
                                            std::string_view key, std::string column);

/// The last part of the name of a Java class, in lower case and without `suffix`: "json".
std::string short_class_name(std::string_view name, std::string_view suffix);

}  // namespace millrace::connectors::s3
