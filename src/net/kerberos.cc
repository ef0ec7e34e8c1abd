#include "net/kerberos.h"

#include <fmt/format.h>
#include <gssapi/gssapi_ext.h>
#include <krb5.h>

#include <mutex>

#include "base/strings/text.h"
#include "io/background_call.h"
#include "io/shared_library.h"
#include "security/sasl/sasl_text.h"

namespace millrace::net {
namespace {

using namespace std::string_view_literals;
using security::SaslStep;

// Object identifiers of RFC 1964 and RFC 2743.
constexpr std::string_view kKerberosOid = "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02";
constexpr std::string_view kPrincipalNameOid = "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01";
constexpr std::string_view kServiceNameOid = "\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04";
/// The offer of the server and the choice of the client: no security layer, and so no buffer size (RFC 4752, section 3.3).
constexpr std::string_view kNoSecurityLayer = "\1\0\0\0"sv;

struct GssLibrary {
  io::SharedLibrary library{"libgssapi_krb5.so.2", "libgssapi-krb5-2"};
  MILLRACE_IMPORT(gss_, accept_sec_context);
  MILLRACE_IMPORT(gss_, acquire_cred_from);
  MILLRACE_IMPORT(gss_, delete_sec_context);
  MILLRACE_IMPORT(gss_, display_name);
  MILLRACE_IMPORT(gss_, display_status);
  MILLRACE_IMPORT(gss_, import_name);
  MILLRACE_IMPORT(gss_, init_sec_context);
  MILLRACE_IMPORT(gss_, release_buffer);
  MILLRACE_IMPORT(gss_, release_cred);
  MILLRACE_IMPORT(gss_, release_name);
  MILLRACE_IMPORT(gss_, unwrap);
  MILLRACE_IMPORT(gss_, wrap);
  MILLRACE_IMPORT(krb5_, cc_destroy);
  MILLRACE_IMPORT(krb5_, cc_resolve);
  MILLRACE_IMPORT(krb5_, free_context);
  MILLRACE_IMPORT(krb5_, free_default_realm);
  MILLRACE_IMPORT(krb5_, get_default_realm);
  MILLRACE_IMPORT(krb5_, init_context);

  /// Null if krb5.conf is wrong.
  std::shared_ptr<std::remove_pointer_t<krb5_context>> new_context() const {
    krb5_context context = nullptr;
    if (init_context(&context) != 0) return nullptr;
    return {context, free_context};
  }

  std::string default_realm() const {
    const auto context = new_context();
    char* realm = nullptr;
    if (!context || get_default_realm(context.get(), &realm) != 0) return "";
    std::string copy = realm;
    free_default_realm(context.get(), realm);
    return copy;
  }
};

Result<std::shared_ptr<const GssLibrary>> load_gss() {
  const auto gss = std::make_shared<const GssLibrary>();
  if (const Status loaded = gss->library.status(); !loaded)
    return Error(ErrorCode::invalid_config, loaded.error().message);
  return gss;
}

// The library only reads these two.
gss_buffer_desc gss_buffer_of(std::string_view text) {
  return {text.size(), const_cast<char*>(text.data())};
}
gss_OID_desc gss_oid_of(std::string_view bytes) {
  return {static_cast<OM_uint32>(bytes.size()), const_cast<char*>(bytes.data())};
}

/// The security context of one exchange, with its credential. One thread at a time.
class GssContext {
 public:
  using Store =
      std::vector<std::pair<const char*, std::string>>;  ///< the keytab is first; empty values are left out

  explicit GssContext(std::shared_ptr<const GssLibrary> gss) : gss_(std::move(gss)) {}
  GssContext(const GssContext&) = delete;
  GssContext& operator=(const GssContext&) = delete;
  ~GssContext() {
    if (context_ != nullptr) gss_->delete_sec_context(&minor_, &context_, nullptr);
    if (credential_ != nullptr) gss_->release_cred(&minor_, &credential_);
    for (gss_name_t* name : {&own_name_, &peer_name_}) {
      if (*name != nullptr) gss_->release_name(&minor_, name);
    }
  }

