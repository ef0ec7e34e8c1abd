-- The dialect of KSQL 5. With several partitions, a key that is written in another way than it is compared loses its matches.
--@partitions: 5
CREATE STREAM plain (id INT, v INT) WITH (KAFKA_TOPIC='plain', VALUE_FORMAT='JSON');
CREATE STREAM keyed (id INT KEY, v INT) WITH (KAFKA_TOPIC='keyed', VALUE_FORMAT='JSON');
CREATE TABLE typed (id INT PRIMARY KEY, name STRING) WITH (KAFKA_TOPIC='typed', VALUE_FORMAT='JSON');

--@test: a refusal names the setting that lifts it
SELECT * FROM typed;
--@refused: SET 'ksql.dialect'='5'
SELECT v, COUNT(*) FROM plain GROUP BY v;
--@refused: SET 'ksql.dialect'='5'
SELECT v, name FROM plain JOIN typed ON plain.id = typed.id;
--@refused: SET 'ksql.dialect'='5'
SELECT ROWKEY FROM plain;
--@refused: SET 'ksql.dialect'='5'
CREATE STREAM o AS SELECT v FROM keyed;
--@refused: SET 'ksql.dialect'='5'
CREATE TABLE t (name STRING) WITH (KAFKA_TOPIC='typed', VALUE_FORMAT='JSON');
--@refused: SET 'ksql.dialect'='5'
SELECT COUNT(*) FROM plain;
--@refused: SET 'ksql.dialect'='5'

--@test: SELECT keeps running, and ROWKEY is the key of the record
SET 'ksql.dialect'='5';
SELECT *, ARRAY[7, 8][0], ARRAY[7, 8][-1] FROM plain;
--@answer: `ROWTIME` BIGINT, `ROWKEY` STRING, `ID` INTEGER, `V` INTEGER, `KSQL_COL_4` INTEGER
--@produce: plain | north | {"id":1,"v":2} | 30
--@rows: [30,"north",1,2,7,8]
SELECT name FROM typed;
INSERT INTO typed VALUES (1, 'Ann');
--@rows: ["Ann"]

--@test: the key is kept without being selected
SET 'ksql.dialect'='5';
CREATE STREAM a AS SELECT v FROM keyed;
CREATE STREAM b AS SELECT v FROM plain;
INSERT INTO b SELECT v + 1 AS v FROM keyed;
ASSERT STREAM a (id INT KEY, v INT);
ASSERT STREAM b (ROWKEY STRING KEY, v INT);
UNSET 'ksql.dialect';
--@restart
--@produce: plain | north | {"id":1,"v":2}
INSERT INTO keyed VALUES (3, 4);
ASSERT VALUES a VALUES (3, 4);
--@consume: B | north | {"V":2}
--@consume: B | 3 | {"V":5}

--@test: a new key is text, and its column stays in the value
SET 'ksql.dialect'='5';
CREATE STREAM by_id AS SELECT * FROM plain PARTITION BY id;
CREATE TABLE latest (id INT, v INT) WITH (KAFKA_TOPIC='BY_ID', VALUE_FORMAT='JSON', KEY='id');
CREATE STREAM visits (who BIGINT, page STRING) WITH (KAFKA_TOPIC='visits', VALUE_FORMAT='JSON');
CREATE STREAM seen AS SELECT page, l.id, v FROM visits JOIN latest l ON who = l.id;
INSERT INTO plain VALUES (12, 1);
--@consume: BY_ID | 12 | {"ID":12,"V":1}
INSERT INTO latest (id, v) VALUES (13, 2);
--@consume: BY_ID | 13 | {"ID":13,"V":2}
INSERT INTO visits (who, page) VALUES (12, 'home');
--@consume: SEEN | 12 | {"PAGE":"home","ID":12,"V":1}
-- The current dialect reads that topic, too.
UNSET 'ksql.dialect';
CREATE TABLE again (id INT, v INT) WITH (KAFKA_TOPIC='BY_ID', VALUE_FORMAT='JSON', KEY='id');
SELECT a.v FROM visits JOIN again a ON who = a.id EMIT CHANGES;
INSERT INTO visits (who, page) VALUES (13, 'cart');
--@rows: [2]

--@test: a topic that the current dialect has given a typed key
CREATE STREAM by_id WITH (VALUE_FORMAT='AVRO') AS SELECT * FROM plain PARTITION BY id;
SET 'ksql.dialect'='5';
CREATE TABLE latest WITH (KAFKA_TOPIC='BY_ID', VALUE_FORMAT='AVRO', KEY='id');
ASSERT TABLE latest (id INT PRIMARY KEY, v INT);

--@test: two streams are joined by the texts of their sides
SET 'ksql.dialect'='5';
CREATE STREAM wide (id BIGINT, w INT) WITH (KAFKA_TOPIC='wide', VALUE_FORMAT='JSON');
CREATE STREAM pairs AS SELECT p.id, v, w FROM plain p JOIN wide WITHIN 1 MINUTE ON p.id = wide.id;
INSERT INTO plain VALUES (5, 1);
INSERT INTO wide VALUES ('any', 5, 2);
--@consume: PAIRS | 5 | {"P_ID":5,"V":1,"W":2}

--@test: the columns of GROUP BY make one key
SET 'ksql.dialect'='5';
CREATE TABLE counts AS SELECT v, COUNT(*) AS n FROM plain GROUP BY id, v;
CREATE TABLE hourly AS SELECT WindowStart() AS since, v, COUNT(*) AS n FROM plain WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY v;
INSERT INTO plain (ROWTIME, id, v) VALUES (3600001, 1, 2);
ASSERT VALUES counts VALUES ('1|+|2', 2, 1);
ASSERT VALUES hourly (ROWKEY, since, v, n, WINDOWEND) VALUES ('2', 3600000, 2, 1, 7200000);
UNSET 'ksql.dialect';
SELECT * FROM counts WHERE ROWKEY = '1|+|2';
--@rows: ["1|+|2",2,1]
SELECT ROWKEY, n FROM hourly WHERE ROWKEY = '2';
--@rows: ["2",1]

--@test: ROWKEY cannot be replaced by an alias
SET 'ksql.dialect'='5';
CREATE STREAM o AS SELECT id, v AS ROWKEY FROM plain;
--@refused: Change it with PARTITION BY
