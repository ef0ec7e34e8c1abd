// Result<T>: a value or an Error. Nodiscard. Modules return errors to each other and never throw exceptions.
#pragma once

#include <new>
#include <type_traits>
#include <utility>

#include "base/assert.h"
#include "base/error.h"

namespace millrace {

// A plain union instead of std::variant, which instantiates about twenty functions for each T in each file.
template <class T>
class [[nodiscard]] Result {
 public:
  Result(T value) : value_(std::move(value)), ok_(true) {}
  Result(const Error& error) : error_(error), ok_(false) {}
  Result(Error&& error) : error_(std::move(error)), ok_(false) {}
  Result(ErrorCode code) : error_(code), ok_(false) {}
  Result(const Result& other)
    requires std::is_copy_constructible_v<T>
      : ok_(other.ok_) {
    ok_ ? void(::new (&value_) T(other.value_)) : void(::new (&error_) Error(other.error_));
  }
  Result(Result&& other) noexcept : ok_(other.ok_) {
    ok_ ? void(::new (&value_) T(std::move(other.value_)))
        : void(::new (&error_) Error(std::move(other.error_)));
  }
  /// By value, because `other` may be a part of this object.
  Result& operator=(Result other) noexcept {
    this->~Result();
    return *::new (this) Result(std::move(other));
  }
  ~Result() { ok_ ? value_.~T() : error_.~Error(); }

  bool ok() const { return ok_; }
  explicit operator bool() const { return ok_; }

  T& value() & {
    ASSERT(ok_);
    return value_;
  }
  const T& value() const& {
    ASSERT(ok_);
    return value_;
  }
  T&& value() && { return std::move(value()); }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T&& operator*() && { return std::move(value()); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

  const Error& error() const& {
    ASSERT(!ok_);
    return error_;
  }
  Error error() && { return release_error(); }
  /// For TRY: as error(), but a reference into this object.
  Error&& release_error() {
    ASSERT(!ok_);
    return std::move(error_);
  }
  ErrorCode code() const { return ok_ ? ErrorCode::none : error_.code; }

 private:
  union {
    T value_;
    Error error_;
  };
  bool ok_;
};

/// Result<void>: success, or an Error. An Error with the code `none` is a success.
template <>
class [[nodiscard]] Result<void> {
 public:
  Result() : ok_(true) {}
  Result(const Error& error);
  Result(Error&& error);
  Result(ErrorCode code);
  Result(const Result& other) : ok_(other.ok_) {
    if (!ok_) ::new (&error_) Error(other.error_);
  }
  Result(Result&& other) noexcept : ok_(other.ok_) {
    if (!ok_) ::new (&error_) Error(std::move(other.error_));
  }
  Result& operator=(Result other) noexcept {
    this->~Result();
    return *::new (this) Result(std::move(other));
  }
  ~Result() {
    if (!ok_) error_.~Error();
  }

  bool ok() const { return ok_; }
  explicit operator bool() const { return ok_; }
  const Error& error() const& {
    ASSERT(!ok_);
    return error_;
  }
  Error error() && { return release_error(); }
  Error&& release_error() {
    ASSERT(!ok_);
    return std::move(error_);
  }
  ErrorCode code() const { return ok_ ? ErrorCode::none : error_.code; }

 private:
  union {
    Error error_;
  };
  bool ok_;
};

using Status = Result<void>;

}  // namespace millrace

/// Returns the Error of a failed Result/Status from the enclosing function. Not for coroutines.
#define TRY(expression)                                        \
  do {                                                         \
    auto try_result_ = (expression);                           \
    if (!try_result_.ok()) return try_result_.release_error(); \
  } while (false)

#define MILLRACE_CONCAT_(a, b) a##b
#define MILLRACE_CONCAT(a, b) MILLRACE_CONCAT_(a, b)
/// TRY_ASSIGN(auto x, f()): x = value of f(), or return its Error.
#define TRY_ASSIGN(declaration, expression) \
  TRY_ASSIGN_(MILLRACE_CONCAT(try_result_, __LINE__), declaration, expression)
#define TRY_ASSIGN_(temporary, declaration, expression)  \
  auto temporary = (expression);                         \
  if (!temporary.ok()) return temporary.release_error(); \
  declaration = std::move(temporary).value()
