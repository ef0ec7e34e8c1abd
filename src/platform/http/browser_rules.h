// Keeps web pages from using a server that the browser can reach but the page's author cannot, such as one on
// localhost. The Host rule stops DNS rebinding; the rules for Origin and the body's type stop forged requests.
#pragma once

#include "platform/http/routes.h"
#include "platform/http/server_config.h"

namespace millrace::http {

bool is_host_allowed(const ServerConfig& config, const Request& request);
/// False if the request comes from a page of another origin that CORS does not admit.
bool is_origin_allowed(const ServerConfig& config, const Request& request);
/// Whether the request may have a body.
bool is_body_type_allowed(const Api& api, const Request& request);

bool is_preflight(const Request& request);
void add_cors_headers(const ServerConfig& config, const Request& request, Fields& headers);

}  // namespace millrace::http
