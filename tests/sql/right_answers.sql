-- Cases in which ksqlDB's result differs from PostgreSQL's.

--@test: a condition with NULL selects no row, also under NOT
CREATE STREAM s (id INT, n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
INSERT INTO s VALUES (1, NULL);
INSERT INTO s VALUES (2, 4);
SELECT id FROM s WHERE n NOT IN (5) OR NOT (n = 5) OR n NOT BETWEEN 5 AND 6;
--@rows: [2]

--@test: a new table counts the records that exist
CREATE STREAM s (k STRING KEY, n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
INSERT INTO s VALUES ('a', 1500000000);
CREATE TABLE t AS SELECT k, COUNT(*) AS c, SUM(n) AS total FROM s GROUP BY k;
INSERT INTO s VALUES ('a', 1500000000);
SELECT * FROM t;
--@rows: ["a",2,3000000000]

--@test: NULL is a group, unless the format of the key has no bytes for it
CREATE STREAM s (a STRING, b STRING) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
CREATE TABLE two WITH (KEY_FORMAT='JSON') AS SELECT a, b, COUNT(*) AS c FROM s GROUP BY a, b;
SELECT a, COUNT(*) FROM s GROUP BY a EMIT CHANGES;
INSERT INTO s VALUES (NULL, 'x');
--@rows: [null,1]
ASSERT VALUES two VALUES (NULL, 'x', 1);
--@logged:
CREATE TABLE one AS SELECT a, COUNT(*) AS c FROM s GROUP BY a;
CREATE TABLE json WITH (KEY_FORMAT='JSON') AS SELECT a, COUNT(*) AS c FROM s GROUP BY a;
CREATE TABLE number AS SELECT LEN(a) AS n, COUNT(*) AS c FROM s GROUP BY LEN(a);
--@consume: ONE | \x00\x00 | {"C":1}
ASSERT VALUES json VALUES (NULL, 1);
SELECT * FROM number WHERE n IS NULL;
--@rows: [null,1]
--@logged:
CREATE TABLE avro WITH (KEY_FORMAT='AVRO') AS SELECT a, COUNT(*) AS c FROM s GROUP BY a;
--@logged: the value of GROUP BY is NULL

--@test: the group of NULL is a row for other queries, and matches no key
--@partitions: 3
CREATE STREAM s (k STRING KEY, n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
CREATE TABLE t AS SELECT k, SUM(n) AS total FROM s GROUP BY k;
CREATE TABLE copy WITH (KEY_FORMAT='JSON') AS SELECT * FROM t WHERE total > 0;
CREATE TABLE whole AS SELECT 1 AS one, SUM(total) AS total FROM copy GROUP BY 1;
INSERT INTO s VALUES (NULL, 1);
INSERT INTO s VALUES ('', 2);
--@restart
INSERT INTO s VALUES (NULL, 4);
SELECT * FROM copy;
--@rows: ["",2], [null,5]
SELECT total FROM whole;
--@rows: [7]
SELECT n, total FROM s LEFT JOIN t ON s.k = t.k WHERE n = 4 EMIT CHANGES;
INSERT INTO s VALUES (NULL, 4);
--@rows: [4,null]
--@logged:
CREATE TABLE both AS SELECT t.k, t.total, copy.total FROM t JOIN copy ON t.k = copy.k;
--@logged: a row of a table needs one

--@test: no value joins the group of NULL
CREATE STREAM s (k STRING KEY, a STRING) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
CREATE TABLE by_key AS SELECT k, COUNT(*) AS c FROM s GROUP BY k;
CREATE TABLE by_value AS SELECT a, COUNT(*) AS c FROM s GROUP BY a;
--@produce: s | \x00\x00 | {"A":"a"}
--@logged: two zero bytes
--@produce: s | a | {"A":"\u0000\u0000"}
--@logged: two zero bytes

--@test: a row that has left a group leaves no rounding error in it
CREATE TABLE t (id INT PRIMARY KEY, g STRING, x DOUBLE) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON');
CREATE TABLE r AS SELECT g, SUM(x) AS total, AVG(x) AS mean, STDDEV_SAMP(x) AS spread, CORRELATION(x, -x) AS c FROM t GROUP BY g;
INSERT INTO t VALUES (1, 'a', 10);
INSERT INTO t VALUES (2, 'a', 1.1e30);
INSERT INTO t VALUES (3, 'a', 30);
INSERT INTO t VALUES (4, 'a', CAST('Infinity' AS DOUBLE));
SELECT CAST(total AS STRING), CAST(spread AS STRING) FROM r;
--@rows: ["Infinity","NaN"]
--@restart
INSERT INTO t VALUES (2, 'a', 20);
INSERT INTO t VALUES (4, 'a', NULL);
SELECT * FROM r;
--@rows: ["a",60.0,20.0,10.0,-1.0]

--@test: a group of a table ends with its last row, and its sum with its last value
CREATE TABLE t (id INT PRIMARY KEY, g STRING, n INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON');
CREATE TABLE sums AS SELECT g, SUM(n) AS total FROM t GROUP BY g;
INSERT INTO t VALUES (1, 'a', 5);
INSERT INTO t VALUES (1, 'a', NULL);
SELECT * FROM sums;
--@rows: ["a",null]
INSERT INTO t VALUES (1, 'b', 7);
SELECT * FROM sums;
--@rows: ["b",7]

--@test: zero is one group, whatever its sign
CREATE STREAM s (x DOUBLE) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
CREATE TABLE t AS SELECT x, COUNT(*) AS c FROM s GROUP BY x;
--@produce: s | null | {"X":0.0}
--@produce: s | null | {"X":-0.0}
SELECT c FROM t;
--@rows: [2]

--@test: NULL and the empty string survive Protobuf and CSV
CREATE STREAM s (id INT, n INT, a STRING, b STRING) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='PROTOBUF');
CREATE STREAM csv WITH (VALUE_FORMAT='DELIMITED') AS SELECT * FROM s;
INSERT INTO s VALUES (0, NULL, '', NULL);
ASSERT VALUES csv VALUES (0, NULL, '', NULL);

--@test: a value is not changed on its way in
CREATE STREAM s (n INT, x DOUBLE) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
CREATE STREAM csv (b BOOLEAN) WITH (KAFKA_TOPIC='csv', VALUE_FORMAT='DELIMITED');
CREATE TABLE t (id STRING PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON');
CREATE STREAM s2 AS SELECT * FROM s;
CREATE STREAM csv2 AS SELECT * FROM csv;
CREATE TABLE t2 AS SELECT * FROM t;
--@produce: s | null | {"N":5.7}
--@logged: field N
--@produce: s | null | {"X":1e999}
--@logged: field X
--@produce: s | null | {"N":1}{"N":2}
--@logged: invalid JSON
--@produce: csv | null | 1x
--@logged: expected boolean
--@produce: csv | null | true\x0afalse
--@logged: found more
--@produce: t | null | {"N":1}
--@logged: a row of a table needs one
--@end: s2
--@end: csv2
--@end: t2

--@test: a late record is dropped only if the statement says when windows close
CREATE STREAM s (k STRING KEY, n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');
CREATE TABLE told AS SELECT k, COUNT(*) AS c FROM s WINDOW TUMBLING (SIZE 1 HOUR, GRACE PERIOD 1 HOUR) GROUP BY k;
INSERT INTO s (ROWTIME, k, n) VALUES (200000000, 'a', 1);
INSERT INTO s (ROWTIME, k, n) VALUES (0, 'a', 1);
--@logged:
CREATE TABLE untold AS SELECT k, COUNT(*) AS c FROM s WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY k;
--@logged: too late for its window

--@test: an outer join of streams sends no unmatched row for a record whose match follows
CREATE STREAM l (k STRING KEY, a INT) WITH (KAFKA_TOPIC='l', VALUE_FORMAT='JSON');
CREATE STREAM r (k STRING KEY, b INT) WITH (KAFKA_TOPIC='r', VALUE_FORMAT='JSON');
SELECT a, b FROM l FULL JOIN r WITHIN 1 SECOND ON l.k = r.k EMIT CHANGES;
INSERT INTO l (ROWTIME, k, a) VALUES (0, 'x', 1);
INSERT INTO l (ROWTIME, k, a) VALUES (0, 'y', 2);
INSERT INTO l (ROWTIME, k, a) VALUES (0, 'y', 3);
INSERT INTO r (ROWTIME, k, b) VALUES (500, 'x', 4);
INSERT INTO r (ROWTIME, k, b) VALUES (600, 'z', 5);
--@rows: [1,4]
--@restart
INSERT INTO r (ROWTIME, k, b) VALUES (2000, 'x', 6);
--@rows: [2,null], [3,null], [null,5]

--@test: a row whose sum overflows stays in its group, so that its correction is right
CREATE TABLE acc (id STRING PRIMARY KEY, g STRING, n BIGINT) WITH (KAFKA_TOPIC='acc', VALUE_FORMAT='JSON');
CREATE TABLE tot AS SELECT g, COUNT(*) c, SUM(n) s FROM acc GROUP BY g;
INSERT INTO acc VALUES ('a', 'x', 100);
INSERT INTO acc VALUES ('b', 'x', 200);
INSERT INTO acc VALUES ('c', 'x', 9223372036854775807);
--@logged: does not fit BIGINT
--@restart
INSERT INTO acc VALUES ('c', 'x', 300);
SELECT * FROM tot;
--@rows: ["x",3,600]

--@test: a table's sum can pass beyond BIGINT and return, also with HAVING
CREATE TABLE acc (id STRING PRIMARY KEY, g STRING, n BIGINT) WITH (KAFKA_TOPIC='acc', VALUE_FORMAT='JSON');
SELECT g, SUM(n) FROM acc GROUP BY g HAVING COUNT(*) > 0 EMIT CHANGES;
INSERT INTO acc VALUES ('a', 'x', 9223372036854775807);
--@rows: ["x",9223372036854775807]
INSERT INTO acc VALUES ('b', 'x', 5);
--@logged: does not fit BIGINT
--@rows: -["x",null]
INSERT INTO acc VALUES ('c', 'x', -10);
--@rows: ["x",9223372036854775802]
INSERT INTO acc VALUES ('a', 'x', -9223372036854775803);
--@rows: ["x",-9223372036854775808]

--@test: a skipped row of a table is not undone, and is no error again when it changes
CREATE TABLE u (id STRING PRIMARY KEY, g STRING, n INT) WITH (KAFKA_TOPIC='u', VALUE_FORMAT='JSON');
CREATE TABLE in_argument AS SELECT g, COUNT(*) c, SUM(10 / n) s FROM u GROUP BY g;
CREATE TABLE in_where AS SELECT g, COUNT(*) c FROM u WHERE 10 / n > 0 GROUP BY g;
CREATE TABLE in_key AS SELECT 10 / n AS k, COUNT(*) c FROM u GROUP BY 10 / n;
INSERT INTO u VALUES ('a', 'x', 5);
INSERT INTO u VALUES ('b', 'x', 0);
INSERT INTO u VALUES ('c', 'x', 0);
--@logged: division by zero
--@restart
INSERT INTO u VALUES ('b', 'x', 5);
--@produce: u | c | null
SELECT * FROM in_argument;
--@rows: ["x",2,4]
SELECT * FROM in_where;
--@rows: ["x",2]
SELECT * FROM in_key;
--@rows: [2,2]

--@test: a row that the state of its group cannot take is never skipped
SET 'ksql.fail.on.processing.error'='false';
CREATE TABLE u (id STRING PRIMARY KEY, g STRING, x DOUBLE) WITH (KAFKA_TOPIC='u', VALUE_FORMAT='JSON');
CREATE TABLE tot AS SELECT g, SUM(x) s FROM u GROUP BY g;
INSERT INTO u VALUES ('a', 'x', 1e308);
INSERT INTO u VALUES ('b', 'x', 1e308);
--@refused: cannot be skipped
