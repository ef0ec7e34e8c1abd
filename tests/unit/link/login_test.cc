// Logins in virtual time: delays, deadlines, limits and the end of sessions.
#include "link/broker_link.h"
#include "link/client_session.h"
#include "link/login_gate.h"
#include "support/asked_network.h"
#include "support/listed_credentials.h"
#include "unit/link/server_rig.h"

namespace millrace::link {
namespace {

struct LoginRig : rig::Rig {
  using Peer = std::shared_ptr<test::ScriptedPeer>;
  SaslListener listener{.name = "plain"};
  test::SeededRandom random;
  MetricsRegistry metrics;
  std::vector<std::function<void()>> jobs;

  LoginRig() {
    service.echo = true;
    listener.mechanisms = {{.session_ms_max = 3'000, .plain_users = {{"ann", "a"}, {"bob", "b"}}},
                           {.mechanism = security::SaslMechanism::scram_sha_256, .session_ms_max = 3'000}};
    listener.offload = [this](std::function<void()> job) {
      if (jobs.size() == 2) return false;
      jobs.push_back(std::move(job));
      return true;
    };
    set().require_login(std::make_shared<LoginGate>(listener, std::make_unique<test::ListedCredentials>(),
                                                    clock, random, metrics, Trace()));
  }
  ~LoginRig() { made.reset(); }

  static Bytes handshake(const std::string& mechanism = "PLAIN") {
    return rig::request(1, std::string{'\0', static_cast<char>(mechanism.size())} + mechanism, 17, 1);
  }
  static Bytes authenticate(const std::string& user, const std::string& password) {
    return rig::request(2, as_text(rig::framed(to_bytes('\0' + user + '\0' + password))), 36, 1);
  }
  static Bytes work() { return rig::request(3, "work"); }
  Peer sending(const std::vector<Bytes>& frames) {
    const Peer peer = connect();
    feed(peer, rig::joined(frames));
    return peer;
  }
  void run_jobs() {
    for (const auto& job : std::exchange(jobs, {})) job();
    loop.settle();
  }
  /// Carries bytes between a client's stream and the server's.
  void carry(const Peer& client, const Peer& server) {
    while (!client->sent.empty() || !server->sent.empty()) {
      feed(server, std::exchange(client->sent, {}));
      feed(client, std::exchange(server->sent, {}));
    }
  }
};

TEST_CASE_METHOD(LoginRig, "login: no request reaches the service out of order") {
  const Bytes ann = authenticate("ann", "a");
  const std::vector<std::vector<Bytes>> starts{{},
                                               {handshake()},
                                               {ann},
                                               {handshake("GSSAPI"), handshake(), ann},
                                               {handshake(), handshake(), ann},
                                               {handshake(), ann, ann},
                                               {handshake(), ann, handshake("SCRAM-SHA-256")},
                                               {handshake(), ann, handshake(), authenticate("bob", "b")},
                                               {rig::request(1, "", 36, 9)}};
  for (const auto& start : starts) {
    const Peer peer = sending({rig::joined(start), work()});
    loop.advance(100);
    CHECK(peer->closed());
  }
  CHECK(service.asked.empty());
  sending({handshake(), ann, work()});
  CHECK(service.asked.size() == 1);
}

TEST_CASE_METHOD(LoginRig, "login: requests wait for the password check, and a failure is delayed") {
  const Peer right = sending({handshake(), authenticate("user", "pencil"), work()});
  const Peer wrong = sending({handshake(), authenticate("user", "pen"), work()});
  CHECK(sending({handshake(), authenticate("user", "pencil")})->closed());  // the queue is full
  CHECK(service.asked.empty());
  wrong->sent.clear();
  run_jobs();
  loop.advance(99);
  CHECK((wrong->sent.empty() && !wrong->closed()));
  loop.advance(1);
  CHECK(wrong->sent.at(9) == 58);
  CHECK(wrong->closed());
  CHECK_FALSE(right->closed());
  CHECK(service.asked.size() == 1);
}

TEST_CASE_METHOD(LoginRig, "login: a connection may end while its password is checked") {
  const Peer peer = sending({handshake(), authenticate("user", "pencil"), work()});
  jobs.at(0)();
  on_loop([&] { peer->hang_up(); });
  CHECK(service.asked.empty());
  CHECK(loop.timers() == 0);
}

TEST_CASE_METHOD(LoginRig, "login: limits on frames, ApiVersions and time end with the login") {
  const Bytes large{0, 1, 0, 1};
  CHECK(sending({large})->closed());
  const Peer repeating = sending(std::vector(9, rig::request(1, "", 18, 0)));
  const Peer slow = sending({handshake()});
  const Peer in = sending({handshake(), authenticate("ann", "a"), large});
  loop.advance(9'999);
  CHECK(repeating->closed());
  CHECK(service.asked.size() == 4);
  CHECK_FALSE(slow->closed());
  loop.advance(1);
  CHECK(slow->closed());
  CHECK_FALSE(in->closed());
}

TEST_CASE_METHOD(LoginRig, "login: peers without a login take none of the clients' request memory") {
  listener.frame_bytes_max = 524'288;
  const Peer announcing = sending({Bytes{0, 7, 0, 0}});
  const Peer refused = sending({handshake(), authenticate("ann", std::string(60'000, 'x'))});
  CHECK((!announcing->closed() && !refused->closed()));
  CHECK(memory.held() == 0);
}

TEST_CASE_METHOD(LoginRig, "login: at the limit a silent connection gives way") {
  listener.pending_max = 2;
  const Peer in = sending({handshake(), authenticate("ann", "a")});
  const Peer first = connect();
  const Peer second = connect();
  CHECK(connect()->closed());
  loop.advance(1'000);
  CHECK_FALSE(connect()->closed());
  CHECK((first->closed() && !second->closed() && !in->closed()));
  loop.settle();
  CHECK(set().size() == 3);
}

TEST_CASE_METHOD(LoginRig, "login: only a complete re-authentication extends a session") {
  const Peer peer = sending({handshake(), authenticate("ann", "a")});
  loop.advance(60'000);
  feed(peer, rig::joined({handshake(), authenticate("ann", "a")}));
  loop.advance(2'999);
  feed(peer, rig::joined({handshake(), work()}));
  loop.advance(1);
  feed(peer, work());
  CHECK(peer->closed());
  CHECK(service.asked.size() == 1);
}

TEST_CASE_METHOD(LoginRig, "login: a client renews its session and loses no request") {
  const bool exclusive = GENERATE(true, false);
  const auto client = std::make_shared<test::ScriptedPeer>(loop);
  const Peer server = connect();
  const auto connection = ClientConnection::create(loop, client->stream(), "me", 1000);
  const auto login = test::login_of({security::SaslMechanism::scram_sha_256, "user", "pencil"});
  int successes = 0;
  ClientSession::start(connection, {.login = login, .timeout_ms = 1'000, .exclusive = exclusive},
                       [&](const Status& s) { successes += s.ok(); });
  for (int i = 1; i <= 4; ++i) {
    carry(client, server);
    CHECK(successes == i);
    loop.advance(2'000);
    const size_t sends = client->sends;
    connection->send_bytes(wire::ApiKey::heartbeat, 1, {}, 1'000,
                           [&](const Result<MutableByteView>& r) { successes += r.ok() ? 1 : -4; });
    CHECK((client->sends == sends) == exclusive);
  }
  connection->close();
  CHECK(successes == 0);  // the last request has failed
  CHECK(loop.timers() == 0);
}

TEST_CASE_METHOD(LoginRig, "login: a link pauses after a refused login") {
  test::AskedNetwork network;
  const BrokerLink::Options options{
      .client_id = "me",
      .backoff_ms = 50,
      .backoff_max_ms = 50,
      .reconnects = true,
      .login = test::login_of({security::SaslMechanism::scram_sha_256, "user", "pen"})};
  const auto link = std::make_shared<BrokerLink>(loop, network, clock, io::Endpoint{"host", 1}, options);
  Status outcome;
  link->when_ready([&](const Status& s) { outcome = s; });
  const auto client = std::make_shared<test::ScriptedPeer>(loop);
  const Peer server = connect();
  network.attempts.at(0).done(client->stream());
  carry(client, server);
  loop.advance(100);
  carry(client, server);
  CHECK(outcome.code() == ErrorCode::sasl_authentication_failed);
  CHECK_FALSE(link->may_connect());
  CHECK(network.attempts.size() == 1);
}

}  // namespace
}  // namespace millrace::link
