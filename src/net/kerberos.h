// Both sides of the SASL mechanism GSSAPI (RFC 4752), by MIT's Kerberos library, which is loaded at the first use. As in Kafka,
// Kerberos only authenticates; TLS protects the data. The library reads /etc/krb5.conf, or the file in KRB5_CONFIG.
#pragma once

#include "security/principal_mapping.h"
#include "security/sasl/client_login.h"
#include "security/sasl/sasl_server.h"

namespace millrace::net {

/// Sets `mechanism.begin_kerberos`. Without a principal, it accepts tickets for the service name on any host in the keytab.
/// The keytab is read again for each login. Blocks. Error: invalid_config, also if the library or the key is missing.
Status accept_kerberos(security::MechanismConfig& mechanism, const security::KerberosConfig& config,
                       security::KerberosMapping names);

/// Sets `login.begin_kerberos`. With a keytab, tickets are fetched and renewed as needed, and kept in memory. Without one they come
/// from the ticket cache that kinit has filled. Error: invalid_config, if the library is missing.
Status log_in_by_kerberos(security::LoginConfig& login);

}  // namespace millrace::net
