#include "sim/world/disk.h"

#include <algorithm>
#include <functional>

#include "base/binary/crc32c.h"
#include "base/binary/endian.h"
#include "base/binary/zeros.h"
#include "log/directory/tail_index.h"

namespace millrace::sim {

namespace {

constexpr uint64_t kReadAhead = 128 * 1024;

std::string leaf_of(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

Status no_power(const std::string& path) {
  return Error(ErrorCode::io_error, path + ": power is out");
}

bool is_under(const std::string& path, const std::string& directory) {
  return path.size() > directory.size() && path.starts_with(directory) &&
         (directory == "/" || path[directory.size()] == '/');
}

}  // namespace

class SimDisk::SimMapping final : public io::Mapping {
 public:
  SimMapping(SimDisk& disk, std::string path, std::shared_ptr<Inode> inode)
      : disk_(disk), path_(std::move(path)), inode_(std::move(inode)), generation_(disk.generation_) {}

  Result<uint32_t> store(uint64_t position, ByteView bytes, uint32_t crc) override {
    if (generation_ != disk_.generation_) return Error(ErrorCode::io_error, path_ + ": of an earlier life");
    TRY(disk_.store_mapped(*inode_, path_, position, bytes));
    return crc32c(bytes, crc);
  }
  Status store_atomically(uint64_t position, uint64_t number) override {
    std::array<uint8_t, sizeof(number)> bytes{};
    store_be(bytes.data(), number);
    TRY(store(position, bytes, 0));
    return {};
  }
  Status load(uint64_t position, MutableByteView out) const override {
    std::ranges::copy(view(position, out.size()), out.begin());
    return {};
  }
  ByteView view(uint64_t position, size_t length) const override {
    ASSERT(position + length <= inode_->content().data().size());
    return ByteView(inode_->content().data()).subspan(static_cast<size_t>(position), length);
  }
  Status check_write_back() const override { return {}; }

 private:
  SimDisk& disk_;
  const std::string path_;
  const std::shared_ptr<Inode> inode_;
  const uint64_t generation_;
};

class SimDisk::SimFile final : public io::File {
 public:
  SimFile(SimDisk& disk, std::string path, std::shared_ptr<Inode> inode, bool direct = false)
      : disk_(disk),
        path_(std::move(path)),
        inode_(std::move(inode)),
        generation_(disk.generation_),
        direct_(direct) {}

  Result<size_t> read_at(uint64_t position, MutableByteView out) const override {
    if (is_dead()) return dead();
    return disk_.read(*inode_, path_, position, out);
  }
  Result<std::optional<size_t>> read_at_cached(uint64_t position, MutableByteView out) const override {
    if (is_dead()) return dead();
    if (disk_.dice_.percent(10) ||
        !(disk_.bugs.cold_unverified || inode_->content().is_cached(position, out.size())))
      return std::optional<size_t>();
    TRY_ASSIGN(const size_t got, disk_.read(*inode_, path_, position, out));
    return std::optional<size_t>(got);
  }
  Status write_at(uint64_t position, std::span<const ByteView> pieces) override {
    if (is_dead()) return dead();
    if (!direct_) return disk_.write(*inode_, path_, position, pieces);
    TRY(disk_.write_direct(*inode_, path_, position, pieces));
    if (disk_.bugs.skip_durable_write) return {};
    ++disk_.counters.durable_writes;
    return sync();
  }
  using File::write_at;
  Status truncate(uint64_t size) override {
    if (is_dead()) return dead();
    return disk_.truncate(*inode_, path_, size);
  }
  Status sync() override {
    if (is_dead()) return dead();
    // As in the real disk: a second protection against syncing again after a failure.
    if (sync_failed_) return Error(ErrorCode::io_error, path_ + ": an earlier sync failed");
    Status synced = disk_.sync(*inode_, path_);
    sync_failed_ = !synced.ok();
    return synced;
  }
  bool reserve(uint64_t size) override { return !is_dead() && disk_.reserve(*inode_, path_, size); }
  Result<io::DirectFile> open_direct() override {
    if (is_dead()) return dead();
    if (!disk_.direct_writes) return Error(ErrorCode::invalid_argument, path_ + ": no direct writes");
    if (std::optional<Error> error = disk_.refuses(DiskCall::open, inode_->device(), path_)) return *error;
    return io::DirectFile{std::make_shared<SimFile>(disk_, path_, inode_, true), FileContent::kSector};
  }
  Result<std::unique_ptr<io::Mapping>> map() override {
    if (is_dead()) return dead();
    return std::unique_ptr<io::Mapping>(std::make_unique<SimMapping>(disk_, path_, inode_));
  }
  Result<uint64_t> size() const override {
    if (is_dead()) return dead();
    return uint64_t{inode_->content().data().size()};
  }
  const std::string& path() const override { return path_; }
  const Inode& inode() const { return *inode_; }

