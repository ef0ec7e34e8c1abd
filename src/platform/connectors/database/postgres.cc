// PostgreSQL through libpq, without its blocking calls.
#include "platform/connectors/database/postgres.h"

#include <poll.h>
#include <postgresql/libpq-fe.h>

#include "base/binary/endian.h"
#include "base/strings/text.h"
#include "io/shared_library.h"
#include "platform/connectors/database/drivers.h"

namespace millrace::connectors::database {
namespace {

struct Libpq {
  io::SharedLibrary library{"libpq.so.5", "libpq5"};
  MILLRACE_IMPORT(PQ, connectStartParams);
  MILLRACE_IMPORT(PQ, connectPoll);
  MILLRACE_IMPORT(PQ, status);
  MILLRACE_IMPORT(PQ, finish);
  MILLRACE_IMPORT(PQ, socket);
  MILLRACE_IMPORT(PQ, errorMessage);
  MILLRACE_IMPORT(PQ, setErrorVerbosity);
  MILLRACE_IMPORT(PQ, setNoticeProcessor);
  MILLRACE_IMPORT(PQ, setnonblocking);
  MILLRACE_IMPORT(PQ, sendQueryParams);
  MILLRACE_IMPORT(PQ, sendQuery);
  MILLRACE_IMPORT(PQ, sendPrepare);
  MILLRACE_IMPORT(PQ, sendQueryPrepared);
  MILLRACE_IMPORT(PQ, enterPipelineMode);
  MILLRACE_IMPORT(PQ, pipelineSync);
  MILLRACE_IMPORT(PQ, exitPipelineMode);
  MILLRACE_IMPORT(PQ, getCopyData);
  MILLRACE_IMPORT(PQ, putCopyData);
  MILLRACE_IMPORT(PQ, freemem);
  MILLRACE_IMPORT(PQ, setSingleRowMode);
  MILLRACE_IMPORT(PQ, flush);
  MILLRACE_IMPORT(PQ, consumeInput);
  MILLRACE_IMPORT(PQ, isBusy);
  MILLRACE_IMPORT(PQ, getResult);
  MILLRACE_IMPORT(PQ, clear);
  MILLRACE_IMPORT(PQ, resultStatus);
  MILLRACE_IMPORT(PQ, resultErrorField);
  MILLRACE_IMPORT(PQ, cmdTuples);
  MILLRACE_IMPORT(PQ, nfields);
  MILLRACE_IMPORT(PQ, fname);
  MILLRACE_IMPORT(PQ, ftype);
  MILLRACE_IMPORT(PQ, fmod);
  MILLRACE_IMPORT(PQ, getisnull);
  MILLRACE_IMPORT(PQ, getvalue);
  MILLRACE_IMPORT(PQ, getlength);
};

constexpr Oid kByteaOid = 17, kTextOid = 25, kByteaArrayOid = 1001, kTextArrayOid = 1009;
constexpr Oid kMoneyOid = 790, kTimeTzOid = 1266;
/// The application_name of sessions whose transactions need not be waited for.
constexpr const char* kReaderName = "millrace-reader";

/// The modifier has a bit for each field in its upper half, and the digits of the seconds in its lower half.
void limit_interval(Column& column, int modifier) {
  constexpr std::pair<int, TimeStep> kBits[] = {{2, TimeStep::year},    {1, TimeStep::month},
                                                {3, TimeStep::day},     {10, TimeStep::hour},
                                                {11, TimeStep::minute}, {12, TimeStep::fraction}};
  column.scale = static_cast<int16_t>(std::min(modifier & 0xffff, 6));
  for (const auto& [bit, step] : kBits) {
    if ((modifier >> (16 + bit) & 1) != 0) column.step = step;
  }
}

class Postgres final : public ReplicationSession {
 public:
  Postgres(const Address& address, const connect::Context& context)
      : context_(context),
        timeout_ms_(address.connect_timeout_ms),
        stop_wait_ms_(address.outlasts_stop ? static_cast<int>(address.connect_timeout_ms) : 0),
        is_replication_(address.keywords.contains("replication")) {}
  ~Postgres() override {
    if (connection_ == nullptr) return;
    pq_.freemem(message_);
    pq_.clear(result_);
    pq_.finish(connection_);
  }

