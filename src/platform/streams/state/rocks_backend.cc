#include "platform/streams/state/rocks_backend.h"

#include <fmt/format.h>
#include <rocksdb/c.h>
#include <rocksdb/env.h>
#include <rocksdb/version.h>

#include <filesystem>

#include "base/strings/text.h"
#include "io/posix_error.h"
#include "io/shared_library.h"

#define MILLRACE_DOTTED_(major, minor) #major "." #minor
#define MILLRACE_DOTTED(major, minor) MILLRACE_DOTTED_(major, minor)
#define MILLRACE_ROCKSDB_VERSION MILLRACE_DOTTED(ROCKSDB_MAJOR, ROCKSDB_MINOR)

// RocksDB 7.8 asserts that its own log file can be written, and its C interface cannot make another logger. So
// this is a logger that writes nothing. The library is not linked, and calls these functions only through the
// table of the object that it is given.
rocksdb::Logger::~Logger() = default;
rocksdb::Status rocksdb::Logger::Close() {
  return {};
}
rocksdb::Status rocksdb::Logger::CloseImpl() {
  return {};
}
void rocksdb::Logger::Logv(const InfoLogLevel, const char*, va_list) {}

/// As the library defines it.
struct rocksdb_logger_t {
  std::shared_ptr<rocksdb::Logger> rep;
};

namespace millrace::streams {
namespace {

class SilentRocksLogger final : public rocksdb::Logger {
 public:
  using Logger::Logv;
  void Logv(const char*, va_list) override {}
};

/// Ingestion is not slowed down when compaction falls behind. At this many files a commit compacts by itself.
constexpr int kLevel0FilesMax = 24;

// The two parameters are the size of the block cache and one of the layouts below.
constexpr std::string_view kRocksOptions =
    "create_if_missing=true;max_open_files=128;max_file_opening_threads=1;table_cache_numshardbits=0;"
    "max_manifest_file_size=4194304;"
    "stats_dump_period_sec=0;stats_persist_period_sec=0;allow_fallocate=false;"
    "level_compaction_dynamic_level_bytes=true;level0_file_num_compaction_trigger=8;"
    "compression=kNoCompression;"
    "block_based_table_factory={{block_size=8192;checksum=kXXH3;filter_policy=bloomfilter:10;"
    "data_block_index_type=kDataBlockBinaryAndHash;block_restart_interval=8;"
    "cache_index_and_filter_blocks=true;metadata_cache_options={{unpartitioned_pinning=kAll}};"
    "block_cache={};{}}}";
// Of compacted files only the parts of index and filter that are in use are cached, so memory does not grow with the state.
constexpr std::string_view kCompactedLayout = "index_type=kTwoLevelIndexSearch;partition_filters=true";
// Each lookup passes the few batches that are not compacted yet. Their indexes and filters are whole and pinned, which
// saves two searches for each file and takes about 2 bytes for each small entry.
constexpr std::string_view kBatchLayout = "index_type=kBinarySearch";

struct RocksApi {
  io::SharedLibrary library{"librocksdb.so." MILLRACE_ROCKSDB_VERSION, "librocksdb" MILLRACE_ROCKSDB_VERSION};
  MILLRACE_IMPORT(rocksdb_, free);
  MILLRACE_IMPORT(rocksdb_, options_create);
  MILLRACE_IMPORT(rocksdb_, options_destroy);
  MILLRACE_IMPORT(rocksdb_, get_options_from_string);
  MILLRACE_IMPORT(rocksdb_, options_set_info_log);
  MILLRACE_IMPORT(rocksdb_, open_column_families);
  MILLRACE_IMPORT(rocksdb_, column_family_handle_destroy);
  MILLRACE_IMPORT(rocksdb_, close);
  MILLRACE_IMPORT(rocksdb_, property_value);
  MILLRACE_IMPORT(rocksdb_, compact_range);
  MILLRACE_IMPORT(rocksdb_, readoptions_create);
  MILLRACE_IMPORT(rocksdb_, readoptions_destroy);
  MILLRACE_IMPORT(rocksdb_, readoptions_set_iterate_lower_bound);
  MILLRACE_IMPORT(rocksdb_, readoptions_set_iterate_upper_bound);
  MILLRACE_IMPORT(rocksdb_, get_pinned);
  MILLRACE_IMPORT(rocksdb_, batched_multi_get_cf);
  MILLRACE_IMPORT(rocksdb_, pinnableslice_value);
  MILLRACE_IMPORT(rocksdb_, pinnableslice_destroy);
  MILLRACE_IMPORT(rocksdb_, create_iterator);
  MILLRACE_IMPORT(rocksdb_, iter_destroy);
  MILLRACE_IMPORT(rocksdb_, iter_seek_to_first);
  MILLRACE_IMPORT(rocksdb_, iter_seek_to_last);
  MILLRACE_IMPORT(rocksdb_, iter_next);
  MILLRACE_IMPORT(rocksdb_, iter_prev);
  MILLRACE_IMPORT(rocksdb_, iter_valid);
  MILLRACE_IMPORT(rocksdb_, iter_key);
  MILLRACE_IMPORT(rocksdb_, iter_value);
  MILLRACE_IMPORT(rocksdb_, iter_get_error);
  MILLRACE_IMPORT(rocksdb_, envoptions_create);
  MILLRACE_IMPORT(rocksdb_, envoptions_destroy);
  MILLRACE_IMPORT(rocksdb_, sstfilewriter_create);
  MILLRACE_IMPORT(rocksdb_, sstfilewriter_destroy);
  MILLRACE_IMPORT(rocksdb_, sstfilewriter_open);
  MILLRACE_IMPORT(rocksdb_, sstfilewriter_put);
  MILLRACE_IMPORT(rocksdb_, sstfilewriter_delete);
  MILLRACE_IMPORT(rocksdb_, sstfilewriter_delete_range);
  MILLRACE_IMPORT(rocksdb_, sstfilewriter_finish);
  MILLRACE_IMPORT(rocksdb_, ingestexternalfileoptions_create);
  MILLRACE_IMPORT(rocksdb_, ingestexternalfileoptions_destroy);
  MILLRACE_IMPORT(rocksdb_, ingestexternalfileoptions_set_move_files);
  MILLRACE_IMPORT(rocksdb_, ingest_external_file);
};

const RocksApi& rocks() {
  static const RocksApi loaded;
  return loaded;
}

template <class T>
using RocksHandle = std::unique_ptr<T, void (*)(T*)>;

/// The last argument of a call that can fail. At the end of the statement it moves the error into a Status.
class RocksError {
 public:
  explicit RocksError(Status& status, char* text = nullptr) : status_(status), text_(text) {}
  ~RocksError() {
    if (text_ == nullptr) return;
    const std::string_view text = text_;
    const bool damaged = text.starts_with("Corruption") || text.contains("No such file");
    if (status_.ok())
      status_ = Error(damaged ? ErrorCode::corrupt : ErrorCode::io_error, fmt::format("RocksDB: {}", text));
    rocks().free(text_);
  }
  operator char**() { return &text_; }

