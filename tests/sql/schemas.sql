-- Schemas that are made from columns. A record names its schema by the id, so a record with the id of a schema that
-- was registered before shows that the query has generated the same text.
CREATE STREAM bins (id INT KEY, tags MAP<STRING, INT>, spot STRUCT<row_nr INT, geo STRUCT<x DOUBLE>>, kg DECIMAL(5, 1), at TIMESTAMP)
  WITH (KAFKA_TOPIC='bins', VALUE_FORMAT='JSON');

--@test: Avro has ksqlDB's names, annotations and maps
--@schema: OUT-value | AVRO | {"type":"record","name":"KsqlDataSourceSchema","namespace":"io.confluent.ksql.avro_schemas","fields":[{"name":"TAGS","type":["null",{"type":"array","items":{"type":"record","name":"KsqlDataSourceSchema_TAGS","fields":[{"name":"key","type":["null","string"],"default":null},{"name":"value","type":["null","int"],"default":null}],"connect.internal.type":"MapEntry"},"connect.name":"io.confluent.ksql.avro_schemas.KsqlDataSourceSchema_TAGS"}],"default":null},{"name":"GEO","type":["null",{"type":"record","name":"KsqlDataSourceSchema_GEO","fields":[{"name":"X","type":["null","double"],"default":null}],"connect.name":"io.confluent.ksql.avro_schemas.KsqlDataSourceSchema_GEO"}],"default":null},{"name":"KG","type":["null",{"type":"bytes","scale":1,"precision":5,"connect.version":1,"connect.parameters":{"scale":"1","connect.decimal.precision":"5"},"connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"}],"default":null},{"name":"AT","type":["null",{"type":"long","connect.version":1,"connect.name":"org.apache.kafka.connect.data.Timestamp","logicalType":"timestamp-millis"}],"default":null}],"connect.name":"io.confluent.ksql.avro_schemas.KsqlDataSourceSchema"}
CREATE STREAM out WITH (VALUE_FORMAT='AVRO') AS SELECT id, tags, spot->geo, kg, at FROM bins;
INSERT INTO bins (tags, kg) VALUES (MAP('a' := 1), 0.5);
--@consume: OUT | null | \x00\x00\x00\x00\x01\x02\x02\x02\x02a\x02\x02\x00\x00\x02\x02\x05\x00
CREATE STREAM again WITH (KAFKA_TOPIC='OUT', VALUE_FORMAT='AVRO');
SELECT tags['a'], kg FROM again;
--@rows: [1,0.5]

--@test: the NULL key of an Avro map is 'null'
CREATE STREAM maps (m MAP<STRING, INT>) WITH (KAFKA_TOPIC='maps', VALUE_FORMAT='AVRO');
--@produce: maps | null | \x00\x00\x00\x00\x01\x02\x02\x00\x02\x02\x00
SELECT m['null'] FROM maps;
--@rows: [1]

--@test: two fields that want the same Avro name
CREATE STREAM out WITH (VALUE_FORMAT='AVRO') AS SELECT id, spot, STRUCT(y := 1) AS spot_geo FROM bins;
INSERT INTO bins (spot) VALUES (STRUCT(geo := STRUCT(x := 2)));
SELECT spot->geo->x, spot_geo->y FROM out;
--@rows: [2.0,1]

--@test: JSON Schema has open objects, a key that can be null, and maps as arrays
--@schema: OUT-key | JSON | {"oneOf":[{"type":"null"},{"type":"integer","connect.type":"int32"}]}
--@schema: OUT-value | JSON | {"type":"object","properties":{"AT":{"connect.index":1,"oneOf":[{"type":"null"},{"type":"integer","title":"org.apache.kafka.connect.data.Timestamp","connect.version":1,"connect.type":"int64"}]},"TAGS":{"connect.index":0,"oneOf":[{"type":"null"},{"type":"array","connect.type":"map","items":{"type":"object","properties":{"value":{"connect.index":1,"oneOf":[{"type":"null"},{"type":"integer","connect.type":"int32"}]},"key":{"connect.index":0,"oneOf":[{"type":"null"},{"type":"string"}]}}}}]}}}
CREATE STREAM out WITH (FORMAT='JSON_SR') AS SELECT id, tags, at FROM bins;
INSERT INTO bins (id, tags) VALUES (7, MAP('a' := 1));
--@consume: OUT | \x00\x00\x00\x00\x017 | \x00\x00\x00\x00\x02{"TAGS":[{"key":"a","value":1}],"AT":null}
CREATE STREAM again WITH (KAFKA_TOPIC='OUT', FORMAT='JSON_SR');
SELECT rowkey, tags FROM again;
--@rows: [7,{"a":1}]