  Status log_in(const Address& address, const Host& host) {
    if (Status loaded = pq_.library.status(); !loaded.ok())
      return Error(ErrorCode::invalid_config, loaded.error().message);
    constexpr const char* kModes[] = {"disable", "prefer", "require", "verify-ca", "verify-full"};
    // For an empty value libpq would use the worker's own password and key, from its environment or home folder.
    const auto or_none = [](const std::string& value) { return value.empty() ? "/nonexistent" : value; };
    std::map<std::string, std::string> keywords = address.keywords;
    keywords.insert(
        {{"host", host.name},
         {"port", std::to_string(host.port)},
         {"dbname", address.database},
         {"user", address.user},
         {"password", or_none(address.password)},
         {"client_encoding", "UTF8"},
         {"application_name", address.only_reads ? kReaderName : "millrace"},
         {"gssencmode", "disable"},
         {"sslmode", kModes[static_cast<size_t>(tls_mode_for(address, host))]},
         {"sslrootcert", address.ca_file.empty() && tls_mode_for(address, host) >= TlsMode::verify_ca
                             ? kSystemAuthorities
                             : or_none(address.ca_file)},
         {"sslcert", or_none(address.certificate_file)},
         {"sslkey", or_none(address.key_file)},
         {"sslpassword", or_none(address.key_password)}});
    std::vector<const char*> names, values;
    for (const auto& [name, value] : keywords) {
      names.push_back(name.c_str());
      values.push_back(value.c_str());
    }
    names.push_back(nullptr);
    connection_ = pq_.connectStartParams(names.data(), values.data(), 0);
    if (connection_ == nullptr) return connect::unavailable("out of memory");
    pq_.setErrorVerbosity(connection_, PQERRORS_VERBOSE);  // the only way to the SQLSTATE of a failed login
    pq_.setNoticeProcessor(connection_, [](void*, const char*) {}, nullptr);
    for (auto state = PGRES_POLLING_WRITING; state != PGRES_POLLING_OK;
         state = pq_.connectPoll(connection_)) {
      if (state == PGRES_POLLING_FAILED || pq_.status(connection_) == CONNECTION_BAD) return login_error();
      TRY(wait(state == PGRES_POLLING_READING ? POLLIN : POLLOUT));
    }
    pq_.setnonblocking(connection_, 1);
    detect_dead_peer(pq_.socket(connection_));
    TRY(set_variables(address.variables));
    timeout_ms_ = address.socket_timeout_ms;
    return {};
  }

  Status start(const std::string& sql) override {
    // A WAL sender has only the simple protocol. The extended one refuses a second statement.
    if ((is_replication_
             ? pq_.sendQuery(connection_, sql.c_str())
             : pq_.sendQueryParams(connection_, sql.c_str(), 0, nullptr, nullptr, nullptr, nullptr, 0)) == 0)
      return lost();
    pq_.setSingleRowMode(connection_);
    TRY(receive());
    columns_.clear();
    for (int i = 0; i < pq_.nfields(result_); ++i)
      columns_.push_back(postgres_column(pq_.fname(result_, i), pq_.ftype(result_, i), pq_.fmod(result_, i)));
    row_.resize(columns_.size());
    decoded_.resize(columns_.size());
    is_first_ = true;
    return {};
  }

