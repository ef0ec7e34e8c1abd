-- Statements that are accepted or refused because ksqlDB does so.
CREATE STREAM rain (gauge BIGINT KEY, mm INT) WITH (KAFKA_TOPIC='rain', FORMAT='JSON');

--@test: a push query aggregates without GROUP BY
SELECT SUM(mm) + 1, COUNT(*) FROM rain EMIT CHANGES;
INSERT INTO rain VALUES (1, 4);
INSERT INTO rain VALUES (2, 5);
--@rows: [5,1], [10,2]
SELECT mm, COUNT(*) FROM rain EMIT CHANGES;
--@refused: not part of GROUP BY
SELECT COUNT(*) FROM rain;
--@refused: EMIT CHANGES

--@test: a name starts with a digit
CREATE STREAM 7days AS SELECT gauge, mm * 7 AS 7d FROM rain;
INSERT INTO rain VALUES (1, 2);
SELECT 7d + 1e1 FROM 7days;
--@rows: [24.0]

--@test: a star has the key that is made of a pseudo column
CREATE STREAM timed AS SELECT * FROM rain PARTITION BY ROWTIME;
CREATE STREAM placed AS SELECT * FROM rain PARTITION BY mm, ROWOFFSET;
INSERT INTO rain (ROWTIME, gauge, mm) VALUES (70, 1, 4);
--@consume: TIMED | 70 | {"MM":4,"GAUGE":1}
--@consume: PLACED | {"MM":4,"ROWOFFSET":0} | {"GAUGE":1}
CREATE STREAM bad AS SELECT gauge, ROWTIME FROM rain;
--@refused: Reserved column name

--@test: a key column gives the timestamp of a result
CREATE STREAM timed WITH (TIMESTAMP='gauge') AS SELECT * FROM rain;
INSERT INTO rain VALUES (-1, 1);
--@logged: the timestamp -1 is out of range
INSERT INTO rain VALUES (500, 2);
--@consume: TIMED | 500 | {"MM":2} | 500

--@test: an unreadable timestamp is an error
CREATE STREAM dated (day STRING) WITH (KAFKA_TOPIC='dated', FORMAT='JSON', TIMESTAMP='day', TIMESTAMP_FORMAT='yyyy-MM-dd');
CREATE STREAM strict AS SELECT * FROM dated;
INSERT INTO dated VALUES ('soon');
--@logged: Failed to extract the timestamp

--@test: PARTITION BY NULL has no key format
CREATE STREAM keyless AS SELECT * FROM rain PARTITION BY NULL;
ASSERT STREAM keyless WITH (KEY_FORMAT='NONE');
CREATE STREAM bad WITH (KEY_FORMAT='JSON') AS SELECT * FROM rain PARTITION BY NULL;
--@refused: without a key

--@test: a range of keys needs no table scans, and a key is compared with its own type
SET 'ksql.query.pull.table.scan.enabled'='false';
CREATE SOURCE TABLE lakes (name STRING PRIMARY KEY, m INT) WITH (KAFKA_TOPIC='lakes', VALUE_FORMAT='JSON');
--@produce: lakes | como | {"m":410}
--@produce: lakes | garda | {"m":346}
SELECT m FROM lakes WHERE 'd' < name AND m > 0;
--@rows: [346]
SELECT m FROM lakes WHERE name < 'd' OR m > 0;
--@refused: needs a table scan
SELECT m FROM lakes WHERE name BETWEEN 'a' AND 'd';
--@refused: needs a table scan
SET 'ksql.query.pull.range.scan.enabled'='false';
SELECT m FROM lakes WHERE name < 'd';
--@refused: needs a table scan
SELECT m FROM lakes WHERE name = 7;
--@refused: compare
SELECT m FROM lakes WHERE name IN ('como', 12);
--@refused: Cannot compare
SELECT m FROM lakes WHERE name = NULL;
--@refused: NULL

--@test: mistakes in definitions
CREATE STREAM a (x BYTES HEADER('h'), y BYTES HEADER('h')) WITH (KAFKA_TOPIC='a', FORMAT='JSON');
--@refused: read the same header
CREATE STREAM a (x BYTES HEADER('h'), y ARRAY<STRUCT<KEY STRING, VALUE BYTES>> HEADERS) WITH (KAFKA_TOPIC='a', FORMAT='JSON');
--@refused: read the same header
CREATE OR REPLACE SOURCE STREAM a (n INT) WITH (KAFKA_TOPIC='a', FORMAT='JSON');
--@refused: Remove OR REPLACE
CREATE STREAM a (n INT, x BYTES HEADER('h')) WITH (KAFKA_TOPIC='a', FORMAT='JSON');
INSERT INTO a (x) VALUES (NULL);
--@refused: read-only column
INSERT INTO a SELECT mm AS n FROM rain PARTITION BY NULL;
--@refused: it has header columns
CREATE STREAM days (k INT KEY, n INT) WITH (KAFKA_TOPIC='d', FORMAT='JSON', WINDOW_TYPE='TUMBLING', WINDOW_SIZE='1 DAY');
CREATE STREAM weeks (k INT KEY, n INT) WITH (KAFKA_TOPIC='w', FORMAT='JSON', WINDOW_TYPE='TUMBLING', WINDOW_SIZE='7 DAYS');
SELECT * FROM days d JOIN weeks w WITHIN 1 DAY ON d.k = w.k EMIT CHANGES;
--@refused: windows of different sizes

--@test: a pull query on a table has its header columns after the key
CREATE SOURCE TABLE t (k INT PRIMARY KEY, n INT, h BYTES HEADER('h')) WITH (KAFKA_TOPIC='t', FORMAT='JSON');
SELECT * FROM t;
--@answer: `K` INTEGER KEY, `H` BYTES HEADER('h'), `N` INTEGER

--@test: system topics are read-only
CREATE STREAM reg (n INT ARRAY) WITH ('kafka_topic'='_schemas', FORMAT='JSON', SOURCE_CONNECTOR='c');
INSERT INTO reg VALUES (ARRAY[1]);
--@refused: system topic
DROP STREAM reg DELETE TOPIC;
--@refused: system topic
CREATE STREAM bad WITH (KAFKA_TOPIC='_confluent-x') AS SELECT * FROM rain;
--@refused: system topic

--@test: the hour 24 is the end of a day
INSERT INTO rain (ROWTIME, mm) VALUES (86399999, 1);
INSERT INTO rain (ROWTIME, mm) VALUES (86400000, 2);
SELECT mm FROM rain WHERE ROWTIME < '1970-01-01T24';
--@rows: [1]
SELECT mm FROM rain WHERE ROWTIME < '1970-01-01T24:01';
--@refused: TIMESTAMP

--@test: the expected error comes from an ASSERT that is not the last statement
--@expected.message: Expected another record
ASSERT VALUES rain (mm) VALUES (1);
INSERT INTO rain (mm) VALUES (1);
