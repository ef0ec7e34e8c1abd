-- Formats, schemas, headers and timestamps. The bytes were worked out from the specifications of the formats.

--@test: all types pass through all formats, by inferred schemas
CREATE STREAM s (k INT KEY, b BOOLEAN, l BIGINT, r DOUBLE, d DECIMAL(25, 2), y BYTES, dt DATE, t TIME, ts TIMESTAMP,
    a ARRAY<STRUCT<x STRING>>, m MAP<STRING, ARRAY<INT>>) WITH (KAFKA_TOPIC='s', FORMAT='JSON');
CREATE STREAM a WITH (FORMAT='AVRO') AS SELECT * FROM s;
CREATE STREAM a2 WITH (KAFKA_TOPIC='A', FORMAT='AVRO');
CREATE STREAM p WITH (FORMAT='PROTOBUF') AS SELECT * FROM a2;
CREATE STREAM p2 WITH (KAFKA_TOPIC='P', FORMAT='PROTOBUF');
CREATE STREAM j WITH (FORMAT='JSON_SR') AS SELECT * FROM p2;
CREATE STREAM j2 WITH (KAFKA_TOPIC='J', FORMAT='JSON_SR');
CREATE STREAM n WITH (FORMAT='PROTOBUF_NOSR') AS SELECT * FROM j2;
CREATE STREAM o WITH (FORMAT='JSON') AS SELECT * FROM n;
ASSERT STREAM o (ROWKEY INT KEY, b BOOLEAN, l BIGINT, r DOUBLE, d DECIMAL(25, 2), y BYTES, dt DATE, t TIME, ts TIMESTAMP,
    a ARRAY<STRUCT<x STRING>>, m MAP<STRING, ARRAY<INT>>);
INSERT INTO s VALUES (7, true, -5000000000, 0.25, -12345678901234567890123.4, TO_BYTES('hi', 'utf8'), '1970-01-03', '00:00:01',
    '1969-12-31T23:59:59.999', ARRAY[STRUCT(x := 'é')], MAP('k' := ARRAY[1, 2]));
--@logged:
--@consume: O | 7 | {"B":true,"L":-5000000000,"R":0.25,"D":-12345678901234567890123.40,"Y":"aGk=","DT":2,"T":1000,"TS":-1,"A":[{"X":"é"}],"M":{"k":[1,2]}}