  Result<bool> next() override {
    if (!std::exchange(is_first_, false)) TRY(receive());
    if (pq_.resultStatus(result_) != PGRES_SINGLE_TUPLE) {
      TRY(finish_statement());
      return false;
    }
    for (size_t i = 0; i < row_.size(); ++i) {
      const int field = static_cast<int>(i);
      row_[i].reset();
      if (pq_.getisnull(result_, 0, field) != 0) continue;
      row_[i].emplace(pq_.getvalue(result_, 0, field), static_cast<size_t>(pq_.getlength(result_, 0, field)));
      // Version 13 declares the plain text of TIMELINE_HISTORY as bytea.
      if (columns_[i].type != SqlType::binary || is_replication_) continue;
      const std::string_view hex = *row_[i];  // "\x00ff"
      const auto digit = [&](size_t at) { return (hex[at] & 15) + (hex[at] > '9' ? 9 : 0); };
      decoded_[i].clear();
      for (size_t at = 2; at + 1 < hex.size(); at += 2)
        decoded_[i] += static_cast<char>(digit(at) * 16 + digit(at + 1));
      row_[i] = decoded_[i];
    }
    return true;
  }

  Status start_stream(const std::string& command) override {
    if (pq_.sendQuery(connection_, command.c_str()) == 0) return lost();
    return receive();
  }

  Result<ByteView> take_message() override {
    pq_.freemem(std::exchange(message_, nullptr));
    int size = pq_.getCopyData(connection_, &message_, 1);
    if (size == 0) {
      if (pq_.consumeInput(connection_) == 0) return lost();
      size = pq_.getCopyData(connection_, &message_, 1);
    }
    if (size >= 0) return as_bytes({message_, static_cast<size_t>(size)});
    if (size < -1) return lost();
    TRY(receive());
    return connect::unavailable("the database has ended the replication stream");
  }

  void await_bytes(int wait_ms) override {
    pollfd watched{.fd = pq_.socket(connection_), .events = POLLIN, .revents = 0};
    ::poll(&watched, 1, wait_ms);
  }

  /// What the socket does not take at once leaves with the next call of libpq.
  Status send_message(ByteView message) override {
    const int queued =
        pq_.putCopyData(connection_, as_text(message).data(), static_cast<int>(message.size()));
    return queued < 0 || pq_.flush(connection_) < 0 ? Status(lost()) : Status();
  }

  /// One statement for all rows. Each column is one array in the binary format, whose elements need no escapes.
  Result<size_t> write(const Write& write) override {
    if (write.one_by_one && write.rows.size() > 1) return write_in_pipeline(write);
    TRY_ASSIGN(const Arrays arrays, arrays_of(write));
    if (pq_.sendQueryParams(connection_, array_statement(write).c_str(), arrays.count(), arrays.types.data(),
                            arrays.values.data(), arrays.sizes.data(), arrays.formats.data(), 0) == 0)
      return lost();
    TRY(receive());
    const size_t found = parse_integer<size_t>(pq_.cmdTuples(result_)).value_or(0);
    TRY(finish_statement());
    return found;
  }

  Result<std::vector<ListedTable>> tables() override {
    TRY_ASSIGN(const Rows rows, query(R"(
        SELECT nspname, relname, CASE relkind WHEN 'r' THEN 'TABLE' WHEN 'p' THEN 'PARTITIONED TABLE'
          WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'FOREIGN TABLE' END
        FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
        WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND nspname !~ '^pg_' AND nspname <> 'information_schema')",
                                      3));
    std::vector<ListedTable> listed;
    for (const auto& r : rows) listed.push_back({{.schema = r[0], .name = r[1]}, r[2]});
    return listed;
  }

