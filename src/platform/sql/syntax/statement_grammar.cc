// All statements; queries are in query_grammar.cc.
#include <fmt/core.h>

#include "base/strings/text.h"
#include "platform/sql/syntax/grammar.h"

namespace millrace::sql::grammar {
namespace {

class StatementGrammar {
  using enum ast::StatementKind;

 public:
  StatementGrammar(TokenReader& reader, ast::Statement& statement) : in_(reader), out_(statement) {}

  /// Like the rules that it calls, fills in the statement and returns its kind.
  ast::StatementKind read() {
    if (in_.at("SELECT")) return with_query(query);
    if (in_.accept("CREATE")) return read_create();
    if (in_.accept("INSERT")) return read_insert();
    if (in_.accept("ALTER SYSTEM")) return read_setting(alter_system);
    if (in_.accept("ALTER")) return read_alter();
    if (in_.accept("DROP")) return read_drop();
    if (in_.accept("SHOW") || in_.accept("LIST")) return read_show();
    if (in_.accept("DESCRIBE") || in_.accept("DESC")) return read_describe();
    if (in_.accept("EXPLAIN")) return read_explain();
    if (in_.accept("PRINT")) return read_print();
    if (in_.accept("TERMINATE")) return read_control(terminate);
    if (in_.accept("PAUSE")) return read_control(pause);
    if (in_.accept("RESUME")) return read_control(resume);
    if (in_.accept("SET")) return read_setting(set);
    if (in_.accept("UNSET")) return read_setting(unset);
    if (in_.accept("DEFINE")) return read_variable(define);
    if (in_.accept("UNDEFINE")) return read_variable(undefine);
    if (in_.accept("ASSERT")) return read_assert();
    if (in_.peek().is_any("EMIT LIMIT WHERE WINDOW GROUP PARTITION HAVING FROM WITH")) {
      in_.fail(in_.position(), fmt::format("a statement cannot start with {}. If it continues the previous "
                                           "statement, remove the ';' before it",
                                           in_.peek().value()));
    }
    if (!in_.accept("RUN"))
      in_.fail_expecting("a statement such as SELECT, CREATE, INSERT, SHOW, DESCRIBE or DROP");
    in_.expect("SCRIPT");
    out_.value = in_.string("a path");
    return run_script;
  }

 private:
  ast::StatementKind read_create() {
    if (in_.at("CONNECTOR")) in_.fail_expecting("SOURCE CONNECTOR or SINK CONNECTOR");
    if (in_.peek(1).is("CONNECTOR") && accept_connector_kind()) {
      in_.take();
      conditional_name("IF NOT EXISTS");
      if (!in_.at("WITH")) in_.fail_expecting("WITH");
      properties();
      return create_connector;
    }
    if (in_.accept("TYPE")) {
      conditional_name("IF NOT EXISTS");
      in_.expect("AS");
      out_.type = read_type(in_);
      return create_type;
    }
    out_.or_replace = in_.accept("OR REPLACE");
    out_.read_only = in_.accept("SOURCE");
    if (in_.peek().is_any("MATERIALIZED VIEW"))
      in_.fail(in_.position(), "write CREATE TABLE name AS SELECT ...: such a table is a materialized view");
    stream_or_table("STREAM, TABLE, TYPE, SOURCE CONNECTOR or SINK CONNECTOR");
    conditional_name("IF NOT EXISTS");
    columns();
    properties();
    if (!in_.at("AS") && !in_.at("SELECT")) return create_source;
    if (out_.read_only)
      in_.fail(in_.position(), "a query cannot write to a SOURCE stream or table: remove SOURCE");
    if (!out_.columns.empty())
      in_.fail(in_.position(), "the query defines the columns: remove the list of columns");
    in_.expect("AS");
    return with_query(create_as);
  }

  ast::StatementKind read_insert() {
    in_.expect("INTO");
    out_.name = in_.name("a stream or table");
    if (!in_.at("WITH") && !in_.at("SELECT")) return with_row(insert_values, "VALUES");
    properties();
    return with_query(insert_select);
  }

  ast::StatementKind read_alter() {
    stream_or_table("STREAM, TABLE or SYSTEM");
    out_.name = in_.name("a name");
    do {
      in_.expect("ADD");
      in_.accept("COLUMN");
      out_.columns.push_back({in_.name("a column"), read_type(in_)});
    } while (in_.accept_comma());
    return alter_source;
  }

  ast::StatementKind read_drop() {
    ast::StatementKind kind = drop_source;
    if (in_.accept("TYPE")) {
      kind = drop_type;
    } else if (in_.accept("CONNECTOR")) {
      kind = drop_connector;
    } else {
      stream_or_table("STREAM, TABLE, TYPE or CONNECTOR");
    }
    conditional_name("IF EXISTS");
    out_.delete_topic = kind == drop_source && in_.accept("DELETE TOPIC");
    return kind;
  }

