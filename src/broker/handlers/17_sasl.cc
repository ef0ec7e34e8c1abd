// SaslHandshake (17), versions 0-1, and SaslAuthenticate (36), versions 0-2, on a listener without SASL. On a
// SASL listener link/server_login.h answers them.
#include "broker/handlers/handlers.h"
#include "wire/messages/sasl_authenticate.h"
#include "wire/messages/sasl_handshake.h"

namespace millrace::broker {

void handle(Call call, wire::SaslHandshakeRequest&) {
  wire::SaslHandshakeResponse r;
  r.error_code = static_cast<int16_t>(ErrorCode::illegal_sasl_state);
  call.reply(r);
}

void handle(Call call, wire::SaslAuthenticateRequest&) {
  wire::SaslAuthenticateResponse r;
  r.error_code = static_cast<int16_t>(ErrorCode::illegal_sasl_state);
  r.error_message = "this listener does not use SASL";
  call.reply(r);
}

}  // namespace millrace::broker
