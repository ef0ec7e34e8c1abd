#include "broker/internal_service.h"

#include <utility>

#include "base/binary/endian.h"
#include "broker/broker.h"
#include "broker/cluster/controller_channel.h"
#include "broker/cluster/safe_stop.h"
#include "broker/forwarding.h"
#include "broker/quorum/quorum.h"
#include "broker/request/authorization.h"
#include "broker/tiering/tiering.h"
#include "ledger/quorum_messages.h"
#include "ledger/raft_codec.h"
#include "link/addressee.h"
#include "wire/headers.h"
#include "wire/writer.h"

namespace millrace::broker {
namespace {

void answer(link::Responder& responder, const wire::RequestHeader& header, const Bytes& body) {
  wire::Writer writer;
  wire::encode_response_header(writer, wire::api_key(header), header.request_api_version,
                               header.correlation_id);
  writer.write_raw(body);
  responder.reply(writer.take_framed());
}

}  // namespace

bool begins_private(ByteView first_bytes) {
  if (first_bytes.size() < kFirstBytes) return false;
  const auto api = static_cast<wire::ApiKey>(load_be<int16_t>(&first_bytes[4]));
  // See link::BrokerLink::Options::addressee.
  return wire::is_private_api(api) || api == wire::ApiKey::sasl_handshake;
}

InternalService::InternalService(Broker& broker) : broker_(broker), audit_(broker.environment().trace) {}

void InternalService::on_request(const std::shared_ptr<link::ConnectionContext>& context,
                                 link::Request request) {
  const wire::ApiKey api = wire::api_key(request.header);
  const auto refuse = [&](const std::string& why) {
    uint64_t held_back = 0;
    if (complaints_.admit(broker_.environment().clock->now().mono_ms, held_back)) {
      broker_.environment().trace.warn(
          "closing the internal connection from {}:{}: {} ({} similar lines suppressed)", context->peer.host,
          context->peer.port, why, held_back);
    }
    request.responder.close_connection();
  };
  // This service is behind every controller listener, also those that is_barred() does not cover.
  const security::AuthorizerConfig& authorizer = broker_.config().authorizer;
  if (authorizer.enabled && !authorizer.is_super_user(context->principal.text)) {
    audit_.denial(broker_.environment().clock->now().mono_ms, actor_of(*context), "(internal)",
                  Operation::cluster_action, Resource::cluster());
    return refuse("its principal is not in super.users");
  }
  if (request.header.request_api_version != 0) return refuse("unknown version of the internal protocol");
  if (link::Addressee{broker_.config().node_id, broker_.quorum().id()}.differs_from(
          request.header.client_id.value_or("")))
    return refuse("it is meant for another node or cluster, whose address leads here");
  if (api == ledger::kRaftApi) {
    Result<raft::Message> message = ledger::decode_raft_message(request.body, broker_.quorum().id());
    if (!message.ok()) return refuse(message.error().message);
    // The sender expects no answer, so it would never notice an outdated DNS entry. Its next connection asks DNS again.
    if (message->to != broker_.config().node_id)
      return refuse(fmt::format("it is meant for node {}, whose address leads here", message->to.v));
    request.responder.no_reply();
    broker_.quorum().on_raft_message(std::move(*message));
  } else if (api == ledger::kHelloApi) {
    const Result<ledger::HelloRequest> hello = ledger::decode_hello_request(request.body);
    if (!hello.ok()) return refuse(hello.error().message);
    answer(request.responder, request.header, ledger::encode(broker_.quorum().on_hello(*hello)));
  } else if (api == ledger::kJoinApi) {
    const Result<ledger::JoinRequest> join = ledger::decode_join_request(request.body);
    if (!join.ok()) return refuse(join.error().message);
    answer(request.responder, request.header, ledger::encode(broker_.quorum().on_join(*join)));
  } else if (api == ledger::kAutoJoinApi || api == ledger::kSafeStopApi) {
    const Result<ledger::MemberRequest> asked = ledger::decode_member_request(request.body);
    if (!asked.ok()) return refuse(asked.error().message);
    const ledger::JoinReply reply = api == ledger::kAutoJoinApi ? broker_.auto_join().on_request(*asked)
                                                                : broker_.safe_stop().on_request(*asked);
    answer(request.responder, request.header, ledger::encode(reply));
  } else if (api == ledger::kCutApi) {
    const Result<tier::CutMessage> asked = tier::CutMessage::decode(request.body);
    if (!asked.ok()) return refuse(asked.error().message);
    answer(request.responder, request.header, broker_.tiering().on_cut_request(*asked).encode());
  } else if (api == ledger::kFindObjectApi) {
    const Result<tier::FindRequest> asked = tier::FindRequest::decode(request.body);
    if (!asked.ok()) return refuse(asked.error().message);
    answer(request.responder, request.header, broker_.tiering().on_find_request(*asked).encode());
  } else if (api == ledger::kControllerApi) {
    Result<control::BrokerRequest> asked = control::decode_broker_request(request.body);
    if (!asked.ok()) return refuse(asked.error().message);
    auto slot = std::make_shared<link::Responder>(std::move(request.responder));
    broker_.controller().on_broker_request(
        std::move(*asked), [slot, header = std::move(request.header)](const control::BrokerAnswer& a) {
          answer(*slot, header, control::encode(a));
        });
  } else if (api == ledger::kForwardApi) {
    Result<ledger::ForwardRequest> passed = ledger::decode_forward_request(request.body);
    if (!passed.ok()) return refuse(passed.error().message);
    auto slot = std::make_shared<link::Responder>(std::move(request.responder));
    broker_.forwarding().on_forward(
        std::move(*passed), [slot, header = std::move(request.header)](const ledger::ForwardReply& r) {
          answer(*slot, header, ledger::encode(r));
        });
  } else if (api == ledger::kPublishedApi) {
    const Result<ledger::PublishedRequest> asked = ledger::decode_published_request(request.body);
    if (!asked.ok()) return refuse(asked.error().message);
    auto slot = std::make_shared<link::Responder>(std::move(request.responder));
    broker_.forwarding().on_published_request(asked->index,
                                              [slot, header = std::move(request.header)](bool published) {
                                                if (published) {
                                                  answer(*slot, header, {});
                                                } else {
                                                  slot->close_connection();
                                                }
                                              });
  } else {
    refuse("api " + std::to_string(request.header.request_api_key) + " is not served here");
  }
}

}  // namespace millrace::broker
