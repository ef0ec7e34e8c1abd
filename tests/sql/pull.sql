-- Pull queries on tables.
CREATE STREAM s (k STRING KEY, n BIGINT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='DELIMITED');
--@produce: s | a | 1 | 0
--@produce: s | b | 2 | 500
--@produce: s | a | 4 | 1000
--@produce: s | c | 8 | 1500
--@produce: s | a | 16 | 3000
SET 'auto.offset.reset'='earliest';

--@test: keys need no scan
CREATE TABLE t AS SELECT k, SUM(n) AS total FROM s GROUP BY k;
SET 'ksql.query.pull.table.scan.enabled'='false';
SELECT k, total * 2 AS twice, ROWTIME FROM t WHERE k = LCASE('A');
--@answer: `K` STRING KEY, `TWICE` BIGINT, `ROWTIME` BIGINT
--@rows: ["a",42,3000]
SELECT k FROM t WHERE k IN ('c', 'x', 'c') OR 'b' = t.k;
--@rows: ["c"], ["b"]
SELECT k FROM t WHERE total > 2 AND ROWKEY IN ('a', 'b');
--@rows: ["a"]
SELECT k FROM t WHERE k = 'a' AND k = 'b';
--@rows:
SELECT k FROM t WHERE k = 'a' OR total = 2;
--@refused: needs a table scan

--@test: ranges and scans
CREATE TABLE t AS SELECT k, SUM(n) AS total FROM s GROUP BY k;
SELECT k FROM t WHERE k > 'a';
--@rows: ["b"], ["c"]
SELECT k FROM t WHERE k = 'a' OR total = 2;
--@rows: ["a"], ["b"]
SELECT k FROM t WHERE k NOT IN ('a', 'b') AND k = LCASE(k);
--@rows: ["c"]
SELECT 1 FROM t LIMIT 2;
--@rows: [1], [1]

--@test: a range of keys is read alone
CREATE TABLE t AS SELECT k, SUM(n) AS total FROM s GROUP BY k;
EXPLAIN SELECT k FROM t WHERE k <= 'b';
--@answer: [ RANGE_SCAN ]
SELECT k FROM t WHERE k <= 'b';
--@rows: ["a"], ["b"]
SELECT k FROM t WHERE k BETWEEN 'aa' AND 'z' AND 'c' > k;
--@rows: ["b"]
SELECT k FROM t WHERE k > 'c' AND k < 'a';
--@rows:
SELECT k FROM t WHERE k < 'b' OR k > 'b';
--@rows: ["a"], ["c"]

--@test: a range of numbers can have both signs
CREATE TABLE t AS SELECT n - 4 AS d, COUNT(*) FROM s GROUP BY n - 4;
EXPLAIN SELECT d FROM t WHERE d < 4;
--@answer: [ RANGE_SCAN ]
SELECT d FROM t WHERE d < 4;
--@rows: [-2], [-3], [0]
SELECT d FROM t WHERE d >= -2;
--@rows: [-2], [0], [12], [4]
SELECT d FROM t WHERE d BETWEEN -9 AND -3;
--@rows: [-3]
SELECT d FROM t WHERE d > 0 AND d < 12.5;
--@rows: [12], [4]

--@test: keys of several columns, whatever the format of the topic
CREATE TABLE t WITH (KEY_FORMAT='PROTOBUF') AS SELECT k, n % 2 AS odd, SUM(n) FROM s GROUP BY k, n % 2;
EXPLAIN SELECT * FROM t WHERE k IN ('a', 'b') AND odd IN (0, 1);
--@answer: [ KEY_LOOKUP ] | Keys: 4
SELECT * FROM t WHERE (k = 'a' AND odd = 1) OR (k = 'b' AND odd = 0);
--@rows: ["a",1,1], ["b",0,2]
SELECT * FROM t WHERE k = 'a';
--@rows: ["a",0,20], ["a",1,1]
SELECT * FROM t WHERE k = 'a' AND odd = 0.5;
--@rows:

--@test: rows that fail HAVING are not found
CREATE TABLE t AS SELECT k, SUM(n) FROM s GROUP BY k HAVING COUNT(*) = 1;
SELECT * FROM t WHERE k IN ('a', 'b');
--@rows: ["b",2]