  ast::StatementKind read_show() {
    out_.all = in_.accept("ALL TOPICS");
    if (out_.all || in_.accept("TOPICS")) return maybe_extended(show_topics);
    if (in_.accept("STREAMS")) return maybe_extended(show_streams);
    if (in_.accept("TABLES")) return maybe_extended(show_tables);
    if (in_.accept("QUERIES")) return maybe_extended(show_queries);
    if (in_.accept("TYPES")) return show_types;
    if (in_.accept("FUNCTIONS")) return show_functions;
    if (in_.accept("PROPERTIES")) return show_properties;
    if (in_.accept("VARIABLES")) return show_variables;
    if (in_.accept("CONNECTOR PLUGINS")) return show_connector_plugins;
    if (!accept_connector_kind() && !in_.at("CONNECTORS"))
      in_.fail_expecting(
          "STREAMS, TABLES, TOPICS, QUERIES, TYPES, FUNCTIONS, PROPERTIES, VARIABLES, CONNECTORS or "
          "CONNECTOR PLUGINS");
    in_.expect("CONNECTORS");
    return show_connectors;
  }

  ast::StatementKind read_describe() {
    if (in_.accept("STREAMS")) return maybe_extended(describe_streams);
    if (in_.accept("TABLES")) return maybe_extended(describe_tables);
    if (in_.accept("FUNCTION")) return with_name(describe_function, "a function");
    if (in_.accept("CONNECTOR")) return with_name(describe_connector, "a connector");
    out_.extended = in_.accept("EXTENDED");  // its place in KSQL 5
    return maybe_extended(with_name(describe_source, "a stream or table"));
  }

  ast::StatementKind read_explain() {
    // This also bounds the recursion through read_statement().
    if (in_.at("EXPLAIN")) in_.fail_expecting("a query id or a statement with a query");
    if (in_.peek().is_any(kStatementWords)) {
      out_.explained = std::make_shared<ast::Statement>(read_statement(in_));
    } else {
      query_id();
    }
    return explain;
  }

  ast::StatementKind read_print() {
    out_.name = in_.external_name("a topic");
    out_.print.from_beginning = in_.accept("FROM");
    if (out_.print.from_beginning) in_.expect("BEGINNING");
    if (in_.accept("INTERVAL") || in_.accept("SAMPLE"))
      out_.print.interval = in_.integer("the interval", 1, INT32_MAX);
    if (in_.accept("LIMIT")) out_.print.limit = in_.integer("the limit", 0, INT64_MAX);
    return print;
  }

  ast::StatementKind read_control(ast::StatementKind kind) {
    const bool one = in_.accept("QUERY");  // KSQL 5
    out_.all = !one && in_.accept("ALL");
    if (!out_.all) query_id();
    if (kind != resume || out_.all || !in_.accept("SKIP")) return kind;
    ast::RecordAddress& skipped = out_.skipped.emplace();
    skipped.topic = in_.external_name("a topic").text;
    in_.expect("PARTITION");
    skipped.partition = static_cast<int32_t>(in_.integer("the partition", 0, INT32_MAX));
    in_.expect("OFFSET");
    skipped.offset = in_.integer("the offset", 0, INT64_MAX);
    return kind;
  }

  ast::StatementKind read_setting(ast::StatementKind kind) {
    out_.name.position = in_.position();
    out_.name.text = in_.string("the name of a property");
    return kind == unset ? kind : with_value(kind);
  }

  ast::StatementKind read_variable(ast::StatementKind kind) {
    if (in_.peek().kind != TokenKind::word) in_.fail_expecting("the name of a variable, without quotes");
    out_.name.position = in_.position();
    out_.name.text = in_.take().text;
    return kind == undefine ? kind : with_value(kind);
  }

  ast::StatementKind read_assert() {
    if (in_.accept("VALUES")) return with_row(with_name(assert_values, "a stream or table"), "VALUES");
    if (in_.accept("NULL VALUES")) return with_row(with_name(assert_tombstone, "a stream or table"), "KEY");
    if (in_.peek().is_any("NOT TOPIC SCHEMA")) return read_assert_exists();
    stream_or_table("TOPIC, SCHEMA, NOT EXISTS, VALUES, NULL VALUES, STREAM or TABLE");
    out_.name = in_.name("a name");
    columns();
    properties();
    return assert_source;
  }

  ast::StatementKind read_assert_exists() {
    out_.assertion.exists = !in_.accept("NOT EXISTS");
    const bool topic = in_.accept("TOPIC");
    if (topic) {
      out_.name = in_.external_name("a topic");
      properties();
    } else {
      if (!in_.accept("SCHEMA")) in_.fail_expecting("[NOT EXISTS] TOPIC or SCHEMA");
      if (!in_.peek().is_any("SUBJECT ID")) in_.fail_expecting("SUBJECT or ID");
      if (in_.accept("SUBJECT")) out_.name = in_.external_name("a subject");
      if (in_.accept("ID"))
        out_.assertion.schema_id = static_cast<int32_t>(in_.integer("the id", 0, INT32_MAX));
    }
    if (in_.accept("TIMEOUT")) out_.assertion.timeout_ms = in_.duration(0);
    return topic ? assert_topic : assert_schema;
  }

