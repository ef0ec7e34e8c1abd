// Libraries that are loaded when they are first needed, so that a process that does not use them starts
// faster and needs less memory.
//
//   struct Curl {
//     io::SharedLibrary library{"libcurl.so.4", "libcurl4"};
//     MILLRACE_IMPORT(curl_, easy_init);  // the member easy_init points to curl_easy_init
//   };
#pragma once

#include <dlfcn.h>

#include <string>

#include "base/result.h"

namespace millrace::io {

/// The library stays loaded until the process ends.
class SharedLibrary {
 public:
  /// `package` is the Debian package that the error message recommends.
  SharedLibrary(const char* file, const char* package)
      : handle_(::dlopen(file, RTLD_NOW | RTLD_LOCAL)), file_(file), package_(package) {}

  /// Null if the library or the symbol is missing.
  void* find(const char* symbol) {
    void* address = handle_ == nullptr ? nullptr : ::dlsym(handle_, symbol);
    if (address == nullptr) complete_ = false;
    return address;
  }

  /// not_found if the library or a symbol was missing. No imported function may be called then.
  Status status() const {
    if (complete_) return {};
    return Error(ErrorCode::not_found, std::string(file_) + " cannot be loaded: install " + package_);
  }

 private:
  void* handle_;
  const char* file_;
  const char* package_;
  bool complete_ = handle_ != nullptr;
};

}  // namespace millrace::io

/// Declares a member that points to a function of the SharedLibrary in the member `library`.
#define MILLRACE_IMPORT(prefix, name) \
  decltype(&::prefix##name) name = reinterpret_cast<decltype(&::prefix##name)>(library.find(#prefix #name))