  /// The native type has no length and is no domain, because an explicit cast would cut a long text in silence.
  Result<std::vector<Column>> describe(const TableName& table) override {
    TRY_ASSIGN(const Rows rows, query(R"(
        WITH RECURSIVE typed AS (
          SELECT attnum AS number, atttypid AS type, atttypmod AS modifier, attrelid AS relation, NULL::oid AS list
          FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped AND attrelid = to_regclass()" +
                                          postgres_literal(quoted(table)) + R"()
          UNION ALL SELECT number, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END,
              greatest(modifier, typtypmod), relation, CASE typtype WHEN 'd' THEN list ELSE t.oid END
            FROM typed JOIN pg_type t ON t.oid = type AND (typtype = 'd' OR typcategory = 'A' AND list IS NULL))
        SELECT attname, t.oid, CASE typname WHEN 'money' THEN scale(0::money::numeric) ELSE modifier END,
          list IS NOT NULL, attnotnull, atthasdef,
          attidentity <> '' OR pg_get_expr(adbin, adrelid) LIKE 'nextval(%', format_type(coalesce(list, t.oid), -1)
        FROM typed JOIN pg_type t ON t.oid = type AND typtype <> 'd' AND (typcategory <> 'A' OR list IS NOT NULL)
          JOIN pg_attribute ON attrelid = relation AND attnum = number
          LEFT JOIN pg_attrdef ON adrelid = relation AND adnum = number
        ORDER BY number)",
                                      8));
    std::vector<Column> described;
    for (const auto& r : rows) {
      Column& column = described.emplace_back(
          postgres_column(r[0], parse_integer<Oid>(r[1]).value_or(0), parse_integer<int>(r[2]).value_or(-1)));
      column.is_array = r[3] == "t";
      column.nullable = r[4] != "t";
      column.auto_increment = r[6] == "t";
      column.has_default = r[5] == "t" || column.auto_increment;
      column.native_type = r[7];
    }
    return described;
  }