  bool is_established() const { return is_established_; }

  Status acquire(gss_cred_usage_t usage, const std::string& name, std::string_view name_type,
                 const Store& store) {
    if (!name.empty()) TRY(import(name, name_type, own_name_));
    std::vector<gss_key_value_element_desc> elements;
    for (const auto& [key, value] : store) {
      if (!value.empty()) elements.push_back({key, value.c_str()});
    }
    const gss_key_value_set_desc set{static_cast<OM_uint32>(elements.size()), elements.data()};
    gss_OID_desc kerberos = gss_oid_of(kKerberosOid);
    gss_OID_set_desc mechanisms{1, &kerberos};
    const Status acquired =
        check(gss_->acquire_cred_from(&minor_, own_name_, GSS_C_INDEFINITE, &mechanisms, usage,
                                      elements.empty() ? nullptr : &set, &credential_, nullptr, nullptr));
    if (acquired) return {};
    const std::string file = store.front().second.empty() ? "" : " in " + store.front().second;
    return Error(acquired.code(), fmt::format("{} (for {}{})", acquired.error().message,
                                              name.empty() ? "the default principal" : name, file));
  }

  /// `service` is "NAME@HOST". The first call may ask the KDC.
  Result<std::string> initiate(const std::string& service, std::string_view token) {
    if (peer_name_ == nullptr) TRY(import(service, kServiceNameOid, peer_name_));
    gss_OID_desc kerberos = gss_oid_of(kKerberosOid);
    gss_buffer_desc in = gss_buffer_of(token), out{};
    return advance(gss_->init_sec_context(&minor_, credential_, &context_, peer_name_, &kerberos,
                                          GSS_C_MUTUAL_FLAG | GSS_C_INTEG_FLAG, 0, nullptr, &in, nullptr,
                                          &out, nullptr, nullptr),
                   out);
  }

  Result<std::string> accept(std::string_view token) {
    gss_buffer_desc in = gss_buffer_of(token), out{};
    OM_uint32 flags = 0;
    TRY_ASSIGN(std::string reply,
               advance(gss_->accept_sec_context(&minor_, &context_, credential_, &in, nullptr, &peer_name_,
                                                nullptr, &out, &flags, nullptr, nullptr),
                       out));
    if ((flags & GSS_C_ANON_FLAG) != 0)
      return Error(ErrorCode::sasl_authentication_failed, "the ticket is anonymous");
    return reply;
  }

  Result<std::string> peer() {
    gss_buffer_desc out{};
    return take(gss_->display_name(&minor_, peer_name_, &out, nullptr), out);
  }

  Result<std::string> wrap_security_layer() {
    gss_buffer_desc in = gss_buffer_of(kNoSecurityLayer), out{};
    return take(gss_->wrap(&minor_, context_, 0, GSS_C_QOP_DEFAULT, &in, nullptr, &out), out);
  }

  /// Fails unless the peer can do without a security layer. As in Kafka, an authorization id after it is ignored.
  Status unwrap_security_layer(std::string_view token) {
    gss_buffer_desc in = gss_buffer_of(token), out{};
    TRY_ASSIGN(const std::string layers,
               take(gss_->unwrap(&minor_, context_, &in, &out, nullptr, nullptr), out));
    if (layers.size() >= kNoSecurityLayer.size() && (layers[0] & kNoSecurityLayer[0]) != 0) return {};
    return Error(ErrorCode::sasl_authentication_failed, "the peer requires a SASL security layer");
  }

 private:
  Status import(std::string_view name, std::string_view type, gss_name_t& out) {
    gss_buffer_desc text = gss_buffer_of(name);
    gss_OID_desc oid = gss_oid_of(type);
    return check(gss_->import_name(&minor_, &text, &oid, &out));
  }

  Result<std::string> advance(OM_uint32 major, gss_buffer_desc& out) {
    is_established_ = major == GSS_S_COMPLETE;
    return take(major, out);
  }

  Result<std::string> take(OM_uint32 major, gss_buffer_desc& out) {
    const Status status = check(major);
    std::string text = release(out);
    TRY(status);
    return text;
  }

