-- With several partitions, a join that repartitions wrongly loses its matches.
--@partitions: 7
CREATE STREAM a (id INT KEY, x STRING, ref INT) WITH (KAFKA_TOPIC='a', VALUE_FORMAT='JSON');
CREATE STREAM b (id INT KEY, y STRING, ref INT) WITH (KAFKA_TOPIC='b', VALUE_FORMAT='JSON');
CREATE TABLE t (id INT PRIMARY KEY, name STRING, ref INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON');
CREATE TABLE u (uid INT PRIMARY KEY, city STRING) WITH (KAFKA_TOPIC='u', FORMAT='JSON');

--@test: the names and the key of the result
CREATE STREAM o1 AS SELECT * FROM a JOIN u ON a.id = uid;
ASSERT STREAM o1 (a_id INT KEY, a_x STRING, a_ref INT, u_uid INT, u_city STRING) WITH (KEY_FORMAT='KAFKA');
CREATE STREAM o2 AS SELECT a.id, t.id, a.x, name, t.ROWTIME FROM a JOIN t ON t.id = a.ref;
ASSERT STREAM o2 (t_id INT KEY, a_id INT, x STRING, name STRING, t_rowtime BIGINT);
CREATE STREAM o3 AS SELECT c.*, x FROM a JOIN u c ON ref + 1 = c.uid;
ASSERT STREAM o3 (c_uid INT KEY, c_city STRING, x STRING);
CREATE STREAM o4 AS SELECT x, city FROM a JOIN u ON a.id = uid;
--@refused: Add one of A.ID, U.UID

--@test: a stream sees the table as it is at that time
SELECT x, name FROM a LEFT JOIN t ON a.ref = t.id EMIT CHANGES;
INSERT INTO a VALUES (1, 'early', 5);
INSERT INTO t VALUES (5, 'Ann', 0);
INSERT INTO a VALUES (2, 'first', 5);
INSERT INTO t VALUES (5, 'Bob', 0);
--@restart
INSERT INTO a VALUES (3, 'second', 5);
--@produce: t | \x00\x00\x00\x05 | null
--@produce: a | \x00\x00\x00\x05 | null
INSERT INTO a VALUES (4, 'late', 5);
INSERT INTO a VALUES (4, 'no key', NULL);
--@rows: ["early",null], ["first","Ann"], ["second","Bob"], ["late",null], ["no key",null]

--@test: keys in different formats
CREATE TABLE v (vid INT PRIMARY KEY, z STRING) WITH (KAFKA_TOPIC='v', FORMAT='AVRO');
CREATE STREAM o AS SELECT id, city, z FROM a JOIN u ON id = uid JOIN v ON id = vid;
INSERT INTO u VALUES (1, 'Leeds');
INSERT INTO v VALUES (1, 'z');
INSERT INTO a (id) VALUES (1);
INSERT INTO a (id) VALUES (2);
--@consume: O | \x00\x00\x00\x01 | {"CITY":"Leeds","Z":"z"}
--@end: o

--@test: streams within different times before and after
SELECT y FROM a JOIN b WITHIN (1 SECOND, 2 SECONDS) ON a.id = b.ref EMIT CHANGES;
INSERT INTO b (ROWTIME, id, y, ref) VALUES (3999, 2, 'too early', 1);
INSERT INTO b (ROWTIME, id, y, ref) VALUES (4000, 3, 'before', 1);
INSERT INTO a (ROWTIME, id) VALUES (5000, 1);
INSERT INTO b (ROWTIME, id, y, ref) VALUES (7000, 4, 'after', 1);
INSERT INTO b (ROWTIME, id, y, ref) VALUES (7001, 5, 'too late', 1);
--@rows: ["before"], ["after"]

--@test: a right join without GRACE PERIOD sends unmatched records at once
SELECT x, y FROM a RIGHT JOIN b WITHIN (0 SECONDS, 2 SECONDS) ON a.id = b.id EMIT CHANGES;
INSERT INTO b (ROWTIME, id, y) VALUES (4000, 1, 'before');
INSERT INTO a (ROWTIME, id, x) VALUES (5000, 1, 'x');
INSERT INTO b (ROWTIME, id, y) VALUES (6000, 1, 'after');
--@rows: [null,"before"], ["x","after"]

--@test: a left join with GRACE PERIOD waits for the end of the window
SELECT x, y FROM a LEFT JOIN b WITHIN 1 SECOND GRACE PERIOD 1 SECOND ON a.id = b.id EMIT CHANGES;
INSERT INTO a (ROWTIME, id, x) VALUES (1000, 1, 'alone');
--@rows:
INSERT INTO b (ROWTIME, id, y) VALUES (9000, 1, 'y');
--@rows: ["alone",null]

--@test: a full join and a join of expressions have the key ROWKEY
CREATE STREAM o AS SELECT * FROM a FULL OUTER JOIN b WITHIN 1 HOUR ON a.id = b.id;
SELECT ROWKEY, x, y FROM a JOIN b WITHIN 1 HOUR ON LCASE(x) = LCASE(y) EMIT CHANGES;
INSERT INTO a VALUES (1, 'Ab', 0);
INSERT INTO b VALUES (2, 'aB', 0);
--@rows: ["ab","Ab","aB"]
--@end: o
INSERT INTO a (ROWTIME, id) VALUES (100000000, 1);
INSERT INTO a (ROWTIME, id) VALUES (100000000, 2);
ASSERT VALUES o (ROWKEY, a_id, b_id) VALUES (1, 1, NULL);
ASSERT VALUES o (ROWKEY, a_id, b_id) VALUES (2, NULL, 2);
CREATE STREAM p AS SELECT x, a_x FROM o FULL JOIN a WITHIN 1 HOUR ON o.ROWKEY = a.id;
--@refused: Add ROWKEY_1

--@test: a stream joins itself
SELECT l.x, r.x FROM a l JOIN a r WITHIN 1 HOUR ON l.ref = r.id EMIT CHANGES;
INSERT INTO a VALUES (1, 'parent', 0);
INSERT INTO a VALUES (2, 'child', 1);
--@rows: ["child","parent"]

--@test: tables by primary key
CREATE TABLE i AS SELECT id, name, city FROM t JOIN u ON id = uid;
CREATE TABLE l AS SELECT id, name, city FROM t LEFT JOIN u ON id = uid;
CREATE TABLE r AS SELECT uid, name, city FROM t RIGHT JOIN u ON id = uid;
CREATE TABLE f AS SELECT ROWKEY, name, city FROM t FULL JOIN u ON id = uid;
INSERT INTO t VALUES (1, 'Ann', 0);
INSERT INTO t VALUES (2, 'Bob', 0);
INSERT INTO u VALUES (2, 'York');
INSERT INTO u VALUES (3, 'Hull');
SELECT * FROM l;
--@rows: [1,"Ann",null], [2,"Bob","York"]
SELECT * FROM r;
--@rows: [2,"Bob","York"], [3,null,"Hull"]
--@produce: t | \x00\x00\x00\x02 | null
SELECT * FROM f WHERE ROWKEY IN (1, 2, 3);
--@rows: [1,"Ann",null], [2,null,"York"], [3,null,"Hull"]
ASSERT VALUES i VALUES (2, 'Bob', 'York');
ASSERT NULL VALUES i KEY (2);

--@test: tables by foreign key
CREATE TABLE i AS SELECT id, city FROM t JOIN u ON ref = uid;
CREATE TABLE l AS SELECT id, city FROM t LEFT JOIN u ON ref = uid;
INSERT INTO u VALUES (7, 'York');
INSERT INTO t VALUES (1, 'Ann', 7);
INSERT INTO t VALUES (2, 'Bob', 7);
INSERT INTO t VALUES (3, 'Cy', 7);
INSERT INTO u VALUES (7, 'Hull');
INSERT INTO t VALUES (2, 'Bob', 8);
INSERT INTO t VALUES (3, 'Cy', NULL);
SELECT * FROM i;
--@rows: [1,"Hull"]
SELECT * FROM l;
--@rows: [1,"Hull"], [2,null], [3,null]

--@test: a table joins itself, and the result is aggregated
CREATE TABLE o AS SELECT boss.name, COUNT(*) FROM t worker JOIN t boss ON worker.ref = boss.id GROUP BY boss.name;
INSERT INTO t VALUES (2, 'Bob', 1);
INSERT INTO t VALUES (1, 'Ann', NULL);
INSERT INTO t VALUES (3, 'Cy', 1);
INSERT INTO t VALUES (3, 'Cy', 2);
SELECT * FROM o;
--@rows: ["Ann",1], ["Bob",1]

--@test: four inputs and a window
SELECT city, WINDOWEND, COLLECT_LIST(x + y + name) FROM a JOIN b WITHIN 1 HOUR ON a.id = b.id JOIN t ON b.ref = t.id
  LEFT JOIN u ON t.ref = uid WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY city EMIT CHANGES;
INSERT INTO u VALUES (3, 'York');
INSERT INTO t VALUES (2, 'Ann', 3);
INSERT INTO a VALUES (1, 'x', 0);
INSERT INTO b VALUES (1, 'y', 2);
--@rows: ["York",1000,["xyAnn"]]

--@test: the missing side of a left join is NULL, not the key
SELECT t.id, COUNT(*) FROM a LEFT JOIN t ON a.id = t.id GROUP BY t.id EMIT CHANGES;
INSERT INTO t (id) VALUES (2);
INSERT INTO a (id) VALUES (1);
INSERT INTO a (id) VALUES (2);
--@rows: [null,1], [2,1]

--@test: windowed tables join window by window
CREATE TABLE wa AS SELECT id, SUM(ref) AS n FROM a WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY id;
CREATE TABLE wb AS SELECT id, SUM(ref) AS m FROM b WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY id;
CREATE TABLE o AS SELECT wa.id, n, m FROM wa JOIN wb ON wa.id = wb.id;
INSERT INTO a (ROWTIME, id, ref) VALUES (0, 1, 1);
INSERT INTO a (ROWTIME, id, ref) VALUES (1000, 1, 2);
INSERT INTO b (ROWTIME, id, ref) VALUES (500, 1, 4);
SELECT * FROM o;
--@rows: [1,0,1000,1,4]
SELECT * FROM a JOIN wb ON a.id = wb.id EMIT CHANGES;
--@refused: non-windowed source

--@test: partition counts need not match
CREATE TABLE wide (id INT PRIMARY KEY, w INT) WITH (KAFKA_TOPIC='wide', VALUE_FORMAT='JSON', PARTITIONS=4);
SELECT x, w FROM a JOIN wide ON a.id = wide.id EMIT CHANGES;
INSERT INTO wide VALUES (1, 10);
INSERT INTO wide VALUES (2, 20);
INSERT INTO a (id, x) VALUES (1, 'one');
INSERT INTO a (id, x) VALUES (2, 'two');
--@rows: ["one",10], ["two",20]
EXPLAIN SELECT * FROM a JOIN wide ON a.ref = wide.id EMIT CHANGES;
--@answer: [ REKEY ] | A.REF

--@test: mistakes
SELECT id FROM a JOIN t ON a.id = t.id EMIT CHANGES;
--@refused: Could be A.ID or T.ID
SELECT * FROM a JOIN b ON a.id = b.id EMIT CHANGES;
--@refused: must have a WITHIN clause
SELECT * FROM a JOIN t WITHIN 1 HOUR ON a.id = t.id EMIT CHANGES;
--@refused: only for joins of two streams
SELECT * FROM t JOIN a ON a.id = t.id EMIT CHANGES;
--@refused: Name the stream first
SELECT * FROM a FULL JOIN t ON a.id = t.id EMIT CHANGES;
--@refused: stream-table join must be INNER or LEFT
SELECT * FROM t RIGHT JOIN u ON ref = uid EMIT CHANGES;
--@refused: foreign-key join must be INNER or LEFT
SELECT * FROM a JOIN t ON a.id = t.id AND x = name EMIT CHANGES;
--@refused: one equality
SELECT * FROM a JOIN t ON 1 = t.id EMIT CHANGES;
--@refused: one side must use columns of T
SELECT * FROM a JOIN a WITHIN 1 HOUR ON a.id = a.id EMIT CHANGES;
--@refused: its own alias

--@test: JSON keys that the producer spells in its own way, and so puts into other partitions
CREATE TABLE c (k STRUCT<id INT> PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='c', FORMAT='JSON');
SELECT n FROM a LEFT JOIN c ON STRUCT(id := ref) = k EMIT CHANGES;
--@produce: c | {"id":1} | {"n":1}
--@produce: c | { "ID": 2 } | {"n":2}
INSERT INTO a (ref) VALUES (1);
INSERT INTO a (ref) VALUES (2);
--@rows: [1], [2]

--@test: the time of a record without a value does not count beside a TIMESTAMP column
CREATE STREAM c (id INT KEY, ms BIGINT) WITH (KAFKA_TOPIC='c', FORMAT='JSON', TIMESTAMP='ms');
SELECT l.ms FROM c l JOIN c r WITHIN 1 SECOND ON l.id = r.id EMIT CHANGES;
--@produce: c | 1 | null | 1700000000000
INSERT INTO c VALUES (1, 5);
--@rows: [5]