--@test: window bounds
CREATE TABLE t AS SELECT k, SUM(n) AS n FROM s WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY k;
SELECT * FROM t WHERE k = 'a';
--@rows: ["a",0,1000,1], ["a",1000,2000,4], ["a",3000,4000,16]
SELECT n FROM t WHERE k = 'a' AND WINDOWSTART > '1970-01-01T00:00:00.000' AND 2000 >= WINDOWEND;
--@rows: [4]
SELECT n FROM t WHERE k = 'a' AND 1500 BETWEEN WINDOWSTART AND WINDOWEND;
--@rows: [4]
SELECT n FROM t WHERE k = 'a' AND (WINDOWSTART = 0 OR WINDOWSTART = 3000);
--@rows: [1], [16]
SELECT n FROM t WHERE WINDOWSTART BETWEEN 1000 AND 2999;
--@rows: [4], [8]
SELECT n FROM t WHERE WINDOWSTART > 5 AND WINDOWEND < -9223372036854775808;
--@rows:

--@test: windows expire after their RETENTION
CREATE TABLE t AS SELECT k, SUM(n) AS n FROM s WINDOW TUMBLING (SIZE 1 SECOND, RETENTION 2500 MILLISECONDS) GROUP BY k;
SELECT n FROM t WHERE k = 'a';
--@rows: [4], [16]

--@test: sessions
CREATE TABLE t AS SELECT k, SUM(n) AS n FROM s WINDOW SESSION (1 SECOND) GROUP BY k;
SELECT * FROM t WHERE k = 'a';
--@rows: ["a",0,1000,5], ["a",3000,3000,16]
SELECT n FROM t WHERE WINDOWEND <= 1000;
--@rows: [2], [5]

--@test: a table needs a query that keeps it, which reads the whole topic
UNSET 'auto.offset.reset';
CREATE TABLE plain (k STRING PRIMARY KEY, n BIGINT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='DELIMITED');
SELECT * FROM plain;
--@refused: CREATE TABLE QUERYABLE_PLAIN AS SELECT * FROM PLAIN
CREATE TABLE t AS SELECT k, -n FROM plain WHERE n > 2;
SELECT * FROM t;
--@rows: ["a",-16], ["c",-8]
TERMINATE ALL;
SELECT * FROM t;
--@refused: isn't queryable

--@test: a SOURCE TABLE can be queried, but not changed
CREATE SOURCE TABLE t (n BIGINT, k STRING PRIMARY KEY) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='DELIMITED');
--@produce: s | b | null
TERMINATE ALL;
SELECT *, ROWOFFSET FROM t;
--@rows: ["a",16,4], ["c",8,3]
INSERT INTO t VALUES (1, 'a');
--@refused: read-only table
TERMINATE cst_t_0;
--@refused: DROP TABLE T
DROP TABLE t DELETE TOPIC;
--@refused: read-only
DROP TABLE t;

--@test: a random column is not computed again
CREATE TABLE t AS SELECT k, SUM(n) AS n, UUID() AS tag FROM s WINDOW SESSION (1 SECOND) GROUP BY k HAVING SUM(n) < 16;
--@restart
SELECT k, WINDOWEND, n, LEN(tag) FROM t WHERE k = 'a';
--@rows: ["a",1000,5,36]
CREATE OR REPLACE TABLE t AS SELECT k, SUM(n) AS n, UUID() + '!' AS tag FROM s WINDOW SESSION (1 SECOND) GROUP BY k;
SELECT LEN(tag) FROM t WHERE k = 'b';
--@rows: [36]
CREATE OR REPLACE TABLE t AS SELECT k, SUM(n) AS n, '' AS tag FROM s WINDOW SESSION (1 SECOND) GROUP BY k;
--@refused: whose results vary

--@test: nor is a condition that reads the clock
CREATE TABLE plain (k STRING PRIMARY KEY, n BIGINT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='DELIMITED');
CREATE TABLE t AS SELECT * FROM plain WHERE n > 2 AND ROWTIME < UNIX_TIMESTAMP();
--@produce: s | c | 1
EXPLAIN SELECT * FROM t;
--@answer: store Rows
SELECT * FROM t;
--@rows: ["a",16]

--@test: the final windows of EMIT FINAL are read from a copy
CREATE STREAM w (g STRING, t BIGINT) WITH (KAFKA_TOPIC='w', VALUE_FORMAT='JSON', TIMESTAMP='t');
CREATE TABLE wf AS SELECT g, COUNT(*) c FROM w WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY g EMIT FINAL;
INSERT INTO w VALUES ('a', 1789999200000);
INSERT INTO w VALUES ('a', 1789999200001);
INSERT INTO w VALUES ('a', 1790002800001);
SELECT * FROM wf;
--@refused: CREATE TABLE QUERYABLE_WF AS SELECT * FROM WF
CREATE TABLE queryable_wf AS SELECT * FROM wf;
SELECT g, WINDOWSTART, c FROM queryable_wf;
--@rows: ["a",1789999200000,2]
INSERT INTO w VALUES ('a', 1790006400001);
SELECT g, WINDOWSTART, c FROM queryable_wf WHERE g = 'a';
--@rows: ["a",1789999200000,2], ["a",1790002800000,1]