  /// Partitions can have triggers and indexes of their own.
  Result<TableConstraints> constraints(const TableName& table, std::span<const Column>) override {
    const std::string relation = "to_regclass(" + postgres_literal(quoted(table)) + ")::oid";
    TRY_ASSIGN(const Rows rows, query(fmt::format(R"(
        WITH RECURSIVE tree AS (SELECT {0} AS id UNION SELECT inhrelid FROM pg_inherits JOIN tree ON inhparent = id)
        SELECT 'trigger', 0::oid, '' FROM pg_trigger JOIN tree ON tgrelid = id WHERE NOT tgisinternal
        UNION SELECT 'trigger', 0, '' FROM pg_class c JOIN tree ON c.oid = id WHERE relhasrules OR relkind NOT IN ('r', 'p')
        UNION SELECT 'foreign', 0, '' FROM pg_constraint JOIN tree ON conrelid = id WHERE contype = 'f'
        UNION SELECT 'unique', indexrelid,
            CASE WHEN indexprs IS NULL AND indpred IS NULL AND NOT indisexclusion THEN attname::text ELSE '' END
          FROM pg_index JOIN tree ON indrelid = id
            LEFT JOIN pg_attribute ON attrelid = id AND attnum = ANY (indkey[0:indnkeyatts - 1])
          WHERE indisunique OR indisexclusion
        UNION SELECT 'exact', 0, attname::text FROM pg_attribute LEFT JOIN pg_collation c ON c.oid = attcollation
          WHERE attrelid = {0} AND to_jsonb(c) ->> 'collisdeterministic' IS DISTINCT FROM 'false'
            AND atttypid = ANY ('{{bool,int2,int4,int8,bytea,uuid,text,varchar}}'::regtype[])
        UNION SELECT 'caseless', 0, attname::text FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
            LEFT JOIN pg_collation c ON c.oid = attcollation
          WHERE attrelid = {0} AND (to_jsonb(c) ->> 'collisdeterministic' = 'false'
            OR typoutput::text ~ '(citext|inet_|cidr_|macaddr8?_)out$'))",
                                                  relation),
                                      3));
    TableConstraints out{.has_foreign_keys = false, .has_triggers = false};
    std::map<std::string, std::vector<std::string>> keys;
    for (const auto& r : rows) {
      out.has_triggers |= r[0] == "trigger";
      out.has_foreign_keys |= r[0] == "foreign";
      if (r[0] == "exact") out.exact_columns.push_back(r[2]);
      if (r[0] == "caseless") out.caseless_columns.push_back(r[2]);
      if (r[0] != "unique") continue;
      if (std::vector<std::string>& columns = keys[r[1]]; !r[2].empty()) columns.push_back(r[2]);
    }
    for (auto& [index, columns] : keys) out.unique_keys.push_back(std::move(columns));
    return out;
  }

  Result<TableHistory> history(const TableName& table, const std::string& column) override {
    const std::string name = postgres_literal(quoted(table));
    const auto value_of = [this](const std::string& sql) -> Result<std::string> {
      const Result<Rows> rows = query(sql, 1);
      if (!rows.ok() && connect::is_transient(rows.error())) return rows.error();
      return rows.ok() && !rows->empty() ? rows->front()[0] : "";  // a right or a function may be missing
    };
    TableHistory history;
    TRY_ASSIGN(
        history.identity,
        value_of(fmt::format("SELECT system_identifier || '/' || oid FROM pg_control_system(), pg_class "
                             "WHERE oid = to_regclass({}) AND relkind IN ('r', 'p')",
                             name)));
    if (column.empty()) return history;
    TRY_ASSIGN(const std::string last,
               value_of(fmt::format("SELECT COALESCE(pg_sequence_last_value(s::regclass), 0) FROM "
                                    "pg_get_serial_sequence({}, {}) s WHERE s IS NOT NULL",
                                    name, postgres_literal(column))));
    history.last_number = parse_integer(last);
    return history;
  }

  Result<int64_t> start_time() override {
    TRY_ASSIGN(const Rows rows, query("SELECT extract(epoch FROM pg_postmaster_start_time())::int8", 1));
    return rows.empty() ? 0 : parse_integer(rows[0][0]).value_or(0);
  }

  Result<DatabaseClock> clock() override {
    TRY_ASSIGN(
        const Rows rows,
        query("SELECT floor(extract(epoch FROM now()) * 1000)::int8, "
              "least(extract(timezone FROM now()), extract(timezone FROM now() + interval '1 hour'))::int8",
              2));
    if (rows.empty()) return lost();
    return DatabaseClock{parse_integer(rows[0][0]).value_or(0), parse_integer(rows[0][1]).value_or(0)};
  }

  /// Every transaction holds a lock on its own virtual id until its rows are visible, and every user may see the
  /// locks. The start of another user's transaction is shown only to members of pg_read_all_stats. Writing to a table
  /// and nextval() both take a RowExclusiveLock. Autovacuum has no user.
  Result<std::vector<OpenTransaction>> open_transactions() override {
    TRY_ASSIGN(const Rows standby, query("SELECT 1 WHERE pg_is_in_recovery()", 1));
    if (!standby.empty()) return Error(ErrorCode::permission_denied, "the server is a standby");
    TRY_ASSIGN(const Rows rows, query(fmt::format(R"(
        SELECT virtualtransaction, 'the transaction of process ' || pid,
          floor(extract(epoch FROM min(xact_start)) * 1000)::int8, bool_or(mode = 'RowExclusiveLock'), false
        FROM pg_locks JOIN pg_stat_activity USING (pid)
        WHERE datname = current_database() AND pid <> pg_backend_pid() AND usesysid IS NOT NULL
          AND application_name <> '{}' AND query !~* '^vacuum'
        GROUP BY virtualtransaction, pid
        UNION ALL SELECT transaction::text, 'the prepared transaction ' || gid, NULL, true, true
        FROM pg_prepared_xacts WHERE database = current_database())",
                                                  kReaderName),
                                      5));
    std::vector<OpenTransaction> open;
    for (const auto& r : rows) open.push_back({r[0], r[1], parse_integer(r[2]), r[3] == "t", r[4] == "t"});
    return open;
  }

  std::string folded(std::string_view identifier) const override { return lower_case(identifier); }

  std::string type_name(const Column& column, bool) const override {
    constexpr const char* kNames[] = {
        "BOOLEAN",   "SMALLINT",    "SMALLINT", "INT",  "BIGINT", "REAL", "DOUBLE PRECISION",
        "DECIMAL",   "TEXT",        "JSONB",    "UUID", "BYTEA",  "DATE", "TIME",
        "TIMESTAMP", "TIMESTAMPTZ", "INTERVAL", "TEXT"};
    std::string name = kNames[static_cast<size_t>(column.type)];
    if (column.type == SqlType::decimal && column.scale >= 0 &&
        column.precision >= std::max<int>(column.scale, 1))
      name += fmt::format("({},{})", column.precision, column.scale);
    return column.is_array ? name + "[]" : name;
  }

 private:
  Status set_variables(std::map<std::string, std::string> variables) {
    variables.insert({{"DateStyle", "ISO"}, {"bytea_output", "hex"}, {"extra_float_digits", "3"}});
    std::string sql = "SELECT ";
    for (const auto& [name, value] : variables)
      sql += fmt::format("set_config({}, {}, false), ", postgres_literal(name), postgres_literal(value));
    TRY(execute(sql + "1"));
    // Ends a statement whose task is gone. Old servers and some systems do not have it.
    const Status set = execute("SET client_connection_check_interval = 5000");
    return !set.ok() && connect::is_transient(set.error()) ? set : Status();
  }

  Error login_error() const {
    std::string_view message = pq_.errorMessage(connection_);
    // With sslmode=prefer, there is a message for each of two attempts.
    if (const size_t at = message.rfind(" failed: "); at != message.npos) message.remove_prefix(at + 9);
    message = take_until(message, '\n');
    if (const size_t at = message.find(":  "); at != message.npos && message.substr(at + 3).find(": ") == 5) {
      const std::string_view state = message.substr(at + 3, 5);
      return error_of_state(state, message.substr(at + 10));
    }
    return connect::unavailable(std::string(message));
  }

  Error lost() const {
    std::string_view message = pq_.errorMessage(connection_);
    return connect::unavailable(
        fmt::format("the connection to the database is lost: {}", take_until(message, '\n')));
  }

  Result<int> wait(int events) {
    if (stop_wait_ms_ > 0) {
      pollfd watched{.fd = pq_.socket(connection_), .events = static_cast<short>(events), .revents = 0};
      if (::poll(&watched, 1, stop_wait_ms_) > 0) return watched.revents;
      return connect::unavailable("the database does not answer");
    }
    return wait_for_socket(pq_.socket(connection_), events, timeout_ms_, context_);
  }

  /// Replaces `result_`; it is null after the last one.
  Status take_result() {
    pq_.clear(std::exchange(result_, nullptr));
    while (pq_.isBusy(connection_) != 0) {
      const int unsent = pq_.flush(connection_);
      if (unsent < 0) return lost();
      TRY(wait(unsent > 0 ? POLLIN | POLLOUT : POLLIN));
      if (pq_.consumeInput(connection_) == 0) return lost();
    }
    result_ = pq_.getResult(connection_);
    return {};
  }

  /// The next result, which is no error.
  Status receive() {
    TRY(take_result());
    const ExecStatusType status = pq_.resultStatus(result_);
    if (status == PGRES_SINGLE_TUPLE || status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK) return {};
    if (status == PGRES_COPY_BOTH) return {};
    if (status != PGRES_FATAL_ERROR) return Error(ErrorCode::invalid_config, "the statement is not a query");
    Error error = result_error();
    if (!connect::is_transient(error)) TRY(finish_statement());
    return error;
  }

  Error result_error() const {
    const char* state = pq_.resultErrorField(result_, PG_DIAG_SQLSTATE);
    const char* message = pq_.resultErrorField(result_, PG_DIAG_MESSAGE_PRIMARY);
    return state == nullptr || message == nullptr ? lost() : error_of_state(state, message);
  }

  /// The parameters of array_statement().
  struct Arrays {
    int count() const { return static_cast<int>(types.size()); }

    std::vector<Bytes> storage;
    std::vector<Oid> types;
    std::vector<const char*> values;
    std::vector<int> sizes, formats;
  };

  static Result<Arrays> arrays_of(const Write& write) {
    Arrays arrays;
    for (size_t i = 0; i < write.columns.size(); ++i) {
      const bool is_binary = write.columns[i].type == SqlType::binary && !write.columns[i].is_array;
      const Bytes& array = arrays.storage.emplace_back(array_of(write, i, is_binary ? kByteaOid : kTextOid));
      if (array.size() >= 1 << 30)
        return Error(ErrorCode::invalid_record, "a value is too large for PostgreSQL");
      arrays.types.push_back(is_binary ? kByteaArrayOid : kTextArrayOid);
      arrays.values.push_back(as_text(array).data());
      arrays.sizes.push_back(static_cast<int>(array.size()));
      arrays.formats.push_back(1);
    }
    return arrays;
  }

  /// A statement for each row, which is parsed once. All are sent before the first result is read.
  Result<size_t> write_in_pipeline(const Write& write) {
    if (pq_.enterPipelineMode(connection_) == 0) return lost();
    Status outcome;
    Write single = write;
    for (size_t i = 0; i < write.rows.size() && outcome.ok(); ++i) {
      single.rows = write.rows.subspan(i, 1);
      const Result<Arrays> row = arrays_of(single);
      if (!row.ok()) {
        outcome = row.error();
      } else if ((i == 0 && pq_.sendPrepare(connection_, "", array_statement(single).c_str(), row->count(),
                                            row->types.data()) == 0) ||
                 pq_.sendQueryPrepared(connection_, "", row->count(), row->values.data(), row->sizes.data(),
                                       row->formats.data(), 0) == 0) {
        return lost();
      }
    }
    if (pq_.pipelineSync(connection_) == 0) return lost();
    size_t found = 0;
    // The results of a statement end with null. After an error the server skips the others.
    for (bool had_result = false;; had_result = result_ != nullptr) {
      TRY(take_result());
      if (result_ == nullptr && !had_result) return lost();
      if (result_ == nullptr) continue;
      const ExecStatusType status = pq_.resultStatus(result_);
      if (status == PGRES_PIPELINE_SYNC) break;
      if (status == PGRES_COMMAND_OK) found += parse_integer<size_t>(pq_.cmdTuples(result_)).value_or(0);
      if (status == PGRES_FATAL_ERROR && outcome.ok()) outcome = result_error();
    }
    pq_.clear(std::exchange(result_, nullptr));
    if (pq_.exitPipelineMode(connection_) == 0) return lost();
    TRY(outcome);
    return found;
  }

  Status finish_statement() {
    TRY(take_result());
    return result_ == nullptr ? Status() : lost();
  }

  /// Dimensions, whether there are nulls, the elements' type, their count, the first index; then each length and value.
  static Bytes array_of(const Write& write, size_t column, Oid element) {
    size_t size = 20;
    for (const Parameter* row : write.rows) size += 4 + row[column].data.size();
    Bytes array(size);
    uint8_t* at = array.data();
    for (const size_t number : {size_t{1}, size_t{1}, size_t{element}, write.rows.size(), size_t{1}})
      store_be(std::exchange(at, at + 4), static_cast<uint32_t>(number));
    for (const Parameter* row : write.rows) {
      const auto& [kind, data] = row[column];
      store_be(at, kind == Parameter::Kind::null ? -1 : static_cast<int32_t>(data.size()));
      at = std::ranges::copy(as_bytes(data), at + 4).out;
    }
    return array;
  }

  std::string array_statement(const Write& write) const {
    const std::string table = quoted(write.table);
    const std::string arrays = fmt::format("unnest({}) AS u({})", joined(write.columns, "${1}", ", ", 1),
                                           joined(write.columns, "c{1}"));
    const std::string key = joined(write.columns.first(write.key_count), "t.{0} = u.c{1}::{2}", " AND ");
    if (write.operation == Operation::remove)
      return fmt::format("DELETE FROM {} t USING {} WHERE {}", table, arrays, key);
    if (write.operation == Operation::update)
      return fmt::format(
          "UPDATE {} t SET {} FROM {} WHERE {}", table,
          joined(write.columns.subspan(write.key_count), "{0} = u.c{1}::{2}", ", ", write.key_count), arrays,
          key);
    return fmt::format("INSERT INTO {} ({}) OVERRIDING SYSTEM VALUE SELECT {} FROM {}{}", table,
                       joined(write.columns, "{0}"), joined(write.columns, "c{1}::{2}"), arrays,
                       on_conflict(write));
  }

  Libpq pq_;
  const connect::Context& context_;
  int64_t timeout_ms_;
  const int stop_wait_ms_;  // 0 unless Address::outlasts_stop
  const bool is_replication_;
  PGconn* connection_ = nullptr;
  char* message_ = nullptr;  // of the replication stream
  PGresult* result_ = nullptr;
  bool is_first_ = false;             // next() has not yet returned the row in `result_`
  std::vector<std::string> decoded_;  // the binary cells of the row
};

}  // namespace

