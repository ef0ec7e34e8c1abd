#include "sim/world/inode.h"

#include <utility>

#include "io/disk.h"

namespace millrace::sim {

void Inode::apply(Children& children, const NameChange& change) {
  switch (change.kind) {
    case NameChange::Kind::create:
      children[change.name] = change.inode;
      break;
    case NameChange::Kind::remove:
      children.erase(change.name);
      break;
    case NameChange::Kind::rename: {
      const auto it = children.find(change.name);
      if (it == children.end()) break;
      std::shared_ptr<Inode> moved = it->second;
      children.erase(it);
      children[change.to] = std::move(moved);
      break;
    }
  }
}

void Inode::change(NameChange name_change) {
  apply(children_, name_change);
  pending_names_.push_back(std::move(name_change));
}

void Inode::sync_names() {
  for (const NameChange& c : pending_names_) apply(durable_children_, c);
  pending_names_.clear();
}

std::shared_ptr<Inode> Inode::mount(const std::string& name, size_t device) {
  std::shared_ptr<Inode>& child = children_[name];
  if (!child) child = std::make_shared<Inode>(true, device);
  child->device_ = device;
  durable_children_[name] = child;
  return child;
}

void Inode::lose_child(const std::string& name) {
  children_.erase(name);
  durable_children_.erase(name);
}

void Inode::lose_children() {
  children_.clear();
  durable_children_.clear();
  pending_names_.clear();
}

void Inode::copy_from(const Inode& other) {
  lose_children();
  content_ = other.content_;
  content_.sync();
  for (const auto& [name, child] : other.children_) {
    const auto copy = std::make_shared<Inode>(child->is_directory_, device_);
    copy->copy_from(*child);
    children_[name] = durable_children_[name] = copy;
  }
}

void Inode::cut_power(bool lossless, Dice& dice, DiskCounters& counters, std::set<Inode*>& seen) {
  if (!seen.insert(this).second) return;
  if (!is_directory_) return content_.cut_power(lossless, dice, counters);
  const size_t changes = pending_names_.size();
  const uint64_t roll = dice.below(100);
  const size_t kept = lossless || roll < 35 ? changes : roll < 65 ? 0 : dice.index(changes + 1);
  for (size_t i = 0; i < changes; ++i) {
    const NameChange& c = pending_names_[i];
    if (i < kept) {
      apply(durable_children_, c);
      continue;
    }
    ++counters.names_rolled_back;
    if (c.kind == NameChange::Kind::rename) ++counters.renames_rolled_back;
  }
  pending_names_.clear();
  children_ = durable_children_;
  for (const auto& [name, child] : children_) child->cut_power(lossless, dice, counters, seen);
}

void Inode::evict_all() {
  content_.evict();
  for (const auto& [name, child] : children_) child->evict_all();
}

uint64_t Inode::total_bytes() const {
  uint64_t bytes = content_.data().size();
  for (const auto& [name, child] : children_) bytes += child->total_bytes();
  return bytes;
}

void Inode::list_files(const std::string& path, std::vector<std::string>& out) const {
  for (const auto& [name, child] : children_) {
    const std::string full = io::join_path(path, name);
    if (child->is_directory_) {
      child->list_files(full, out);
    } else {
      out.push_back(full);
    }
  }
}

}  // namespace millrace::sim
