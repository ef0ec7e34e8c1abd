#include "base/result.h"

namespace millrace {

Error::Error(ErrorCode c) : code(c) {}
Error::Error(ErrorCode c, std::string m) : code(c), message(std::move(m)) {}
Error::Error(const Error&) = default;
Error::Error(Error&&) noexcept = default;
Error& Error::operator=(const Error&) = default;
Error& Error::operator=(Error&&) noexcept = default;
Error::~Error() = default;

Status::Result(const Error& error) : Result(Error(error)) {}

Status::Result(Error&& error) : ok_(error.code == ErrorCode::none) {
  if (!ok_) ::new (&error_) Error(std::move(error));
}

Status::Result(ErrorCode code) : ok_(code == ErrorCode::none) {
  if (!ok_) ::new (&error_) Error(code);
}

}  // namespace millrace