// The identifiers of the built-in types are fixed (pg_type.dat).
Column postgres_column(std::string name, uint32_t oid, int modifier) {
  using enum SqlType;
  constexpr std::pair<Oid, SqlType> kTypes[] = {
      {16, boolean},    {17, binary},   {18, text},   {19, text},        {20, int64},
      {21, int16},      {23, int32},    {25, text},   {26, int64},       {114, json},
      {700, float32},   {701, float64}, {1042, text}, {1043, text},      {1082, date},
      {1083, time},     {2950, uuid},   {3802, json}, {1114, timestamp}, {1184, zoned_timestamp},
      {1186, interval}, {1700, decimal}};
  Column column{.name = std::move(name)};
  for (const auto& [known, type] : kTypes) {
    if (known == oid) column.type = type;
  }
  column.rounds_like = oid == kMoneyOid ? decimal : oid == kTimeTzOid ? time : other;
  if ((column.type >= time && column.type <= zoned_timestamp) || column.rounds_like != other)
    column.scale = static_cast<int16_t>(modifier >= 0 ? modifier : 6);
  if (column.type == interval) limit_interval(column, modifier);
  column.is_padded = oid == 1042;
  if (column.type == decimal && modifier >= 4) {
    column.precision = (modifier - 4) >> 16;
    column.scale = static_cast<int16_t>((((modifier - 4) & 0x7ff) ^ 1024) - 1024);  // 11 bits with a sign
  }
  return column;
}

std::string postgres_literal(std::string_view text) {
  std::string out = "E'";
  for (const char c : text) out.append(c == '\'' || c == '\\' ? 2 : 1, c);
  return out + "'";
}

Result<std::unique_ptr<ReplicationSession>> ReplicationSession::connect_to(Address address,
                                                                           const connect::Context& context) {
  address.keywords["replication"] = "database";
  auto session = std::make_unique<Postgres>(address, context);
  TRY(session->log_in(address, address.hosts.front()));
  return std::unique_ptr<ReplicationSession>(std::move(session));
}

Opened open_postgres(const Address& address, const Host& host, const connect::Context& context) {
  auto connection = std::make_unique<Postgres>(address, context);
  TRY(with_tls_hint(address, host, connection->log_in(address, host)));
  return Opened(std::move(connection));
}

}  // namespace millrace::connectors::database
