// The subjects of the schema registry.
#include <fmt/core.h>

#include "base/strings/text.h"
#include "platform/console/api/call.h"

namespace millrace::console {
namespace {

Result<Json> from_registry(const Call& call, const std::string& path) {
  return call.console.registry.get(call.credentials(), path);
}

Answer list_subjects(const Call& call) {
  TRY_ASSIGN(const Json names, from_registry(call, "/subjects"));
  std::set<std::string> subjects;
  for (const Json& name : names) {
    if (name.is_string()) subjects.insert(name.get<std::string>());
  }
  if (call.request.flag("names")) return json_answer(subjects);
  Listing listing(call);
  for (const std::string& name : subjects) listing.offer(name);
  bool answers = !call.request.flag("brief");
  Json out = listing.page([&](const std::string& name, Json& row) {
    const Result<std::string> segment = path_segment(name);
    if (!answers || !segment.ok()) return;
    const Result<Json> latest = from_registry(call, "/subjects/" + *segment + "/versions/latest");
    answers = latest.code() != ErrorCode::io_error;
    if (!latest.ok()) return;
    row.update({{"version", member(*latest, "version")},
                {"id", member(*latest, "id")},
                {"type", serde::string_member(*latest, "schemaType").value_or("AVRO")}});
  });
  out["subjects"] = subjects.size();
  return json_answer(out);
}

Answer get_subject(const Call& call) {
  TRY_ASSIGN(const std::string subject, path_segment(call.name()));
  TRY_ASSIGN(const Json versions, from_registry(call, "/subjects/" + subject + "/versions"));
  const Result<Json> config = from_registry(call, "/config/" + subject + "?defaultToGlobal=true");
  return json_answer(
      {{"versions", versions}, {"level", config.ok() ? member(*config, "compatibilityLevel") : Json()}});
}

/// `path` has {0} for the subject, and may have {1} for a version.
auto forward_to_registry(std::string_view method, std::string_view path) {
  return [method, path](const Call& call) -> Answer {
    TRY_ASSIGN(const std::string subject, path_segment(call.name()));
    const std::string version = call.request.param("version");
    if (!version.empty() && !parse_integer<int32_t>(version, 1))
      return bad_request("A version is a positive number.");
    TRY_ASSIGN(std::string body,
               call.console.registry.send(call.credentials(),
                                          {.method = std::string(method),
                                           .url = fmt::format(fmt::runtime(path), subject, version),
                                           .body = method == "GET" ? "" : call.request.body}));
    return http::Response{200, std::move(body)};
  };
}

}  // namespace

void add_schema_routes(Routes& routes) {
  routes.add("GET", "/subjects", "List the subjects", list_subjects);
  routes.add("GET", "/subjects/{name}", "The versions and the compatibility level of a subject", get_subject);
  routes.add("DELETE", "/subjects/{name}", "Delete a subject softly",
             forward_to_registry("DELETE", "/subjects/{0}"));
  routes.add("PUT", "/subjects/{name}/level", "Set the compatibility level",
             forward_to_registry("PUT", "/config/{0}"));
  routes.add("POST", "/subjects/{name}/check", "Check a schema against the subject",
             forward_to_registry("POST", "/compatibility/subjects/{0}/versions?verbose=true"), Effect::none);
  routes.add("POST", "/subjects/{name}/versions", "Register a schema",
             forward_to_registry("POST", "/subjects/{0}/versions"));
  routes.add("GET", "/subjects/{name}/versions/{version}", "One version",
             forward_to_registry("GET", "/subjects/{0}/versions/{1}"));
  routes.add("DELETE", "/subjects/{name}/versions/{version}", "Delete a version softly",
             forward_to_registry("DELETE", "/subjects/{0}/versions/{1}"));
}

}  // namespace millrace::console
