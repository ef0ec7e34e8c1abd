// UnregisterBroker (64), version 0: removes the registration of a broker that will not come back.
#include "broker/cluster/controller_channel.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "wire/messages/unregister_broker.h"

namespace millrace::broker {

void handle(Call call, wire::UnregisterBrokerRequest& request) {
  if (!call.may(Operation::alter, Resource::cluster()))
    return deny_cluster<wire::UnregisterBrokerResponse>(call);
  const SharedCall shared = share(std::move(call));
  shared->broker().controller().ask_from(
      shared->loop(), control::UnregisterBroker{BrokerId(request.broker_id)},
      [shared, id = request.broker_id](Result<control::UnregisterBrokerReply> r) {
        wire::UnregisterBrokerResponse response;
        const control::Outcome outcome = r.ok() ? r->outcome : control::Outcome{r.code(), r.error().message};
        response.error_code = static_cast<int16_t>(wire_code(outcome.error));
        response.error_message.reset();
        if (!outcome.ok()) response.error_message = outcome.message;
        shared->audit(fmt::format("broker {}", id), outcome.error);
        shared->reply(response);
      });
}

}  // namespace millrace::broker
