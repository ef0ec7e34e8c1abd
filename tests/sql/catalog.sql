-- CREATE, ALTER, DROP, INSERT, and the control of queries.
CREATE STREAM s (k STRING KEY, n INT, m BIGINT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=3, REPLICAS=2);

--@test: a result inherits the formats and the shape of its topic
CREATE STREAM a AS SELECT * FROM s;
ASSERT STREAM a WITH (KAFKA_TOPIC='A', PARTITIONS=3, REPLICAS=2, KEY_FORMAT='KAFKA', VALUE_FORMAT='JSON');
SET 'ksql.output.topic.name.prefix'='dev-';
SET 'ksql.sink.partitions'='5';
CREATE STREAM b WITH (REPLICAS=1, FORMAT='avro') AS SELECT * FROM s;
ASSERT STREAM b WITH (KAFKA_TOPIC='dev-B', PARTITIONS=5, REPLICAS=1, FORMAT='AVRO');
CREATE STREAM c WITH (KAFKA_TOPIC='A', PARTITIONS=4) AS SELECT * FROM s;
--@refused: already exists with PARTITIONS=3

--@test: default formats
CREATE STREAM a (n INT) WITH (KAFKA_TOPIC='a');
--@refused: VALUE_FORMAT='JSON'
SET 'ksql.persistence.default.format.value'='DELIMITED';
CREATE STREAM a (n INT) WITH (KAFKA_TOPIC='a');
ASSERT STREAM a WITH (VALUE_FORMAT='DELIMITED');

--@test: IF EXISTS and IF NOT EXISTS
CREATE STREAM s (x INT) WITH (KAFKA_TOPIC='x', FORMAT='JSON');
--@refused: A stream with the same name already exists
CREATE STREAM IF NOT EXISTS s (x INT) WITH (KAFKA_TOPIC='x', FORMAT='JSON');
ASSERT STREAM s WITH (KAFKA_TOPIC='s');
DROP STREAM IF EXISTS x;
DROP STREAM x;
--@refused: X does not exist
DROP TABLE IF EXISTS s;
--@refused: Use DROP STREAM

--@test: DROP ends the query of the stream, but no other
CREATE STREAM a AS SELECT * FROM s;
INSERT INTO a WITH (QUERY_ID='more') SELECT * FROM s;
DROP STREAM s;
--@refused: CSAS_A_0, MORE
DROP STREAM a;
--@refused: write it: MORE.
TERMINATE more;
DROP STREAM a DELETE TOPIC;
CREATE STREAM a WITH (PARTITIONS=1) AS SELECT * FROM s;
--@answer: CSAS_A_1
CREATE STREAM twin (n INT) WITH (KAFKA_TOPIC='s', FORMAT='JSON');
DROP STREAM twin DELETE TOPIC;
--@refused: because S uses it

--@test: PAUSE, RESUME and TERMINATE
CREATE STREAM a AS SELECT * FROM s;
PAUSE csas_a_0;
INSERT INTO s (n) VALUES (1);
--@end: a
RESUME ALL;
ASSERT VALUES a (n) VALUES (1);
TERMINATE csas_a_0;
INSERT INTO s (n) VALUES (2);
--@end: a
RESUME csas_a_0;
--@refused: Unknown queryId

--@test: custom types are resolved when they are used
CREATE TYPE point AS STRUCT<x INT, y INT>;
CREATE TYPE point AS INT;
--@refused: already exists
CREATE STREAM a (route ARRAY<point>) WITH (KAFKA_TOPIC='a', FORMAT='JSON');
DROP TYPE point;
DROP TYPE IF EXISTS point;
ASSERT STREAM a (route ARRAY<STRUCT<x INT, y INT>>);
SELECT CAST(NULL AS point) FROM a;
--@refused: POINT

