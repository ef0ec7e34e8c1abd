-- GROUP BY, HAVING and windows.
CREATE STREAM sales (shop STRING KEY, item STRING, n INT) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='DELIMITED');

--@test: by the key; NULL is a group, and records without a value do not count
CREATE TABLE t AS SELECT shop, COUNT(*), COUNT(n) AS known, SUM(n) / COUNT(*) AS mean FROM sales GROUP BY shop;
ASSERT TABLE t (shop STRING PRIMARY KEY, ksql_col_0 BIGINT, known BIGINT, mean BIGINT);
INSERT INTO sales VALUES ('a', 'nut', 6);
INSERT INTO sales VALUES (NULL, 'nut', 1);
--@produce: sales | a | null
INSERT INTO sales VALUES ('a', 'nut', NULL);
ASSERT VALUES t VALUES ('a', 1, 1, 6);
ASSERT VALUES t VALUES (NULL, 1, 1, 1);
ASSERT VALUES t VALUES ('a', 2, 1, 3);
--@end: t

--@test: by an expression, across partitions and a restart
--@partitions: 5
CREATE TABLE t AS SELECT UCASE(s.item) AS name, LEN(UCASE(item)) + SUM(n) AS x FROM sales s GROUP BY UCASE(item);
INSERT INTO sales VALUES ('a', 'nut', 1);
INSERT INTO sales VALUES ('b', NULL, 100);
--@produce: sales | a | null
--@restart
INSERT INTO sales VALUES ('c', 'Nut', 2);
INSERT INTO sales VALUES ('d', 'NUT', 4);
--@consume: T | NUT | 4
ASSERT VALUES t VALUES (NULL, NULL);
--@consume: T | NUT | 6
--@consume: T | NUT | 10
--@end: t

--@test: by several columns
CREATE TABLE t WITH (KEY_FORMAT='JSON') AS SELECT n, shop, COUNT(*) FROM sales GROUP BY shop, n;
INSERT INTO sales VALUES ('a', 'nut', 1);
INSERT INTO sales VALUES ('a', 'nut', NULL);
INSERT INTO sales VALUES ('a', 'pin', 1);
--@consume: T | {"SHOP":"a","N":1} | 1
--@consume: T | {"SHOP":"a","N":null} | 1
--@consume: T | {"SHOP":"a","N":1} | 2

--@test: by a constant
CREATE TABLE t AS SELECT 1 AS k, SUM(n) AS total FROM sales GROUP BY 1;
INSERT INTO sales VALUES ('a', 'nut', 1);
INSERT INTO sales VALUES ('b', 'nut', 2);
SELECT * FROM t WHERE k = 1;
--@rows: [1,3]

--@test: states of all shapes survive in the store
SELECT AVG(n), SUM(n * 0.5), COLLECT_LIST(item), HISTOGRAM(item), EARLIEST_BY_OFFSET(n > 1), COUNT_DISTINCT(item), TOPK(n, 1)
  FROM sales GROUP BY shop EMIT CHANGES;
INSERT INTO sales VALUES ('a', 'x', 3);
--@restart
INSERT INTO sales VALUES ('a', 'x', -6);
--@rows: [3.0,1.5,["x"],{"x":1},true,1,[3]], [-1.5,-1.5,["x","x"],{"x":2},true,1,[3]]

--@test: HAVING deletes a row only after it has matched; an alias hides the column
CREATE TABLE t AS SELECT shop, SUM(n) AS n FROM sales GROUP BY shop HAVING n > 2 AND MAX(n) < 10;
INSERT INTO sales VALUES ('a', 'x', 2);
INSERT INTO sales VALUES ('a', 'x', 2);
INSERT INTO sales VALUES ('a', 'x', 10);
INSERT INTO sales VALUES ('a', 'x', 1);
ASSERT VALUES t VALUES ('a', 4);
ASSERT NULL VALUES t KEY ('a');
--@end: t