--@test: a query inherits the name of a Protobuf message
--@schema: carts-value | PROTOBUF | syntax = "proto3"; package yard; message Other { bool b = 1; } message Cart { int32 WHEELS = 1; }
--@schema: OUT-value | PROTOBUF | syntax = "proto3"; package yard; message Cart { optional int32 WHEELS = 1; }
CREATE STREAM carts WITH (KAFKA_TOPIC='carts', VALUE_FORMAT='PROTOBUF');
--@refused: has several messages
CREATE STREAM carts WITH (KAFKA_TOPIC='carts', VALUE_FORMAT='PROTOBUF', VALUE_SCHEMA_FULL_NAME='yard.Cart');
CREATE STREAM out AS SELECT * FROM carts;
INSERT INTO carts VALUES (4);
--@consume: OUT | null | \x00\x00\x00\x00\x02\x00\x08\x04

--@test: a oneof is a STRUCT
--@schema: doors-value | PROTOBUF | syntax = "proto3"; message Door { int32 nr = 1; oneof lock { string code = 2; int64 card = 3; } }
CREATE STREAM doors WITH (KAFKA_TOPIC='doors', VALUE_FORMAT='PROTOBUF');
INSERT INTO doors (nr, lock_0) VALUES (1, STRUCT(card := 9));
INSERT INTO doors (nr) VALUES (2);
--@consume: doors | null | \x00\x00\x00\x00\x01\x00\x08\x01\x18\x09
SELECT * FROM doors;
--@rows: [{"CODE":null,"CARD":9},1], [null,2]

--@test: a union of JSON Schema is a STRUCT
--@schema: cells-value | JSON | {"type":"object","properties":{"v":{"oneOf":[{"type":"null"},{"type":"string"},{"type":"integer"}]}}}
CREATE STREAM cells WITH (KAFKA_TOPIC='cells', VALUE_FORMAT='JSON_SR', VALUE_SCHEMA_ID=1);
CREATE STREAM out AS SELECT * FROM cells;
--@produce: cells | null | \x00\x00\x00\x00\x01{"v":8}
--@consume: OUT | null | \x00\x00\x00\x00\x02{"v":8}
SELECT * FROM out;
--@rows: [{"io.confluent.connect.json.OneOf.field.0":null,"io.confluent.connect.json.OneOf.field.1":8}]

--@test: properties of JSON Schema without an index are in ksqlDB's order
--@schema: cells-value | JSON | {"type":"object","properties":{"b":{"type":"string"},"p":{"type":"string"},"a":{"type":"string"}}}
CREATE STREAM cells WITH (KAFKA_TOPIC='cells', VALUE_FORMAT='JSON_SR');
ASSERT STREAM cells (p STRING, a STRING, b STRING);

--@test: a given schema becomes a version of the subject
--@schema: elsewhere | AVRO | {"type":"record","name":"Bin","fields":[{"name":"N","type":"int"}]}
CREATE STREAM out WITH (VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=1) AS SELECT id, 3 AS n FROM bins;
CREATE STREAM again WITH (KAFKA_TOPIC='OUT', VALUE_FORMAT='AVRO');
ASSERT STREAM again (n INT);

--@test: DELIMITED is quoted as by ksqlDB
CREATE STREAM notes (k STRING KEY, a STRING, b STRING, c STRING) WITH (KAFKA_TOPIC='notes', FORMAT='DELIMITED');
INSERT INTO notes VALUES ('-4', '_x', '#1', '');
INSERT INTO notes VALUES ('z', '', '-4', 'end ');
--@consume: notes | "-4" | "_x","#1",""
--@consume: notes | z | "",-4,"end "

--@test: DELIMITED tells an empty string from NULL, and refuses a second line
CREATE STREAM lines (s STRING, b BOOLEAN, d DOUBLE) WITH (KAFKA_TOPIC='lines', VALUE_FORMAT='DELIMITED');
SELECT * FROM lines EMIT CHANGES;
--@produce: lines | null | "",false,2f
--@produce: lines | null | \x0a"a" ,TRUE,1\x0d\x0a
--@produce: lines | null | ,,
--@logged:
--@produce: lines | null | a,true,1\x0d\x0amore
--@logged: found more
--@produce: lines | null | a,maybe,1
--@logged: field B
--@rows: ["",false,2.0], ["a",true,1.0], [null,null,null]

--@test: columns that a format cannot hold
CREATE STREAM a (`9 lives` INT) WITH (KAFKA_TOPIC='a', VALUE_FORMAT='AVRO');
--@refused: cannot name a field `9 lives`
CREATE STREAM a (s STRUCT<`x-y` INT>) WITH (KAFKA_TOPIC='a', VALUE_FORMAT='PROTOBUF');
--@refused: cannot name a field `x-y`
CREATE STREAM a (m ARRAY<MAP<INT, INT>>) WITH (KAFKA_TOPIC='a', VALUE_FORMAT='JSON');
--@refused: only supports STRING keys
CREATE STREAM a (n INT) WITH (KAFKA_TOPIC='a', VALUE_FORMAT='DELIMITED', WRAP_SINGLE_VALUE=true);
--@refused: does not support WRAP_SINGLE_VALUE