--@test: large types cannot be multiplied
CREATE TYPE t1 AS STRUCT<a INT, b INT, c INT, d INT, e INT, f INT, g INT, h INT>;
CREATE TYPE t2 AS STRUCT<a t1, b t1, c t1, d t1, e t1, f t1, g t1, h t1>;
CREATE TYPE t3 AS STRUCT<a t2, b t2, c t2, d t2, e t2, f t2, g t2, h t2>;
CREATE STREAM w (k INT KEY, x STRUCT<a t3, b t3, c t3, d t3, e t3, f t3, g t3, h t3, i t3>) WITH (KAFKA_TOPIC='w', FORMAT='JSON');
SELECT x, x AS y FROM w;
--@refused: The result has too many columns
SELECT w.k FROM w JOIN w v WITHIN 1 HOUR ON w.k = v.k EMIT CHANGES;
--@refused: join have too many columns

--@test: a query gets an added column when it is replaced
CREATE STREAM a AS SELECT * FROM s;
ALTER STREAM s ADD COLUMN extra STRING;
INSERT INTO s VALUES ('k', 1, 2, 'x');
CREATE OR REPLACE STREAM a AS SELECT * FROM s WHERE n > 1;
--@answer: CSAS_A_0
INSERT INTO s VALUES ('k', 1, 2, 'y');
INSERT INTO s VALUES ('k', 2, 2, 'z');
--@consume: A | k | {"N":1,"M":2}
--@consume: A | k | {"N":2,"M":2,"EXTRA":"z"}
ALTER STREAM s ADD COLUMN n INT;
--@refused: Duplicate column
ALTER STREAM a ADD COLUMN z INT;
--@refused: Use CREATE OR REPLACE

--@test: a replaced aggregation keeps its state
CREATE TABLE t AS SELECT k, SUM(n) AS total FROM s GROUP BY k;
INSERT INTO s (k, n) VALUES ('k', 1);
CREATE OR REPLACE TABLE t AS SELECT k, SUM(x.n) AS total, -SUM(n) AS debt FROM s x WHERE n < 10 GROUP BY k;
INSERT INTO s (k, n) VALUES ('k', 10);
INSERT INTO s (k, n) VALUES ('k', 2);
SELECT * FROM t;
--@rows: ["k",3,-3]
CREATE OR REPLACE TABLE t AS SELECT k, COUNT(n) AS total, -COUNT(n) AS debt FROM s GROUP BY k;
--@refused: aggregate functions cannot change