--@test: the aggregation of a table undoes old rows
--@partitions: 3
CREATE TABLE stock (id INT PRIMARY KEY, item STRING, n INT) WITH (KAFKA_TOPIC='stock', FORMAT='JSON');
CREATE TABLE t AS SELECT item, COUNT(*), SUM(n) FROM stock WHERE n > 0 GROUP BY item;
INSERT INTO stock VALUES (1, 'nut', 1);
INSERT INTO stock VALUES (2, 'nut', 2);
INSERT INTO stock VALUES (3, 'nut', 4);
INSERT INTO stock VALUES (4, NULL, 8);
INSERT INTO stock VALUES (1, 'pin', 16);
INSERT INTO stock VALUES (2, 'nut', 0);
INSERT INTO stock VALUES (4, 'pin', 8);
--@produce: stock | 3 | null
SELECT * FROM t;
--@rows: ["pin",2,24]
SELECT MAX(n) FROM stock GROUP BY item EMIT CHANGES;
--@refused: cannot be applied to a table
SELECT SUM(n) FROM stock WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY item EMIT CHANGES;
--@refused: only for streams

--@test: tumbling windows and their grace period
CREATE TABLE t AS SELECT shop, WINDOWEND AS until, COUNT(*) AS c FROM sales
  WINDOW TUMBLING (SIZE 10 MILLISECONDS, GRACE PERIOD 5 MILLISECONDS) GROUP BY shop;
--@produce: sales | a | x,1 | 14
--@produce: sales | a | x,1 | 9
--@produce: sales | a | x,1 | 15
--@produce: sales | a | x,1 | 9
--@consume: T | a\x00\x00\x00\x00\x00\x00\x00\x0a | 20,1 | 14
ASSERT VALUES t (WINDOWSTART, WINDOWEND, c) VALUES (0, 10, 1);
ASSERT VALUES t (WINDOWSTART, c) VALUES (10, 2);
--@end: t

--@test: the default grace period is a day
SELECT WINDOWSTART FROM sales WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY shop HAVING COUNT(*) > 0 EMIT CHANGES;
--@produce: sales | a | x,1 | 86401000
--@produce: sales | a | x,1 | 999
--@produce: sales | a | x,1 | 1000
--@logged: too late for its window
--@rows: [86401000], [1000]

--@test: hopping windows
SELECT WINDOWSTART, SUM(n) FROM sales WINDOW HOPPING (SIZE 2 SECONDS, ADVANCE BY 1 SECOND) GROUP BY item EMIT CHANGES;
--@produce: sales | a | x,1 | 1500
--@produce: sales | b | x,2 | 2500
--@rows: [0,1], [1000,1], [1000,3], [2000,2]

--@test: one record cannot fill the memory with its windows
SELECT MAX(RPAD(item, 100000, RPAD('', 1000, 'x'))) FROM sales WINDOW HOPPING (SIZE 1 SECOND, ADVANCE BY 1 MILLISECOND)
  GROUP BY shop EMIT FINAL;
--@produce: sales | a | x,1 | 1500
--@logged: windows exceed 64 MiB

--@test: sessions merge
SELECT shop, WINDOWSTART, WINDOWEND, SUM(n), EARLIEST_BY_OFFSET(n) FROM sales WINDOW SESSION (5 MILLISECONDS)
  GROUP BY shop EMIT CHANGES;
--@produce: sales | a | x,1 | 20
--@produce: sales | a | x,2 | 10
--@rows: ["a",20,20,1,1], ["a",10,10,2,2]
--@produce: sales | a | x,4 | 15
--@rows: -["a",10,10,null,null], -["a",20,20,null,null], ["a",10,20,7,1]

--@test: EMIT FINAL sends each window once, without tombstones
CREATE TABLE t AS SELECT shop, SUM(n) AS n FROM sales WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY shop HAVING COUNT(*) > 1 EMIT FINAL;
--@produce: sales | a | x,1 | 1
--@produce: sales | a | x,2 | 2
--@produce: sales | b | x,4 | 999
--@end: t
--@restart
--@produce: sales | c | x,8 | 1000
ASSERT VALUES t (shop, WINDOWSTART, n) VALUES ('a', 0, 3);
--@restart
--@produce: sales | c | x,8 | 1001
--@end: t