  // Parts that several statements have.

  ast::StatementKind with_name(ast::StatementKind kind, std::string_view what) {
    out_.name = in_.name(what);
    return kind;
  }

  ast::StatementKind with_query(ast::StatementKind kind) {
    out_.query = read_query(in_);
    return kind;
  }

  ast::StatementKind with_value(ast::StatementKind kind) {
    in_.expect("=");
    out_.value = literal();
    return kind;
  }

  ast::StatementKind with_row(ast::StatementKind kind, std::string_view keyword) {
    if (in_.accept("(")) {
      std::set<std::string> seen;
      do {
        in_.require_new(seen, out_.column_names.emplace_back(in_.name("a column")));
      } while (in_.accept_comma());
      in_.expect(")");
    }
    in_.expect(keyword);
    in_.expect("(");
    out_.values = read_expressions(in_);
    in_.expect(")");
    if (in_.at(", (")) in_.fail(in_.position(), "write one statement for each row");
    return kind;
  }

  ast::StatementKind maybe_extended(ast::StatementKind kind) {
    out_.extended = out_.extended || in_.accept("EXTENDED");
    return kind;
  }

  void stream_or_table(std::string_view expected) {
    if (!in_.peek().is_any("STREAM TABLE")) in_.fail_expecting(expected);
    out_.table = in_.take().is("TABLE");
  }

  bool accept_connector_kind() {
    if (!in_.peek().is_any("SOURCE SINK")) return false;
    out_.connector = in_.take().is("SINK") ? ast::ConnectorKind::sink : ast::ConnectorKind::source;
    return true;
  }

  void conditional_name(std::string_view condition) {
    out_.conditional = in_.accept(condition);
    out_.name = in_.name("a name");
    if (in_.peek().is_any("- .")) in_.fail(out_.name.position, "a name with '-' or '.' needs backquotes");
  }

  void query_id() {
    const bool quoted = in_.peek().is_quoted();
    out_.name = in_.external_name("a query id (see SHOW QUERIES)");
    if (!quoted) out_.name.text = upper_case(out_.name.text);
  }

  void columns() {
    if (!in_.accept("(")) return;
    std::set<std::string> seen;
    do {
      if (in_.at("PRIMARY KEY"))
        in_.fail(in_.position(), "write PRIMARY KEY after the type of each key column");
      ast::Column column{in_.name("a column"), read_type(in_)};
      in_.require_new(seen, column.name);
      if (in_.accept("KEY")) {
        column.role = ast::ColumnRole::key;
      } else if (in_.accept("PRIMARY KEY")) {
        column.role = ast::ColumnRole::primary_key;
      } else if (in_.accept("HEADERS")) {
        column.role = ast::ColumnRole::headers;
      } else if (in_.accept("HEADER (")) {
        column.role = ast::ColumnRole::header;
        column.header_key = in_.string("the key of a header");
        in_.expect(")");
      }
      if (in_.at("NOT NULL")) in_.fail(in_.position(), "every column can be null: remove NOT NULL");
      out_.columns.push_back(std::move(column));
    } while (in_.accept_comma());
    if (!in_.accept(")")) in_.fail_expecting("',' or ')'");
  }

  void properties() {
    if (!in_.accept("WITH")) return;
    in_.expect("(");
    std::set<std::string> seen;
    do {
      ast::Property property{in_.external_name("the name of a property")};
      // The properties of a connector are Connect's own keys, which are case-sensitive.
      if (out_.connector == ast::ConnectorKind::any) property.name.text = upper_case(property.name.text);
      in_.require_new(seen, property.name);
      in_.expect("=");
      property.is_string = in_.peek().kind == TokenKind::string;
      property.value = literal();
      out_.properties.push_back(std::move(property));
    } while (in_.accept_comma());
    if (!in_.accept(")")) in_.fail_expecting("',' or ')'");
  }

  std::string literal() {
    if (in_.peek().is_number() || in_.peek().is_any("TRUE FALSE")) return lower_case(in_.take().text);
    if (in_.peek(1).is_number() && in_.accept("-")) return std::string("-").append(literal());
    return in_.string("a value");
  }

  TokenReader& in_;
  ast::Statement& out_;
};

}  // namespace

ast::Statement read_statement(TokenReader& in) {
  const Token& first = in.peek();
  ast::Statement statement{.position = first.position};
  statement.kind = StatementGrammar(in, statement).read();
  statement.text = in.text_since(first);
  statement.text += ';';
  return statement;
}

}  // namespace millrace::sql::grammar