  std::string release(gss_buffer_desc& buffer) const {
    std::string text =
        buffer.length == 0 ? "" : std::string(static_cast<const char*>(buffer.value), buffer.length);
    OM_uint32 ignored = 0;
    gss_->release_buffer(&ignored, &buffer);
    return text;
  }

  Status check(OM_uint32 major) const {
    if (major == GSS_S_COMPLETE || major == GSS_S_CONTINUE_NEEDED) return {};
    OM_uint32 ignored = 0, next = 0;
    gss_buffer_desc text{};
    gss_->display_status(&ignored, minor_ != 0 ? minor_ : major,
                         minor_ != 0 ? GSS_C_MECH_CODE : GSS_C_GSS_CODE, nullptr, &next, &text);
    const bool is_transient = static_cast<krb5_error_code>(minor_) == KRB5_KDC_UNREACH;
    return Error(is_transient ? ErrorCode::timed_out : ErrorCode::sasl_authentication_failed,
                 "Kerberos: " + bounded_text(release(text)));
  }

  const std::shared_ptr<const GssLibrary> gss_;
  OM_uint32 minor_ = 0;
  gss_name_t own_name_ = nullptr;
  gss_name_t peer_name_ = nullptr;
  gss_cred_id_t credential_ = nullptr;
  gss_ctx_id_t context_ = nullptr;
  bool is_established_ = false;
};

// --- the server ---

struct KerberosService {
  std::shared_ptr<const GssLibrary> gss;
  security::KerberosConfig config;
  security::KerberosMapping names;
  std::string default_realm;

  Status acquire(GssContext& context) const {
    const bool is_named = !config.principal.empty();
    return context.acquire(GSS_C_ACCEPT, is_named ? config.principal : config.service_name,
                           is_named ? kPrincipalNameOid : kServiceNameOid, {{"keytab", config.keytab}});
  }
};

class AcceptedExchange {
 public:
  explicit AcceptedExchange(std::shared_ptr<const KerberosService> service)
      : service_(std::move(service)), context_(service_->gss) {}

  SaslStep step(std::string_view message) {
    Result<SaslStep> outcome = advance(std::exchange(awaits_, Awaits::nothing), message);
    return outcome ? std::move(*outcome) : SaslStep{.reason = outcome.error().message};
  }

 private:
  enum class Awaits : uint8_t { ticket, empty_message, security_layer, nothing };

  Result<SaslStep> advance(Awaits awaited, std::string_view message) {
    if (awaited == Awaits::nothing) return SaslStep{.reason = "the exchange has ended"};
    if (awaited == Awaits::security_layer) return finish(message);
    if (awaited == Awaits::ticket) {
      TRY(service_->acquire(context_));
      TRY_ASSIGN(std::string proof, context_.accept(message));
      if (!context_.is_established())
        return SaslStep{.reason = "the message is not a Kerberos ticket for this service"};
      if (!proof.empty())
        return challenge(std::move(proof), Awaits::empty_message);  // the client wants mutual authentication
    }
    TRY_ASSIGN(std::string offer, context_.wrap_security_layer());
    return challenge(std::move(offer), Awaits::security_layer);
  }

  SaslStep challenge(std::string message, Awaits next) {
    awaits_ = next;
    return {.kind = SaslStep::Kind::challenge, .message = std::move(message)};
  }

  Result<SaslStep> finish(std::string_view message) {
    TRY(context_.unwrap_security_layer(message));
    TRY_ASSIGN(const std::string principal, context_.peer());
    const std::optional<std::string> user = service_->names.name_of(principal, service_->default_realm);
    if (!user || !security::is_user_name(*user))
      return SaslStep{.reason = "sasl.kerberos.principal.to.local.rules gives no user name for " +
                                bounded_text(principal)};
    return SaslStep{.kind = SaslStep::Kind::success, .principal = security::Principal::user(*user)};
  }

