// What TCP can tell about a response after it was sent.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

namespace millrace::http {

enum class Delivery : uint8_t {
  assumed,  // nothing speaks against it
  /// It reached the client's machine, which then reset the connection. Either the client closed without reading
  /// it, or a load balancer ends all its connections in this way.
  doubtful,
  missing,  // it has not reached the client's machine
};

/// The server's thread updates it until the client sends another request on the connection, or that ends.
using DeliveryReport = std::shared_ptr<std::atomic<Delivery>>;

}  // namespace millrace::http