 private:
  Status& status_;
  char* text_;
};

/// Calls a getter that returns a pointer and sets a size.
template <class T>
ByteView rocks_bytes(const char* (*getter)(const T*, size_t*), const RocksHandle<T>& object) {
  size_t size = 0;
  const char* data = getter(object.get(), &size);
  return as_bytes({data, size});
}

}  // namespace

class RocksSettings {
 public:
  RocksHandle<rocksdb_options_t> database{rocks().options_create(), rocks().options_destroy};
  RocksHandle<rocksdb_options_t> batch{rocks().options_create(), rocks().options_destroy};
  RocksHandle<rocksdb_readoptions_t> read{rocks().readoptions_create(), rocks().readoptions_destroy};
  RocksHandle<rocksdb_envoptions_t> file{rocks().envoptions_create(), rocks().envoptions_destroy};
  RocksHandle<rocksdb_ingestexternalfileoptions_t> ingest{rocks().ingestexternalfileoptions_create(),
                                                          rocks().ingestexternalfileoptions_destroy};
};

namespace {

class RocksCursor final : public BackendCursor {
 public:
  RocksCursor(rocksdb_t* database, Status& status) : database_(database), status_(status) {}

  void start(ByteView from, ByteView to, ScanOrder order) override {
    gap_start_ = from_ = as_text(from);
    to_ = as_text(to);
    // The iterator points to the bounds in the options and reads them again at each seek.
    rocks().readoptions_set_iterate_lower_bound(options_.get(), from_.data(), from_.size());
    rocks().readoptions_set_iterate_upper_bound(options_.get(), to_.data(), to_.size());
    if (!iterator_) iterator_.reset(rocks().create_iterator(database_, options_.get()));
    ascending_ = order == ScanOrder::ascending;
    move_ = ascending_ ? rocks().iter_seek_to_first : rocks().iter_seek_to_last;
  }