  const std::shared_ptr<const KerberosService> service_;
  GssContext context_;
  Awaits awaits_ = Awaits::ticket;
};

// --- the client ---

/// The tickets of all connections with one login.
class KerberosTickets {
 public:
  KerberosTickets(std::shared_ptr<const GssLibrary> library, security::KerberosConfig settings)
      : gss(std::move(library)),
        config(std::move(settings)),
        cache_(config.keytab.empty() ? config.ticket_cache
                                     : fmt::format("MEMORY:millrace-{}", fmt::ptr(this))) {}
  KerberosTickets(const KerberosTickets&) = delete;
  KerberosTickets& operator=(const KerberosTickets&) = delete;
  ~KerberosTickets() {
    const auto context = config.keytab.empty() ? nullptr : gss->new_context();
    if (krb5_ccache cache = nullptr; context && gss->cc_resolve(context.get(), cache_.c_str(), &cache) == 0)
      gss->cc_destroy(context.get(), cache);
  }

  /// Blocks. One connection at a time asks the KDC, and the others then find the tickets in the cache.
  Result<std::string> first_message(GssContext& context, const std::string& service,
                                    const std::stop_token& stop) {
    const std::lock_guard lock(mutex_);
    if (stop.stop_requested()) return ErrorCode::cancelled;
    TRY(context.acquire(GSS_C_INITIATE, config.principal, kPrincipalNameOid,
                        {{"client_keytab", config.keytab}, {"ccache", cache_}}));
    return context.initiate(service, "");
  }

  const std::shared_ptr<const GssLibrary> gss;
  const security::KerberosConfig config;

 private:
  const std::string cache_;
  std::mutex mutex_;
};

class InitiatedExchange final : public security::KerberosExchange {
 public:
  InitiatedExchange(const std::shared_ptr<KerberosTickets>& tickets, const std::string& host)
      : service_(tickets->config.service_name + "@" + host),
        context_(std::make_shared<GssContext>(tickets->gss)),
        ticket_([tickets, context = context_, service = service_](const std::stop_token& stop) {
          return tickets->first_message(*context, service, stop);
        }) {}

  Result<std::string> first() override {
    const Result<std::string>* message = ticket_.result();
    return message == nullptr ? security::kCredentialsPending : *message;
  }

  Result<std::optional<std::string>> next(std::string_view reply) override {
    if (has_chosen_) return std::optional<std::string>();
    has_chosen_ = context_->is_established();
    if (has_chosen_) TRY(context_->unwrap_security_layer(reply));
    TRY_ASSIGN(std::string message,
               has_chosen_ ? context_->wrap_security_layer() : context_->initiate(service_, reply));
    return std::optional(std::move(message));
  }

 private:
  const std::string service_;
  const std::shared_ptr<GssContext> context_;  // the other thread uses it until `ticket_` has its result
  io::BackgroundCall<std::string> ticket_;
  bool has_chosen_ = false;  // its security layer
};

}  // namespace

Status accept_kerberos(security::MechanismConfig& mechanism, const security::KerberosConfig& config,
                       security::KerberosMapping names) {
  TRY_ASSIGN(const auto gss, load_gss());
  const auto service = std::make_shared<const KerberosService>(
      KerberosService{gss, config, std::move(names), gss->default_realm()});
  GssContext trial(gss);
  if (const Status acquired = service->acquire(trial); !acquired)
    return Error(
        ErrorCode::invalid_config,
        "GSSAPI needs the broker's key in sasl.kerberos.keytab, or in the keyTab of sasl.jaas.config. " +
            acquired.error().message);
  mechanism.begin_kerberos = [service]() -> security::KerberosAcceptor {
    return std::bind_front(&AcceptedExchange::step, std::make_shared<AcceptedExchange>(service));
  };
  return {};
}

Status log_in_by_kerberos(security::LoginConfig& login) {
  TRY_ASSIGN(const auto gss, load_gss());
  login.begin_kerberos =
      [tickets = std::make_shared<KerberosTickets>(gss, login.kerberos)](const std::string& host) {
        return std::make_unique<InitiatedExchange>(tickets, host);
      };
  return {};
}

}  // namespace millrace::net
