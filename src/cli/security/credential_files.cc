#include "cli/security/credential_files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "io/local_file.h"
#include "io/posix_error.h"
#include "io/posix_random.h"

namespace millrace::cli {
namespace {

Status write_private_file(const std::string& path, const std::string& text) {
  const auto failure = [&path] {
    return Error(ErrorCode::io_error, fmt::format("cannot write {}: {}", path, io::posix_message(errno)));
  };
  std::string temporary = path + ".XXXXXX";
  const int file = ::mkstemp(temporary.data());  // with mode 0600
  if (file < 0) return failure();
  struct stat old{};
  bool done = ::stat(path.c_str(), &old) != 0 ||
              (::fchown(file, old.st_uid, old.st_gid) == 0 && ::fchmod(file, old.st_mode & 0777) == 0);
  if (done) errno = ENOSPC;  // a short write does not set errno
  done = done && ::write(file, text.data(), text.size()) == std::ssize(text) && ::fsync(file) == 0 &&
         ::rename(temporary.c_str(), path.c_str()) == 0;
  const Status status = done ? Status() : failure();
  ::close(file);
  if (!done) ::unlink(temporary.c_str());
  return status;
}

}  // namespace

Bytes random_bytes(size_t count) {
  Bytes bytes(count);
  io::PosixRandom().fill(bytes);
  return bytes;
}

std::string random_password() {
  return hex_of(random_bytes(24));
}

Status write_private_files(const std::string& folder, const FileTexts& files) {
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error) return Error(ErrorCode::io_error, fmt::format("cannot create {}: {}", folder, error.message()));
  for (const auto& [name, text] : files) TRY(write_private_file(folder + "/" + name, text));
  return io::sync_local_path(folder);
}

std::string absolute_path(const std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return error ? path : absolute.string();
}

Status check_unused(const std::string& folder) {
  std::error_code error;
  if (!std::filesystem::exists(folder, error) || std::filesystem::is_empty(folder, error)) return {};
  return Error(ErrorCode::invalid_argument, folder + " is not empty; remove it or choose another folder");
}

Result<FileTexts> client_files(const std::string& folder, const ClientAccess& access) {
  if ((access.user + access.password).find_first_of("\"\\$ \t\r\n") != std::string::npos)
    return Error(ErrorCode::invalid_argument,
                 "client files need a name and a password without blanks, \", \\ and $");
  const std::string common = fmt::format(
      "# Contains a password: keep this file private.\n"
      "bootstrap.servers={}\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n",
      access.bootstrap);
  const std::string login = fmt::format("sasl.username={}\nsasl.password={}\n", access.user, access.password);
  const std::string jaas = fmt::format(
      "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "
      "username=\"{}\" password=\"{}\";\n",
      access.user, access.password);
  FileTexts files;
  std::string
      trust_inline;  // keeps a file valid wherever it is copied; librdkafka's files have no multi-line values
  std::string trust_by_path;
  if (!access.trusted_pem.empty()) {
    files["ca.pem"] = access.trusted_pem;
    trust_by_path = fmt::format("ssl.ca.location={}/ca.pem\n", absolute_path(folder));
    trust_inline = "ssl.truststore.type=PEM\nssl.truststore.certificates=";
    for (std::string_view rest = access.trusted_pem; !rest.empty();) {
      std::string_view line = take_until(rest, '\n');
      trust_inline += fmt::format("\\\n  {}\\n", take_until(line, '\r'));
    }
    trust_inline += '\n';
  }
  files["java.properties"] = common + jaas + trust_inline;
  files["librdkafka.properties"] = common + login + trust_by_path;
  files["millrace.properties"] = common + login + trust_inline;
  if (!access.registry_urls.empty())
    files["millrace.properties"] += fmt::format("schema.registry.url={}\n", access.registry_urls);
  if (!access.sql_url.empty()) files["millrace.properties"] += fmt::format("ksql.url={}\n", access.sql_url);
  if (!access.connect_url.empty())
    files["millrace.properties"] += fmt::format("connect.url={}\n", access.connect_url);
  return files;
}

}  // namespace millrace::cli