 private:
  bool is_dead() const { return generation_ != disk_.generation_; }
  Error dead() const { return Error(ErrorCode::io_error, path_ + ": of an earlier life"); }

  SimDisk& disk_;
  const std::string path_;
  const std::shared_ptr<Inode> inode_;
  const uint64_t generation_;
  const bool direct_;
  bool sync_failed_ = false;
};

class SimDisk::Lock final : public io::DirectoryLock {
 public:
  Lock(SimDisk& disk, std::string path)
      : disk_(disk), path_(std::move(path)), generation_(disk.generation_) {}
  ~Lock() override {
    if (generation_ == disk_.generation_) disk_.locks_.erase(path_);
  }

 private:
  SimDisk& disk_;
  const std::string path_;
  const uint64_t generation_;
};

// --- devices and power ---

void SimDisk::add_device(const std::string& root) {
  std::shared_ptr<Inode> at = root_;
  for (size_t from = 1; from <= root.size();) {
    const size_t slash = std::min(root.find('/', from), root.size());
    at = at->mount(root.substr(from, slash - from), devices_.size());
    from = slash + 1;
  }
  Device device;
  device.root = root;
  devices_.push_back(std::move(device));
}

std::shared_ptr<Inode> SimDisk::find(const std::string& path) const {
  std::shared_ptr<Inode> at = root_;
  for (size_t from = 1; from < path.size();) {
    if (!at->is_directory()) return nullptr;
    const size_t slash = std::min(path.find('/', from), path.size());
    const auto it = at->children().find(path.substr(from, slash - from));
    if (it == at->children().end()) return nullptr;
    at = it->second;
    from = slash + 1;
  }
  return at;
}

void SimDisk::clear_faults() {
  bool flipped = false;
  for (Device& d : devices_) {
    d.capacity = UINT64_MAX;
    d.errors = d.no_space = {};
    flipped = flipped || d.read_flip > 0;
    d.read_flip = d.syncs_until_error = 0;
    d.dead = false;
  }
  if (flipped) evict_all();
}

size_t SimDisk::device_of(const std::string& path) const {
  for (size_t i = 0; i < devices_.size(); ++i) {
    if (path == devices_[i].root || is_under(path, devices_[i].root)) return i;
  }
  return 0;
}

Error SimDisk::refused(const std::string& path, std::string_view what) const {
  Error error(ErrorCode::io_error, path + ": " + std::string(what));
  if (watch_) watch_(path, error);
  return error;
}

std::optional<Error> SimDisk::refuses(DiskCall call, size_t device, const std::string& path,
                                      bool needs_space) {
  if (devices_.empty()) return std::nullopt;
  const Device& d = devices_[device];
  const auto i = static_cast<size_t>(call);
  if (d.dead || dice_.per_million(d.errors[i])) {
    ++counters.refused[i];
    if (call == DiskCall::write) ++counters.write_errors;
    errors_met_ = errors_met_ || call == DiskCall::write;
    return refused(path, "input/output error");
  }
  if (needs_space && dice_.per_million(d.no_space[i])) {
    ++counters.without_room[i];
    return Error(ErrorCode::no_space, path + ": no space left");
  }
  return std::nullopt;
}

bool SimDisk::powered() {
  if (changes_until_cut_ == 1) power_out_ = true;
  if (changes_until_cut_ > 0) --changes_until_cut_;
  return !power_out_;
}

void SimDisk::kill_process() {
  ++counters.process_kills;
  ++generation_;
  watch_ = nullptr;
  changes_until_cut_ = 0;
  jobs_.cancel_all();
  locks_.clear();
  for (size_t i = 0; bugs.private_mapping && i < devices_.size(); ++i)
    fill_with(io::join_path(devices_[i].root, log::kTailBufferName), 0);
}

void SimDisk::power_cycle() {
  ASSERT(keeps_durable_bytes);
  kill_process();
  --counters.process_kills;
  ++counters.power_cuts;
  power_out_ = false;
  errors_met_ = false;
  const bool lossless = dice_.percent(10);
  if (lossless) ++counters.lossless_cuts;
  std::set<Inode*> seen;
  root_->cut_power(lossless, dice_, counters, seen);
  for (Device& d : devices_) {
    const std::shared_ptr<Inode> top = find(d.root);
    d.used = top ? top->total_bytes() : 0;
  }
}

void SimDisk::give_back(const Inode& inode) {
  if (!devices_.empty()) devices_[inode.device()].used -= inode.content().data().size();
}

// --- bytes ---

void SimDisk::store(Inode& inode, ByteChange change) {
  scheduler_.note(change.position);
  scheduler_.note_bytes(change.bytes);
  const size_t before = inode.content().data().size();
  inode.content().store(std::move(change));
  if (!devices_.empty()) devices_[inode.device()].used += inode.content().data().size() - before;
}

Status SimDisk::write(Inode& inode, const std::string& path, uint64_t position,
                      std::span<const ByteView> pieces) {
  Bytes bytes;
  for (const ByteView piece : pieces) bytes.insert(bytes.end(), piece.begin(), piece.end());
  const bool had_power = !power_out_;
  if (!powered()) {
    if (!had_power || bytes.empty()) return no_power(path);
    // The write that was running when power failed.
    bytes.resize(inode.content().whole_sectors(position, dice_.index(bytes.size() + 1)));
    store(inode, {position, std::move(bytes), false});
    return no_power(path);
  }
  if (bytes.empty()) return {};
  Device& device = devices_[inode.device()];
  const bool reserved = position + bytes.size() <= inode.content().reserved();
  if (std::optional<Error> error = refuses(DiskCall::write, inode.device(), path, !reserved)) {
    if (error->code == ErrorCode::no_space) {
      ++counters.short_writes;
      errors_met_ = true;
    }
    bytes.resize(inode.content().whole_sectors(position, dice_.index(bytes.size())));
    store(inode, {position, std::move(bytes), false});
    if (bugs.swallow_write_error) return {};
    return *error;
  }
  if (path.ends_with("commit-file") && bytes.size() > 8 &&
      ((bugs.forget_caps && bytes[8] == 2) || (bugs.forget_starts && bytes[8] == 3))) {
    bytes[8] = 9;  // an unknown kind of frame
  }
  const uint64_t end = std::max<uint64_t>(inode.content().data().size(), position + bytes.size());
  const uint64_t growth = end - inode.content().data().size();
  const uint64_t room = device.capacity - std::min(device.capacity, device.used);
  if (growth > room && !reserved) {
    // A full disk stores what fits, then refuses.
    ++counters.short_writes;
    bytes.resize(static_cast<size_t>(bytes.size() - std::min<uint64_t>(bytes.size(), growth - room)));
    store(inode, {position, std::move(bytes), false});
    if (bugs.swallow_no_space) return {};
    return Error(ErrorCode::no_space, path + ": no space left");
  }
  if (bugs.flip_on_write && dice_.below(200) == 0)
    bytes[dice_.index(bytes.size())] ^= static_cast<uint8_t>(1u << dice_.below(8));
  if (bugs.misdirected_write && position >= FileContent::kSector && dice_.below(50) == 0)
    position -= FileContent::kSector;
  store(inode, {position, std::move(bytes), false});
  return {};
}

Status SimDisk::write_direct(Inode& inode, const std::string& path, uint64_t position,
                             std::span<const ByteView> pieces) {
  ASSERT(position % FileContent::kSector == 0);
  uint64_t end = position;
  for (const ByteView piece : pieces) {
    ASSERT(piece.size() % FileContent::kSector == 0);
    end += piece.size();
  }
  TRY(write(inode, path, position, pieces));
  ++counters.direct_writes;
  inode.content().evict(position, end);
  return {};
}

Status SimDisk::store_mapped(Inode& inode, const std::string& path, uint64_t position, ByteView bytes) {
  ASSERT(position + bytes.size() <= inode.content().data().size());
  if (!powered()) return no_power(path);
  if (std::optional<Error> error = refuses(DiskCall::write, inode.device(), path, false)) return *error;
  ++counters.mapped_stores;
  store(inode, {position, to_bytes(bytes), false});
  return {};
}

// Reserved blocks do not count as used. The commit file gets none, so that its writes meet a full disk.
bool SimDisk::reserve(Inode& inode, const std::string& path, uint64_t size) {
  if (power_out_ || path.ends_with("commit-file")) return false;
  if (bugs.false_reservation) return true;
  const Device& device = devices_[inode.device()];
  const uint64_t growth = size - std::min<uint64_t>(size, inode.content().data().size());
  if (device.dead || growth > device.capacity - std::min(device.capacity, device.used) ||
      dice_.per_million(device.no_space[static_cast<size_t>(DiskCall::write)]))
    return false;
  inode.content().reserve(size);
  return true;
}

Status SimDisk::truncate(Inode& inode, const std::string& path, uint64_t size) {
  if (!powered()) return no_power(path);
  if (std::optional<Error> error = refuses(DiskCall::truncate, inode.device(), path)) return *error;
  if (bugs.skip_truncate && path.ends_with(".log")) return {};
  if (const Bytes& data = inode.content().data();
      bugs.keep_zeros && path.ends_with(".log") && size < data.size() &&
      is_all_zeros(ByteView(data).subspan(static_cast<size_t>(size))))
    return {};
  store(inode, {size, {}, true});
  return {};
}

Status SimDisk::sync(Inode& inode, const std::string& path) {
  if (!powered()) return no_power(path);
  if (bugs.skip_file_sync) return {};
  if (bugs.skip_small_file_sync && path.ends_with(".tmp")) return {};
  if (bugs.skip_tail_index_sync && path.ends_with(log::kTailIndexName)) return {};
  Device& device = devices_[inode.device()];
  const bool chosen = device.syncs_until_error == 1;
  if (device.syncs_until_error > 0) --device.syncs_until_error;
  std::optional<Error> error = refuses(DiskCall::sync, inode.device(), path);
  if (chosen || error) {
    ++counters.sync_errors;
    errors_met_ = true;
    inode.content().fail_sync(dice_, counters);
    if (bugs.swallow_sync_error) return {};
    return error ? *error : refused(path, "sync failed");
  }
  if (!keeps_durable_bytes) inode.content().drop_changes();
  inode.content().sync();
  return {};
}

Result<size_t> SimDisk::read(Inode& inode, const std::string& path, uint64_t position, MutableByteView out) {
  if (power_out_) return Error(ErrorCode::io_error, path + ": power is out");
  if (position >= inode.content().data().size()) return size_t{0};
  const size_t count =
      std::min<size_t>(out.size(), inode.content().data().size() - static_cast<size_t>(position));
  const bool from_medium = !bugs.cold_unverified && !inode.content().is_cached(position, count);
  const Device& device = devices_[inode.device()];
  if (from_medium) {
    if (std::optional<Error> error = refuses(DiskCall::read, inode.device(), path)) {
      ++counters.read_errors;
      return *error;
    }
    if (inode.content().has_lost_sector(position, count)) {
      ++counters.read_errors;
      const std::string what = path + ": unreadable sector";
      if (watch_) watch_(path, Error(ErrorCode::corrupt, what));
      return Error(ErrorCode::io_error, what);
    }
    const uint64_t ahead = position + count + kReadAhead;
    inode.content().cache(position, ahead);
    if (dice_.per_million(device.read_flip)) {
      // The bit flips on the way into the page cache and stays wrong there, maybe in a part that was only
      // read ahead.
      const uint64_t end = std::min<uint64_t>(ahead, inode.content().data().size());
      const uint64_t at = position + dice_.below(end - position);
      const auto mask = static_cast<uint8_t>(1u << dice_.below(8));
      if (!before_read_flip || before_read_flip(path, at, mask)) {
        ++counters.read_flips;
        inode.content().flip_in_cache(at, mask);
      }
    }
  }
  std::copy_n(inode.content().data().begin() + static_cast<std::ptrdiff_t>(position), count, out.begin());
  if (bugs.stale_read && count > 0 && dice_.below(200) == 0) std::fill_n(out.begin(), count, uint8_t{0});
  return count;
}

std::optional<Bytes> SimDisk::cached_content(const io::File& file, uint64_t position, size_t length) const {
  Bytes out;
  while (out.size() < length) {
    const io::ByteSource source = file.source_of(position + out.size(), length - out.size());
    ByteView bytes = source.memory.view();
    if (source.file != nullptr) {
      const ByteView all = static_cast<const SimFile&>(*source.file).inode().content().data();
      if (position + out.size() + source.length > all.size()) return std::nullopt;
      bytes = all.subspan(static_cast<size_t>(position) + out.size(), source.length);
    }
    out.insert(out.end(), bytes.begin(), bytes.end());
  }
  return out;
}

// --- damage ---

void SimDisk::replace_all() {
  ASSERT(locks_.empty());
  clear_faults();
  errors_met_ = false;
  for (size_t i = 0; i < devices_.size(); ++i) replace(i);
}

void SimDisk::replace(size_t device) {
  ASSERT(locks_.empty());
  Device& d = devices_[device];
  const std::shared_ptr<Inode> top = find(d.root);
  ASSERT(top != nullptr);
  top->lose_children();
  d.used = 0;
}

std::shared_ptr<Inode> SimDisk::copy(size_t device) const {
  const auto made = std::make_shared<Inode>(true, device);
  made->copy_from(top(device));
  return made;
}

void SimDisk::restore(size_t device, const Inode& copy) {
  ASSERT(locks_.empty());
  find(devices_[device].root)->copy_from(copy);
  devices_[device].used = copy.total_bytes();
}

void SimDisk::flip_bit(const std::string& path, uint64_t position, uint32_t bit) {
  const std::shared_ptr<Inode> inode = find(path);
  if (!inode) return;
  ++counters.bits_flipped;
  const auto mask = static_cast<uint8_t>(1u << (bit % 8));
  inode->content().flip_on_medium(position, mask);
}

bool SimDisk::is_rotten(const std::string& path) const {
  const std::shared_ptr<Inode> inode = find(path);
  return inode && inode->content().is_rotten();
}

void SimDisk::evict(const std::string& path) {
  const std::shared_ptr<Inode> inode = find(path);
  if (!inode || inode->is_directory() || inode->content().is_dirty()) return;
  ++counters.evictions;
  inode->content().evict();
}

void SimDisk::evict_all() {
  root_->evict_all();
}

void SimDisk::cut_file(const std::string& path, uint64_t size) {
  const std::shared_ptr<Inode> inode = find(path);
  if (!inode || inode->is_directory()) return;
  ++counters.files_cut;
  inode->content().cut(size);
}

void SimDisk::fill_with(const std::string& path, uint8_t byte) {
  const std::shared_ptr<Inode> inode = find(path);
  if (!inode || inode->is_directory()) return;
  inode->content().fill_with(byte);
}

void SimDisk::lose_file(const std::string& path) {
  const std::shared_ptr<Inode> directory = find(io::parent_path(path));
  if (!directory) return;
  ++counters.files_lost;
  directory->lose_child(leaf_of(path));
}

void SimDisk::lose_sector(const std::string& path, uint64_t position) {
  const std::shared_ptr<Inode> inode = find(path);
  if (!inode) return;
  ++counters.sectors_lost;
  inode->content().lose_sector(position);
}

std::vector<std::string> SimDisk::files_under(const std::string& directory) const {
  std::vector<std::string> out;
  const std::shared_ptr<Inode> inode = find(directory);
  if (inode && inode->is_directory()) inode->list_files(directory, out);
  return out;
}

const Bytes* SimDisk::content(const std::string& path) const {
  const std::shared_ptr<Inode> inode = find(path);
  return inode && !inode->is_directory() ? &inode->content().data() : nullptr;
}

const Bytes* SimDisk::durable_content(const std::string& path) const {
  const std::shared_ptr<Inode> directory = find(io::parent_path(path));
  if (!directory) return nullptr;
  const auto it = directory->durable_children().find(leaf_of(path));
  return it == directory->durable_children().end() || it->second->is_directory()
             ? nullptr
             : &it->second->content().durable();
}

// --- names ---

Result<std::shared_ptr<io::File>> SimDisk::open(const std::string& path, io::OpenMode mode) {
  if (power_out_) return Error(ErrorCode::io_error, path + ": power is out");
  std::shared_ptr<Inode> inode = find(path);
  if (inode && inode->is_directory()) return Error(ErrorCode::io_error, path + " is a directory");
  const bool must_exist = mode == io::OpenMode::read || mode == io::OpenMode::write;
  if (!inode && must_exist) return Error(ErrorCode::not_found, path);
  if (inode && mode == io::OpenMode::create_new) return Error(ErrorCode::already_exists, path);
  if (!inode) {
    const std::shared_ptr<Inode> directory = find(io::parent_path(path));
    if (!directory || !directory->is_directory()) return Error(ErrorCode::not_found, path);
    if (!powered()) return Error(ErrorCode::io_error, path + ": power is out");
    if (std::optional<Error> error = refuses(DiskCall::create, device_of(path), path)) return *error;
    inode = std::make_shared<Inode>(false, device_of(path));
    directory->change({Inode::NameChange::Kind::create, leaf_of(path), {}, inode});
  } else if (std::optional<Error> error = refuses(DiskCall::open, inode->device(), path)) {
    return *error;
  }
  return std::shared_ptr<io::File>(std::make_shared<SimFile>(*this, path, inode));
}

// Only within one directory: no caller moves a file to another one.
Status SimDisk::rename(const std::string& from, const std::string& to) {
  if (power_out_) return no_power(from);
  ASSERT(io::parent_path(from) == io::parent_path(to));
  if (!find(from)) return Error(ErrorCode::not_found, from);
  if (!powered()) return no_power(from);
  if (std::optional<Error> error = refuses(DiskCall::rename, device_of(from), from)) return *error;
  if (bugs.keep_old_epochs && to.ends_with("/leader-epoch-checkpoint") && find(to)) return {};
  if (bugs.keep_old_checkpoints && to.contains("-offset-checkpoint") && find(to)) return {};
  if (const std::shared_ptr<Inode> old = find(to)) give_back(*old);
  find(io::parent_path(from))->change({Inode::NameChange::Kind::rename, leaf_of(from), leaf_of(to), nullptr});
  return {};
}

Status SimDisk::remove(const std::string& path) {
  if (power_out_) return no_power(path);
  const std::shared_ptr<Inode> inode = find(path);
  if (!inode) return Error(ErrorCode::not_found, path);
  if (inode->is_directory()) return Error(ErrorCode::io_error, path + " is a directory");
  if (bugs.keep_clean_marker && path.ends_with("cleanshutdown")) return {};
  if (!powered()) return no_power(path);
  if (std::optional<Error> error = refuses(DiskCall::remove, inode->device(), path)) return *error;
  give_back(*inode);
  find(io::parent_path(path))->change({Inode::NameChange::Kind::remove, leaf_of(path), {}, nullptr});
  return {};
}

Status SimDisk::remove_tree(const std::string& path) {
  if (power_out_) return no_power(path);
  const std::shared_ptr<Inode> inode = find(path);
  if (!inode) return {};
  const Inode::Children inside = inode->children();
  for (const auto& [name, child] : inside) {
    TRY(remove_tree(io::join_path(path, name)));
  }
  if (!powered()) return no_power(path);
  give_back(*inode);
  find(io::parent_path(path))->change({Inode::NameChange::Kind::remove, leaf_of(path), {}, nullptr});
  return {};
}

Status SimDisk::make_directories(const std::string& path) {
  if (power_out_) return no_power(path);
  for (size_t slash = path.find('/', 1);; slash = path.find('/', slash + 1)) {
    const std::string part = path.substr(0, slash);
    if (!find(part)) {
      if (!powered()) return no_power(path);
      if (std::optional<Error> error = refuses(DiskCall::make, device_of(path), path)) return *error;
      auto made = std::make_shared<Inode>(true, device_of(path));
      find(io::parent_path(part))
          ->change({Inode::NameChange::Kind::create, leaf_of(part), {}, std::move(made)});
    }
    if (slash == std::string::npos) return {};
  }
}

Status SimDisk::sync_directory(const std::string& path) {
  if (!powered()) return no_power(path);
  const std::shared_ptr<Inode> directory = find(path);
  if (!directory) return Error(ErrorCode::not_found, path);
  if (bugs.skip_directory_sync) return {};
  if (std::optional<Error> error = refuses(DiskCall::sync_directory, device_of(path), path)) return *error;
  directory->sync_names();
  return {};
}

Result<std::vector<io::DirectoryEntry>> SimDisk::list(const std::string& path) {
  if (power_out_) return Error(ErrorCode::io_error, path + ": power is out");
  const std::shared_ptr<Inode> directory = find(path);
  if (!directory || !directory->is_directory()) return Error(ErrorCode::not_found, path);
  if (std::optional<Error> error = refuses(DiskCall::list, device_of(path), path)) return *error;
  std::vector<io::DirectoryEntry> out;
  for (const auto& [name, child] : directory->children()) out.push_back({name, child->is_directory()});
  return out;
}

bool SimDisk::exists(const std::string& path) {
  return find(path) != nullptr;
}

Result<uint64_t> SimDisk::free_bytes(const std::string& path) {
  const Device& d = devices_[device_of(path)];
  return d.capacity - std::min(d.capacity, d.used);
}

Result<uint64_t> SimDisk::total_bytes(const std::string& path) {
  return devices_[device_of(path)].capacity;
}

Result<std::unique_ptr<io::DirectoryLock>> SimDisk::lock_directory(const std::string& path) {
  if (!locks_.insert(path).second) return Error(ErrorCode::already_exists, path);
  return std::unique_ptr<io::DirectoryLock>(std::make_unique<Lock>(*this, path));
}

void SimDisk::run(io::Loop& home, std::function<void()> work, std::function<void()> done) {
  int64_t wait = dice_.between(0, timing.work_us_max);
  if (dice_.per_million(timing.slow_per_million)) {
    ++counters.slow_syncs;
    wait += dice_.between(0, timing.slow_us_max);
  }
  const int64_t tell = dice_.between(0, timing.done_us_max);
  jobs_.start(home, wait, tell, bugs.sync_before_write, std::move(work), std::move(done));
}

}  // namespace millrace::sim