  bool resume(ByteView from, ByteView to) override {
    if (!ascending_ || !iterator_ || as_text(to) != to_ || as_text(from) < gap_start_) return false;
    if (rocks().iter_valid(iterator_.get()) && as_text(key()) < as_text(from)) return false;
    move_ = nullptr;
    return true;
  }

  std::optional<Pair> next() override {
    if (move_ == rocks().iter_next) gap_start_.assign(as_text(key())).push_back('\0');
    if (move_ != nullptr) move_(iterator_.get());
    move_ = ascending_ ? rocks().iter_next : rocks().iter_prev;
    if (rocks().iter_valid(iterator_.get())) return Pair{key(), rocks_bytes(rocks().iter_value, iterator_)};
    rocks().iter_get_error(iterator_.get(), RocksError(status_));
    return std::nullopt;
  }

 private:
  ByteView key() const { return rocks_bytes(rocks().iter_key, iterator_); }

  rocksdb_t* database_;
  Status& status_;
  std::string from_;
  std::string to_;
  std::string gap_start_;  // in an ascending scan, no key exists from here up to that of the iterator
  RocksHandle<rocksdb_readoptions_t> options_{rocks().readoptions_create(), rocks().readoptions_destroy};
  RocksHandle<rocksdb_iterator_t> iterator_{nullptr, rocks().iter_destroy};
  bool ascending_ = true;
  void (*move_)(rocksdb_iterator_t*) = nullptr;
};

class RocksBackend final : public StateBackend {
 public:
  RocksBackend(std::shared_ptr<RocksSettings> settings, std::string path, std::function<Status()> has_room)
      : settings_(std::move(settings)),
        path_(std::move(path)),
        batch_path_(path_ + "/batch"),
        has_room_(std::move(has_room)) {
    std::error_code error;
    if (std::filesystem::exists(path_ + "/CURRENT", error))
      open_database();
    else if (!error)
      clear();  // what is left of an interrupted creation or deletion
    note(error, "read");
  }
  ~RocksBackend() override {
    if (status_.code() == ErrorCode::corrupt) clear();
  }

  std::optional<ByteView> get(ByteView key) override {
    if (!database_) return std::nullopt;
    value_.reset(rocks().get_pinned(database_.get(), settings_->read.get(), as_text(key).data(), key.size(),
                                    RocksError(status_)));
    if (!value_) return std::nullopt;
    return rocks_bytes(rocks().pinnableslice_value, value_);
  }
  void get_each(std::span<const ByteView> keys, const std::function<void(size_t, ByteView)>& found) override {
    if (!database_) return;
    std::array<const char*, kKeysMax> starts{};
    std::array<size_t, kKeysMax> sizes{};
    std::array<rocksdb_pinnableslice_t*, kKeysMax> values{};
    std::array<char*, kKeysMax> errors{};
    for (size_t i = 0; i < keys.size(); ++i) {
      starts[i] = as_text(keys[i]).data();
      sizes[i] = keys[i].size();
    }
    rocks().batched_multi_get_cf(database_.get(), settings_->read.get(), family_.get(), keys.size(),
                                 starts.data(), sizes.data(), values.data(), errors.data(), true);
    for (size_t i = 0; i < keys.size(); ++i) {
      const RocksError error(status_, errors[i]);
      value_.reset(values[i]);
      if (value_) found(i, rocks_bytes(rocks().pinnableslice_value, value_));
    }
  }
  std::unique_ptr<BackendCursor> cursor() override {
    ASSERT(database_ != nullptr);
    return std::make_unique<RocksCursor>(database_.get(), status_);
  }

  void put(ByteView key, std::optional<ByteView> value) override {
    if (!open_batch()) return;
    if (value)
      rocks().sstfilewriter_put(batch_.get(), as_text(key).data(), key.size(), as_text(*value).data(),
                                value->size(), RocksError(status_));
    else
      rocks().sstfilewriter_delete(batch_.get(), as_text(key).data(), key.size(), RocksError(status_));
  }
  void erase(ByteView from, ByteView to) override {
    if (!open_batch()) return;
    rocks().sstfilewriter_delete_range(batch_.get(), as_text(from).data(), from.size(), as_text(to).data(),
                                       to.size(), RocksError(status_));
  }

