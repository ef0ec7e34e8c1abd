// What a request leads to: a response with the records that must be written first, or a refusal.
#pragma once

#include "platform/registry/records.h"

namespace millrace::registry {

/// The error_code of a response. Its first three digits are the HTTP status.
enum class Code : int32_t {
  bad_request = 400,
  not_signed = 401,  ///< only between instances
  not_found = 404,
  not_the_writer = 421,  ///< only between instances
  forbidden = 40301,
  subject_not_found = 40401,
  version_not_found = 40402,
  schema_not_found = 40403,
  subject_soft_deleted = 40404,
  subject_not_soft_deleted = 40405,
  version_soft_deleted = 40406,
  version_not_soft_deleted = 40407,
  config_not_set = 40408,
  mode_not_set = 40409,
  incompatible_schema = 40901,
  invalid_schema = 42201,
  invalid_version = 42202,
  invalid_compatibility = 42203,
  invalid_mode = 42204,
  not_permitted = 42205,
  reference_exists = 42206,
  id_mismatch = 42207,
  invalid_subject = 42208,
  schema_too_large = 42209,
  invalid_rule_set = 42210,
  context_not_empty = 42211,
  store_error = 50001,
  timeout = 50002,
  forwarding_failed = 50003,
  no_writer = 50004,
  loading = 50301,
};

struct Refusal {
  Code code;
  std::string message;

  int number() const { return static_cast<int>(code); }
  int status() const { return number() < 1000 ? number() : number() / 100; }
};

/// As Result<T>, with a Refusal as the error. Works with TRY and TRY_ASSIGN.
template <class T = std::monostate>
class [[nodiscard]] Checked {
 public:
  Checked() = default;
  Checked(T result) : value_(std::move(result)) {}
  Checked(Refusal refusal) : refusal_(std::move(refusal)) {}

  bool ok() const { return !refusal_; }
  T value() && {
    ASSERT(ok());
    return std::move(value_);
  }
  const T* operator->() const {
    ASSERT(ok());
    return &value_;
  }
  const Refusal& error() const {
    ASSERT(!ok());
    return *refusal_;
  }
  /// For TRY.
  const Refusal& release_error() const { return error(); }

 private:
  T value_{};
  std::optional<Refusal> refusal_;
};

struct Answer {
  std::string body{};             ///< empty: the status is 204
  std::vector<Record> records{};  ///< written as one batch: all or none
};

using Outcome = Checked<Answer>;

}  // namespace millrace::registry