--@test: windowed results can be read, copied and aggregated again
CREATE TABLE t WITH (FORMAT='AVRO') AS SELECT shop, SUM(n) AS n FROM sales WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY shop;
CREATE TABLE copy WITH (FORMAT='JSON') AS SELECT * FROM t;
CREATE TABLE totals AS SELECT WINDOWSTART AS ws, SUM(n) FROM copy GROUP BY WINDOWSTART;
CREATE STREAM updates WITH (KAFKA_TOPIC='T', FORMAT='AVRO', WINDOW_TYPE='Tumbling', WINDOW_SIZE='1 SECOND');
--@produce: sales | a | x,1 | 1000
--@produce: sales | b | x,2 | 1001
--@produce: sales | a | x,4 | 1002
SELECT * FROM copy WHERE shop = 'a';
--@rows: ["a",1000,2000,5]
SELECT * FROM totals;
--@rows: [1000,7]
SELECT * FROM updates;
--@rows: ["a",1000,2000,1], ["b",1000,2000,2], ["a",1000,2000,5]
INSERT INTO t VALUES ('a', 1);
--@refused: windowed table

--@test: mistakes
SELECT item, COUNT(*) FROM sales GROUP BY shop EMIT CHANGES;
--@refused: ITEM is not part of GROUP BY
CREATE TABLE total AS SELECT COUNT(*) FROM sales;
--@refused: requires a GROUP BY clause
SELECT shop FROM sales GROUP BY shop EMIT CHANGES;
--@refused: requires aggregate functions
SELECT SUM(COUNT(*)) FROM sales GROUP BY shop EMIT CHANGES;
--@refused: COUNT
SELECT COUNT(*) FROM sales WHERE SUM(n) > 1 GROUP BY shop EMIT CHANGES;
--@refused: SUM
SELECT COUNT(*) FROM sales GROUP BY shop, sales.shop EMIT CHANGES;
--@refused: SHOP twice
SELECT COUNT(*) FROM sales GROUP BY shop EMIT FINAL;
--@refused: only supported for windowed
SELECT * FROM sales WINDOW SESSION (1 HOUR) EMIT CHANGES;
--@refused: WINDOW clause requires a GROUP BY
SELECT MAX(WINDOWEND) FROM sales WINDOW SESSION (1 HOUR) GROUP BY shop EMIT CHANGES;
--@refused: known only after the aggregation
SELECT COUNT(*) FROM sales WINDOW TUMBLING (SIZE 1 HOUR, RETENTION 1 HOUR, GRACE PERIOD 1 HOUR) GROUP BY shop EMIT CHANGES;
--@refused: 2 HOURS
SELECT COUNT(*) FROM sales WINDOW HOPPING (SIZE 1 DAY, ADVANCE BY 1 MILLISECOND) GROUP BY shop EMIT CHANGES;
--@refused: window
CREATE TABLE t AS SELECT COUNT(*) FROM sales GROUP BY n % 2;
--@refused: Key missing from projection

--@test: an alias does not change an expression of GROUP BY in HAVING
SELECT n + 1 AS n, COUNT(*) FROM sales GROUP BY n + 1 HAVING n + 1 = 2 EMIT CHANGES;
INSERT INTO sales (n) VALUES (1);
--@rows: [2,1]
SELECT n + 1 AS n, COUNT(*) FROM sales GROUP BY sales.n HAVING n = 1 EMIT CHANGES;
INSERT INTO sales (n) VALUES (1);
--@rows: [2,1]

--@test: a NULL in a key of several columns is a group, also if the stream has that key already
CREATE STREAM keyed WITH (KEY_FORMAT='JSON') AS SELECT * FROM sales PARTITION BY shop, item;
SELECT shop, item, COUNT(*) FROM keyed GROUP BY shop, item EMIT CHANGES;
INSERT INTO sales VALUES ('a', NULL, 1);
INSERT INTO sales VALUES (NULL, NULL, 1);
INSERT INTO sales VALUES ('a', 'nut', 1);
--@rows: ["a",null,1], [null,null,1], ["a","nut",1]