--@test: a replaced table has the new columns of its old rows
CREATE TABLE base (k STRING PRIMARY KEY, n INT, m BIGINT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
CREATE TABLE t AS SELECT k, n FROM base;
INSERT INTO base VALUES ('k', 1, 2);
CREATE OR REPLACE TABLE base (k STRING PRIMARY KEY, n INT, m BIGINT, z INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
CREATE OR REPLACE TABLE t AS SELECT * FROM base;
SELECT * FROM t;
--@rows: ["k",1,2,null]

--@test: what cannot be replaced
CREATE STREAM a AS SELECT k, n FROM s;
CREATE STREAM b AS SELECT k, n FROM s;
CREATE OR REPLACE STREAM a AS SELECT k, m FROM s;
--@refused: only be added
CREATE OR REPLACE STREAM a AS SELECT k AS id, n FROM s;
--@refused: key columns cannot change
CREATE OR REPLACE STREAM a WITH (KAFKA_TOPIC='x') AS SELECT k, n FROM s;
--@refused: topic cannot change: write KAFKA_TOPIC='A'
CREATE OR REPLACE STREAM a WITH (VALUE_FORMAT='AVRO') AS SELECT k, n FROM s;
--@refused: formats cannot change
CREATE OR REPLACE STREAM a AS SELECT k, n FROM b;
--@refused: source cannot change
CREATE OR REPLACE STREAM a AS SELECT TRIM(k) AS k, n FROM s PARTITION BY TRIM(k);
--@refused: PARTITION BY cannot change
CREATE OR REPLACE STREAM a AS SELECT s.k AS k, b.n AS n FROM s JOIN b WITHIN 1 HOUR ON s.k = b.k;
--@refused: joins cannot change

--@test: INSERT INTO merges streams, in the types and formats of the sink
CREATE STREAM sink (k STRING KEY, n DOUBLE) WITH (KAFKA_TOPIC='sink', KEY_FORMAT='JSON', VALUE_FORMAT='DELIMITED');
INSERT INTO sink SELECT k, n FROM s;
INSERT INTO sink SELECT k, m AS n FROM s;
--@answer: INSERTQUERY_1
INSERT INTO s VALUES ('k', 1, 2);
--@consume: sink | "k" | 1.0
--@consume: sink | "k" | 2.0
INSERT INTO sink SELECT k, m FROM s;
--@refused: Incompatible schema
INSERT INTO sink SELECT k, SUM(n) AS n FROM s GROUP BY k;
--@refused: a stream into a stream
INSERT INTO sink WITH (QUERY_ID='../x') SELECT k, n FROM s;
--@refused: letters, digits

--@test: INSERT VALUES
INSERT INTO s (m, ROWTIME, k) VALUES (1 + 2, 99, UCASE('k'));
--@consume: s | K | {"N":null,"M":3} | 99
INSERT INTO s VALUES ('k', 1);
--@refused: each of 3 columns
INSERT INTO s (n) VALUES (3000000000);
--@refused: for the column `N`
INSERT INTO s (k, ROWKEY) VALUES ('a', 'b');
--@refused: listed twice
INSERT INTO s (ROWOFFSET) VALUES (1);
--@refused: read-only column
CREATE TABLE t (k INT PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='t', FORMAT='JSON');
INSERT INTO t (n) VALUES (1);
--@refused: primary key column `K` is required

--@test: scripts and variables
DEFINE least = '2';
RUN SCRIPT 'scripts/filter.sql';
INSERT INTO s (n) VALUES (1);
INSERT INTO s (n) VALUES (2);
ASSERT VALUES filtered (n) VALUES (${least});

--@test: mistakes
CREATE TABLE x (n INT) WITH (KAFKA_TOPIC='x', FORMAT='JSON');
--@refused: Tables require a PRIMARY KEY
CREATE TABLE x (k INT KEY, n INT) WITH (KAFKA_TOPIC='x', FORMAT='JSON');
--@refused: Write K INTEGER PRIMARY KEY
CREATE STREAM x (ROWTIME BIGINT) WITH (KAFKA_TOPIC='x', FORMAT='JSON');
--@refused: reserved column name
CREATE STREAM x WITH (KAFKA_TOPIC='x', FORMAT='JSON');
--@refused: No columns supplied
CREATE STREAM x (n INT) WITH (TOPIC='x', FORMAT='JSON');
--@refused: Did you mean KAFKA_TOPIC?
CREATE STREAM x (n INT) WITH (FORMAT='JSON');
--@refused: Missing required property
CREATE STREAM x (n INT) WITH (KAFKA_TOPIC='new', FORMAT='JSON', REPLICAS=1);
--@refused: add PARTITIONS=1
CREATE STREAM x (n INT) WITH (KAFKA_TOPIC='new', FORMAT='JSON', PARTITIONS=0);
--@refused: must be an integer from 1
CREATE STREAM x (n INT) WITH (KAFKA_TOPIC='x', FORMAT='XML');
--@refused: Unknown format
CREATE STREAM x (k INT KEY, n INT) WITH (KAFKA_TOPIC='x', FORMAT='JSON', WINDOW_TYPE='HOPPING');
--@refused: WINDOW_SIZE is required
CREATE STREAM `a b` AS SELECT * FROM s;
--@refused: not a valid topic name
CREATE STREAM x WITH (KAFKA_TOPIC='..') AS SELECT * FROM s;
--@refused: not a valid topic name