--@test: JSON names match in any case, values are coerced, and bad records are skipped
CREATE STREAM s (k INT KEY, n INT, text STRING, unread INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
SELECT n, text FROM s EMIT CHANGES;
--@produce: s | null | {"other":1,"Text":{"a":1},"n":"5","unread":"x"}
--@produce: s | null | {"n":"five"}
--@logged: Failed to deserialize the value as JSON: field N
--@produce: s | null | {"n":
--@logged: invalid JSON
--@produce: s | abc | {"n":1}
--@logged: Failed to deserialize the key as KAFKA
--@produce: s | null | \x00\x00\x00\x00\x01{"n":6}
--@rows: [5,"{\"a\":1}"], [6,null]

--@test: JSON members change their order and spelling, and numbers are checked
CREATE STREAM s (a INT, ab DOUBLE, t STRING) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
SELECT * FROM s EMIT CHANGES;
--@produce: s | null | {"a":1,"ab":2,"t":""}
--@produce: s | null | {"ab":1e-1,"\u0061":2.0,"t":"\n"}
--@produce: s | null | {"a":-2147483648,"\u0062":3,"t":"x" }
--@produce: s | null | {"a":2147483648}
--@produce: s | null | {"a":01}
--@produce: s | null | {"ab":1e999}
--@produce: s | null | {"t":x"y"}
--@logged: expected int32
--@rows: [1,2.0,""], [2,0.1,"\n"], [-2147483648,null,"x"]

--@test: a JSON number with a fraction does not fit an integer column
CREATE STREAM s (i INT, l BIGINT, a ARRAY<TIMESTAMP>) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
SELECT * FROM s EMIT CHANGES;
--@produce: s | null | {"i":7.0,"l":1.2e1,"a":[1000]}
--@logged:
--@produce: s | null | {"i":7.9}
--@logged: expected int32
--@produce: s | null | {"l":9007199254740993.5}
--@logged: expected int64
--@produce: s | null | {"a":[1000.75]}
--@logged: field A
--@produce: s | null | {"i":"7.9"}
--@logged: expected int32
--@rows: [7,12,[1000]]

--@test: JSON with a byte order mark, a terminator or half of a character
CREATE STREAM s (k INT KEY, t STRING) WITH (KAFKA_TOPIC='s', FORMAT='JSON');
SELECT * FROM s EMIT CHANGES;
--@produce: s | \xef\xbb\xbf1 | \xef\xbb\xbf{"t":"a"}
--@produce: s | 2\x00 | {"t":"b"}\x0a\x00\x00
--@produce: s | 3 | {"\udc00":0,"t":"\ude00\ud83d\ud83d\ude00 \x5c\x5cud83d \uD83D"}
--@produce: s | 6 | \xff\xfe{\x00"\x00t\x00"\x00:\x00"\x00\xac\x20"\x00}\x00
--@produce: s | 7 | \xfe\xff\x00{\x00}
--@logged:
--@produce: s | 4 | {"t":"}c"} and {"t":"d"}
--@logged: invalid JSON
--@produce: s | 8x | {}
--@logged: invalid JSON
--@produce: s | \x001\x002\x003\x004\x005 | {}
--@logged: invalid JSON
--@produce: s | 5 | {"t":"\ud83d\ud8
--@logged: invalid JSON
--@rows: [1,"a"], [2,"b"], [3,"��😀 \\ud83d �"], [6,"€"], [7,null]

--@test: a JSON member with the exact name of a column comes first
CREATE STREAM s (size INT, `unit` STRING) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
SELECT * FROM s EMIT CHANGES;
--@produce: s | null | {"SIZE":1,"size":2,"unit":"m"}
--@produce: s | null | {"SIZE":1,"size":2,"unit":"m"}
--@produce: s | null | {"size":3,"Size":4,"UNIT":"m"}
--@rows: [1,"m"], [1,"m"], [4,null]

--@test: JSON in a STRING column stays JSON
CREATE STREAM s (t STRING) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
SELECT * FROM s EMIT CHANGES;
--@produce: s | null | {"t": { "a" : [1.50, "\u0041", null], "b": {} }}
--@produce: s | null | {"t": ["x",null,[2e3,true],{"y": "z"}]}
--@produce: s | null | {"t":0.00000012}
--@produce: s | null | {"t":-12.5e-1}
--@produce: s | null | {"t":120e1}
--@rows: ["{\"a\":[1.50,\"A\",null],\"b\":{}}"], ["[\"x\",null,[2E+3,true],{\"y\":\"z\"}]"], ["1.2E-7"], ["-1.25"], ["1.20E+3"]

--@test: times in JSON are numbers or ISO text
CREATE STREAM s (ts TIMESTAMP, d DATE, t TIME, n BIGINT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
SELECT * FROM s EMIT CHANGES;
--@produce: s | null | {"ts":"1970-01-02T01:00:00.5+01:00","d":"1970-02-01","t":"00:01"}
--@produce: s | null | {"ts":"1970-01-01T00:00:02Z","d":"1971","t":86400000}
--@logged:
--@produce: s | null | {"ts":0,"d":0,"t":86400001}
--@logged: the milliseconds of a day
--@produce: s | null | {"ts":"1970-02-30"}
--@logged: field TS: expected a number or a valid ISO 8601 text
--@produce: s | null | {"n":"1970-01-01"}
--@logged: field N
--@rows: [86400500,31,60000,null], [2000,1971,86400000,null]

--@test: a row has nothing of the record before
CREATE STREAM s (k STRING KEY, a INT, b STRING) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
SELECT * FROM s EMIT CHANGES;
--@produce: s | x | {"a":1,"b":"p"}
--@produce: s | null | {"a":2}
--@produce: s | y | {"a":null,"b":"q"}
--@produce: s | null | {"a":3,"b":"\t"}
--@produce: s | null | {}
--@rows: ["x",1,"p"], [null,2,null], ["y",null,"q"], [null,3,"\t"], [null,null,null]

--@test: a stream writes its keys from their columns
CREATE STREAM s (hall STRING KEY, price DECIMAL(4, 2) KEY, n INT) WITH (KAFKA_TOPIC='s', FORMAT='JSON');
CREATE STREAM o AS SELECT * FROM s;
--@produce: s | {"price": 1.5, "row": 9, "hall": "east"} | {"n":1}
--@consume: O | {"HALL":"east","PRICE":1.50} | {"N":1}
CREATE STREAM c (a STRING KEY, b INT KEY, n INT) WITH (KAFKA_TOPIC='c', FORMAT='DELIMITED');
CREATE STREAM p AS SELECT * FROM c;
--@produce: c | "east","7" | 1
--@consume: P | east,7 | 1

--@test: equal JSON keys are one group, however they are spelled
CREATE STREAM s (a INT KEY, b INT KEY, n INT) WITH (KAFKA_TOPIC='s', FORMAT='JSON');
SELECT a, b, COUNT(*) FROM s GROUP BY a, b EMIT CHANGES;
--@produce: s | {"a":1,"b":2} | {}
--@produce: s | { "B": 2, "A": 1 } | {}
--@rows: [1,2,1], [1,2,2]

--@test: delimiters
CREATE STREAM s (a INT KEY, b INT KEY, text STRING, d DECIMAL(3, 2))
  WITH (KAFKA_TOPIC='s', FORMAT='DELIMITED', KEY_DELIMITER=':', VALUE_DELIMITER='TAB');
CREATE STREAM o WITH (VALUE_DELIMITER='SPACE') AS SELECT * FROM s;
--@produce: s | 1:2 | a b\x091.5
--@consume: O | 1:2 | "a b" 1.50
CREATE STREAM x AS SELECT a, b, ARRAY[d] AS ds FROM s;
--@refused: DELIMITED does not support the type ARRAY of `DS`
CREATE STREAM x WITH (VALUE_DELIMITER='::') AS SELECT * FROM s;
--@refused: one ASCII character
CREATE STREAM x WITH (VALUE_FORMAT='JSON', VALUE_DELIMITER=';') AS SELECT * FROM s;
--@refused: JSON does not support VALUE_DELIMITER

--@test: single values without a record around them
CREATE STREAM s (k BIGINT KEY, r DOUBLE) WITH (KAFKA_TOPIC='s', FORMAT='KAFKA');
CREATE STREAM o WITH (FORMAT='JSON', WRAP_SINGLE_VALUE=false) AS SELECT k, NULLIF(r, 2e0) FROM s;
INSERT INTO s VALUES (1, 1);
INSERT INTO s VALUES (1, 2);
--@consume: s | \x00\x00\x00\x00\x00\x00\x00\x01 | \x3f\xf0\x00\x00\x00\x00\x00\x00
--@consume: O | 1 | 1.0
--@consume: O | 1 | null
CREATE STREAM x WITH (FORMAT='PROTOBUF', WRAP_SINGLE_VALUE=false) AS SELECT * FROM s;
--@refused: does not support WRAP_SINGLE_VALUE

--@test: Avro records are read with the schema of their writer
--@schema: s-value | AVRO | {"type":"record","name":"R","fields":[{"name":"old","type":"string"},{"name":"n","type":"int"}]}
--@schema: s-value | AVRO | {"type":"record","name":"R","fields":[{"name":"n","type":"long"},{"name":"added","type":"string","default":"d"}]}
CREATE STREAM s (k STRING KEY) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO');
ASSERT STREAM s (k STRING KEY, n BIGINT, added STRING);
SELECT n, added FROM s EMIT CHANGES;
INSERT INTO s (k, n, added) VALUES ('k', 1, 'd');
--@consume: s | k | \x00\x00\x00\x00\x02\x02\x02d
--@produce: s | k | \x00\x00\x00\x00\x01\x02x\x04
--@produce: s | k | \x00\x00\x00\x00\x09\x02
--@logged: Schema 9 not found
--@rows: [1,"d"], [2,null]
INSERT INTO s (k, added) VALUES ('k', 'd');
--@refused: the schema has no NULL here

--@test: a schema id in a header is not passed on
--@schema: s-value | AVRO | "int"
CREATE STREAM s WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO');
--@refused: Add WRAP_SINGLE_VALUE=false
CREATE STREAM s WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO', WRAP_SINGLE_VALUE=false);
CREATE STREAM o AS SELECT rowval FROM s;
--@produce: s | null | \x06 | 0 | __value_schema_id=\x00\x00\x00\x00\x01
--@consume: O | null | \x00\x00\x00\x00\x02\x02\x06

--@test: Avro types that SQL lacks
--@schema: s-value | AVRO | {"type":"record","name":"R","fields":[{"name":"e","type":{"type":"enum","name":"E","symbols":["X","Y"]}},{"name":"u","type":["null","int","string"]},{"name":"ts","type":{"type":"long","logicalType":"timestamp-micros"}},{"name":"next","type":["null","R"]}]}
CREATE STREAM s WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO');
ASSERT STREAM s (e STRING, u STRUCT<`INT` INT, `STRING` STRING>, ts BIGINT);
INSERT INTO s VALUES ('Y', STRUCT(`STRING` := 'a'), 1000);
--@consume: s | null | \x00\x00\x00\x00\x01\x02\x04\x02a\xd0\x0f\x00
SELECT * FROM s;
--@rows: ["Y",{"INT":null,"STRING":"a"},1000]
--@schema: s-value | AVRO | {"type":"record","name":"R","fields":[]}
CREATE STREAM declared (e ARRAY<INT>, u STRING, ts BIGINT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO');
SELECT u, ts FROM declared;
--@rows: ["a",1000]
SELECT e FROM declared;
--@logged: field E: cannot convert

--@test: inference keeps all digits of Avro's times, and ROWTIME has milliseconds
--@schema: s-value | AVRO | {"type":"record","name":"R","fields":[{"name":"us","type":["null",{"type":"long","logicalType":"timestamp-micros"}]},{"name":"ns","type":{"type":"long","logicalType":"timestamp-nanos"}},{"name":"wall","type":{"type":"long","logicalType":"local-timestamp-millis"}},{"name":"t","type":{"type":"array","items":{"type":"long","logicalType":"time-micros"}}},{"name":"ms","type":{"type":"long","logicalType":"timestamp-millis"}}]}
CREATE STREAM s WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO', TIMESTAMP='us');
ASSERT STREAM s (us BIGINT, ns BIGINT, wall BIGINT, t ARRAY<BIGINT>, ms TIMESTAMP);
CREATE STREAM o WITH (VALUE_FORMAT='JSON') AS SELECT * FROM s;
INSERT INTO s VALUES (5000678, 9, 8, ARRAY[7], FROM_UNIXTIME(6));
--@consume: O | null | {"US":5000678,"NS":9,"WALL":8,"T":[7],"MS":6} | 5000
CREATE STREAM declared (us TIMESTAMP) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO', TIMESTAMP='us');
SELECT us, ROWTIME FROM declared;
--@rows: [5000,5000]

--@test: a schema id keeps the case of names, and selects the schema to write with
--@schema: shared | PROTOBUF | syntax="proto3"; package p; message A { bool b = 1; } message B { map<string, int32> counts = 3; }
CREATE STREAM s WITH (KAFKA_TOPIC='s', VALUE_FORMAT='PROTOBUF', VALUE_SCHEMA_ID=1, VALUE_SCHEMA_FULL_NAME='p.B');
CREATE STREAM o WITH (VALUE_SCHEMA_ID=1) AS SELECT `counts`['k'] = 5 AS b FROM s;
INSERT INTO s VALUES (MAP('k' := 5));
--@consume: s | null | \x00\x00\x00\x00\x01\x02\x02\x1a\x05\x0a\x01k\x10\x05
--@consume: O | null | \x00\x00\x00\x00\x01\x00\x08\x01
CREATE STREAM x WITH (VALUE_SCHEMA_ID=1) AS SELECT * FROM s;
--@refused: no matching field
CREATE STREAM x WITH (KAFKA_TOPIC='x', VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=1);
--@refused: is of type PROTOBUF
CREATE STREAM x WITH (KAFKA_TOPIC='x', VALUE_FORMAT='AVRO');
--@refused: no subject 'x-value'

--@test: NULL in Protobuf
CREATE STREAM s (n INT, m INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='PROTOBUF_NOSR', VALUE_PROTOBUF_NULLABLE_REPRESENTATION='OPTIONAL');
CREATE STREAM w WITH (VALUE_PROTOBUF_NULLABLE_REPRESENTATION='WRAPPER') AS SELECT * FROM s;
CREATE STREAM d WITH (VALUE_FORMAT='PROTOBUF') AS SELECT * FROM w;
INSERT INTO s VALUES (NULL, 0);
--@consume: s | null | \x10\x00
--@consume: W | null | \x12\x00
ASSERT VALUES d VALUES (NULL, 0);

--@test: a key column hides the field of the value that repeats it
--@schema: s-value | JSON | {"type":"object","properties":{"id":{"type":"string"},"n":{"type":"number"},"any":{}}}
CREATE TABLE s (id STRING PRIMARY KEY) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON_SR');
ASSERT TABLE s (id STRING PRIMARY KEY, any STRING, n DOUBLE);

--@test: added columns give compatible schemas
CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO');
CREATE STREAM p WITH (VALUE_FORMAT='PROTOBUF') AS SELECT * FROM s;
INSERT INTO s VALUES (1);
ALTER STREAM s ADD COLUMN a_b INT;
CREATE OR REPLACE STREAM p WITH (VALUE_FORMAT='PROTOBUF') AS SELECT * FROM s;
INSERT INTO s VALUES (2, 3);
SELECT * FROM p;
--@rows: [1,null], [2,3]

--@test: header columns
CREATE STREAM s (a BYTES HEADER('a'), n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
CREATE STREAM whole (n INT, every ARRAY<STRUCT<key STRING, value BYTES>> HEADERS) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
--@produce: s | null | {} | 0 | a=1 | a=2 | b=null
INSERT INTO s VALUES (1);
SELECT * FROM s;
--@rows: [null,"Mg=="], [1,null]
SELECT every[3] FROM whole;
--@rows: [{"KEY":"b","VALUE":null}], [null]
INSERT INTO s (a) VALUES (TO_BYTES('x', 'utf8'));
--@refused: read-only column `A`
CREATE STREAM x (a STRING HEADER('a')) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
--@refused: must have the type BYTES

--@test: timestamps from columns
CREATE STREAM s (timestamp STRING, n BIGINT)
  WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', TIMESTAMP='timestamp', TIMESTAMP_FORMAT='yyyy-MM-dd HH:mm:ss X');
CREATE STREAM kept AS SELECT n FROM s;
CREATE STREAM moved WITH (TIMESTAMP='later') AS SELECT ROWTIME + n AS later FROM s;
INSERT INTO s VALUES ('yesterday', 1);
--@logged: Failed to extract the timestamp from `TIMESTAMP`
INSERT INTO s VALUES (NULL, 1);
--@logged: it is NULL
INSERT INTO s VALUES ('1970-01-01 01:00:02 +0100', 5);
--@consume: KEPT | null | {"N":5} | 2000
--@consume: MOVED | null | {"LATER":2005} | 2005
CREATE STREAM x WITH (TIMESTAMP='timestamp') AS SELECT * FROM s;
--@refused: STRING with a TIMESTAMP_FORMAT

--@test: a JSON value without columns is still JSON
CREATE STREAM s (k INT KEY) WITH (KAFKA_TOPIC='s', FORMAT='JSON');
INSERT INTO s VALUES (1);
--@consume: s | 1 | {}

--@test: a schema that could take no record is refused at once
--@schema: o-value | AVRO | {"type":"record","name":"R","fields":[{"name":"n","type":"double"}]}
CREATE STREAM s (n STRING) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
CREATE STREAM o WITH (VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=1) AS SELECT n FROM s;
--@refused: no matching field
CREATE STREAM o WITH (VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=1) AS SELECT LEN(n) AS n FROM s;

--@test: a query must fill the required fields of its schema
--@schema: o-value | AVRO | {"type":"record","name":"R","fields":[{"name":"n","type":"int"},{"name":"unit","type":"string"},{"name":"d","type":"int","default":1},{"name":"a","type":["null",{"type":"array","items":{"type":"record","name":"I","fields":[{"name":"x","type":"int"},{"name":"y","type":"int"}]}}]}]}
--@schema: p | PROTOBUF | syntax="proto2"; message M { optional int32 n = 1; required string unit = 2; }
--@schema: j | JSON | {"type":"object","properties":{"n":{"type":"integer"},"unit":{"type":"string"},"more":{"type":"string"}},"required":["unit"]}
CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
CREATE STREAM o WITH (VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=1) AS SELECT * FROM s;
--@refused: requires the field `unit`, but no value column of `O`
CREATE STREAM o WITH (VALUE_FORMAT='PROTOBUF', VALUE_SCHEMA_ID=2) AS SELECT * FROM s;
--@refused: requires the field `unit`
CREATE STREAM o WITH (VALUE_FORMAT='JSON_SR', VALUE_SCHEMA_ID=3) AS SELECT * FROM s;
--@refused: requires the field `unit`
CREATE STREAM o WITH (KEY_FORMAT='PROTOBUF', KEY_SCHEMA_ID=2) AS SELECT n, 'm' AS unit FROM s PARTITION BY n;
--@refused: no key column
CREATE STREAM o WITH (VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=1) AS SELECT n, 'm' AS unit, ARRAY[STRUCT(x := n)] AS a FROM s;
--@refused: requires the field `A.y`
CREATE STREAM narrow (n INT) WITH (KAFKA_TOPIC='o', VALUE_FORMAT='AVRO');
INSERT INTO narrow SELECT * FROM s;
--@refused: requires the field `unit`
CREATE STREAM a WITH (VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=1) AS SELECT n, 'm' AS unit FROM s;
CREATE STREAM j WITH (VALUE_FORMAT='JSON_SR', VALUE_SCHEMA_ID=3) AS SELECT 'm' AS unit FROM s;
INSERT INTO s VALUES (4);
--@logged:
ASSERT VALUES a VALUES (4, 'm');
ASSERT VALUES j VALUES ('m');

--@test: declared types that cannot read the subject are refused
--@schema: s-value | AVRO | {"type":"record","name":"R","fields":[{"name":"n","type":"int"},{"name":"a","type":{"type":"array","items":"double"}}]}
CREATE STREAM s (n BOOLEAN) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO');
--@refused: incompatible with the subject 's-value'
CREATE STREAM s (a ARRAY<INT>) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO');
--@refused: cannot convert between INTEGER
CREATE STREAM s (n DOUBLE, more INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO');
ALTER STREAM s ADD COLUMN a STRUCT<x INT>;
--@refused: cannot convert between STRUCT
ALTER STREAM s ADD COLUMN a STRING;

--@test: a DELIMITED DOUBLE can have spaces and a plus sign
CREATE STREAM s (x DOUBLE, y DOUBLE) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='DELIMITED');
--@produce: s | null | +53.8, -1.5
SELECT * FROM s;
--@rows: [53.8,-1.5]

--@test: bytes that are not UTF-8 become U+FFFD in the strings of Avro and Protobuf
CREATE STREAM s (t STRING) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='DELIMITED');
CREATE STREAM p WITH (VALUE_FORMAT='PROTOBUF_NOSR') AS SELECT * FROM s;
CREATE STREAM a WITH (VALUE_FORMAT='AVRO') AS SELECT * FROM s;
--@produce: s | null | caf\xe9
--@consume: P | null | \x0a\x06caf\xef\xbf\xbd
--@consume: A | null | \x00\x00\x00\x00\x01\x02\x0ccaf\xef\xbf\xbd

--@test: Protobuf holds the first and the last day that databases use for "always"
CREATE STREAM p (since TIMESTAMP, until TIMESTAMP) WITH (KAFKA_TOPIC='p', VALUE_FORMAT='PROTOBUF');
INSERT INTO p VALUES ('0001-01-01T00:00:00.001', '9999-12-31T23:59:59.999');
ASSERT VALUES p VALUES ('0001-01-01T00:00:00.001', '9999-12-31T23:59:59.999');

--@test: DELETE TOPIC deletes the subject, too
CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO');
DROP STREAM s DELETE TOPIC;
CREATE STREAM s (n BOOLEAN) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO');
INSERT INTO s VALUES (true);
ASSERT VALUES s VALUES (true);

--@test: a union must have a branch for its column
--@schema: o-value | AVRO | {"type":"record","name":"R","fields":[{"name":"n","type":["null","string","boolean"]}]}
CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
CREATE STREAM o WITH (VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=1) AS SELECT * FROM s;
--@refused: No row of `O` can be written with the schema 1
CREATE STREAM o WITH (VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=1) AS SELECT n > 0 AS n FROM s;
