// TLS for the tests of this room: a self-signed certificate, and a client on the loop of a Rig.
#pragma once

#include <openssl/pem.h>

#include "net/tls_context.h"
#include "rig.h"

namespace millrace::net {

/// Both sides present a new certificate for CN=localhost, and trust only that.
inline TcpOptions mutual_tls() {
  const std::shared_ptr<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free);
  const std::shared_ptr<X509> certificate(X509_new(), X509_free);
  X509* c = certificate.get();
  X509_NAME_add_entry_by_txt(X509_get_subject_name(c), "CN", MBSTRING_ASC, as_bytes("localhost").data(), -1,
                             -1, 0);
  X509_set_issuer_name(c, X509_get_subject_name(c));
  X509_gmtime_adj(X509_getm_notBefore(c), -3600);
  X509_gmtime_adj(X509_getm_notAfter(c), 3600);
  X509_set_pubkey(c, key.get());
  X509_sign(c, key.get(), EVP_sha256());
  const std::shared_ptr<BIO> out(BIO_new(BIO_s_mem()), BIO_free);
  PEM_write_bio_PrivateKey(out.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  PEM_write_bio_X509(out.get(), c);
  std::string pem(BIO_ctrl_pending(out.get()), ' ');
  BIO_read(out.get(), pem.data(), static_cast<int>(pem.size()));
  const security::TlsConfig config{
      .key_pem = pem, .trusted_pem = pem, .client_auth = security::ClientAuth::required};
  TcpOptions options;
  options.tls_server = *TlsContext::load(config, TlsRole::server);
  options.tls_client = *TlsContext::load(config, TlsRole::client);
  return options;
}

/// Connects through the rig's network, sends `request`, and returns the bodies of the frames that arrive until
/// the server closes. Reading pauses after each frame.
inline Result<Bytes> frames_until_closed(Rig& rig, const io::Endpoint& server, const Bytes& request) {
  std::promise<Status> over;
  std::future<Status> outcome = over.get_future();
  Bytes received;
  std::unique_ptr<FrameConnection> client;
  rig.network.connect(rig.loop, server, 60'000, [&](Result<std::unique_ptr<io::Stream>> stream) {
    if (!stream.ok()) return over.set_value(stream.error());
    client =
        std::make_unique<FrameConnection>(std::move(*stream), [&](FrameConnection& c, MutableByteView body) {
          received.insert(received.end(), body.begin(), body.end());
          c.stream->pause_reading();
          rig.loop.post([&c] { c.stream->resume_reading(); });
        });
    client->on_end = [&] { over.set_value(client->close_code); };
    client->stream->send(Payload(request));
  });
  const Status status = outcome.get();
  on_loop(rig.loop, [&] { client.reset(); });
  TRY(status);
  return received;
}

}  // namespace millrace::net