  // The batch is a finished SST file, which RocksDB takes over whole or not at all. So a checkpoint is atomic
  // without a write-ahead log.
  void commit() override {
    value_.reset();
    if (status_.ok()) rocks().sstfilewriter_finish(batch_.get(), RocksError(status_));
    batch_.reset();
    if (status_.ok()) status_ = has_room_();
    if (!status_.ok()) return remove(batch_path_);
    const char* file = batch_path_.c_str();
    rocks().ingest_external_file(database_.get(), &file, 1, settings_->ingest.get(), RocksError(status_));
    char* files = rocks().property_value(database_.get(), "rocksdb.num-files-at-level0");
    if (files != nullptr && parse_integer<int>(files) >= kLevel0FilesMax)
      rocks().compact_range(database_.get(), nullptr, 0, nullptr, 0);
    rocks().free(files);
  }

  void clear() override {
    value_.reset();
    batch_.reset();
    family_.reset();
    database_.reset();
    remove(path_);
  }

 private:
  void open_database() {
    try {
      const char* name = "default";
      const rocksdb_options_t* options = settings_->database.get();
      rocksdb_column_family_handle_t* family = nullptr;
      database_.reset(rocks().open_column_families(options, path_.c_str(), 1, &name, &options, &family,
                                                   RocksError(status_)));
      family_.reset(family);
    } catch (const std::system_error& refused) {  // the first database starts the background threads
      note(refused.code(), "start a thread for");
    }
  }

  bool open_batch() {
    if (batch_ || !status_.ok()) return status_.ok();
    if (status_ = has_room_(); !status_.ok()) return false;
    if (!database_) {
      std::error_code error;
      std::filesystem::create_directories(path_, error);
      note(error, "create");
      open_database();
    }
    // After a crash the name may still be a hard link to an ingested file, which must not be overwritten.
    remove(batch_path_);
    if (!status_.ok()) return false;
    batch_.reset(rocks().sstfilewriter_create(settings_->file.get(), settings_->batch.get()));
    rocks().sstfilewriter_open(batch_.get(), batch_path_.c_str(), RocksError(status_));
    return status_.ok();
  }

  void remove(const std::string& path) {
    std::error_code error;
    std::filesystem::remove_all(path, error);
    note(error, "remove");
  }
  void note(std::error_code error, std::string_view what) {
    if (error && status_.ok()) status_ = io::posix_error(error.value(), what, path_);
  }

  std::shared_ptr<RocksSettings> settings_;
  std::string path_;
  std::string batch_path_;
  std::function<Status()> has_room_;
  RocksHandle<rocksdb_t> database_{nullptr, rocks().close};
  RocksHandle<rocksdb_column_family_handle_t> family_{nullptr, rocks().column_family_handle_destroy};
  RocksHandle<rocksdb_sstfilewriter_t> batch_{nullptr, rocks().sstfilewriter_destroy};
  RocksHandle<rocksdb_pinnableslice_t> value_{nullptr, rocks().pinnableslice_destroy};
};

}  // namespace

Result<std::shared_ptr<RocksSettings>> load_rocksdb(size_t block_cache_bytes) {
  TRY(rocks().library.status());
  auto settings = std::make_shared<RocksSettings>();
  rocks().ingestexternalfileoptions_set_move_files(settings->ingest.get(), 1);
  const RocksHandle<rocksdb_options_t> defaults(rocks().options_create(), rocks().options_destroy);
  rocksdb_logger_t logger{std::make_shared<SilentRocksLogger>()};
  for (const auto& [options, layout] :
       {std::pair{settings->database.get(), kCompactedLayout}, {settings->batch.get(), kBatchLayout}}) {
    const std::string text = fmt::format(kRocksOptions, block_cache_bytes, layout);
    Status parsed;
    rocks().get_options_from_string(defaults.get(), text.c_str(), options, RocksError(parsed));
    TRY(parsed);
    rocks().options_set_info_log(options, &logger);
  }
  return settings;
}

std::unique_ptr<StateBackend> open_rocks_backend(std::shared_ptr<RocksSettings> settings, std::string path,
                                                 std::function<Status()> has_room) {
  return std::make_unique<RocksBackend>(std::move(settings), std::move(path), std::move(has_room));
}

}  // namespace millrace::streams
