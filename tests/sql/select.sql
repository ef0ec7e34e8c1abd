-- Filters, projections, names, pseudo columns, table functions and PARTITION BY.
CREATE STREAM orders (id STRING KEY, item STRING, units INT, address STRUCT<city STRING, item INT>, tags ARRAY<STRING>)
  WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');

--@test: a filter keeps key, timestamp and headers, and NULL is not true
CREATE STREAM large AS SELECT id, UCASE(item) AS item FROM orders WHERE units > 2;
--@answer: Created query with ID CSAS_LARGE_0
--@produce: orders | a | {"item":"nut","units":2}
--@produce: orders | b | {"item":"pin"}
--@produce: orders | c | null
--@produce: orders | d | {"item":"bolt","units":3} | 77 | trace=1
--@consume: LARGE | d | {"ITEM":"BOLT"} | 77 | trace=1
--@end: large

--@test: null keys and values pass a projection, but a push query skips null values
CREATE STREAM copy AS SELECT id, units FROM orders;
SELECT id, units FROM orders EMIT CHANGES;
--@produce: orders | null | {"units":1}
--@produce: orders | a | null
--@consume: COPY | null | {"UNITS":1}
ASSERT NULL VALUES copy (id) KEY ('a');
--@rows: [null,1]

--@test: the key comes first, and can be renamed and copied
CREATE STREAM out AS SELECT units, o.id AS k, AS_VALUE(id) AS id FROM orders o;
ASSERT STREAM out (k STRING KEY, units INT, id STRING);
INSERT INTO orders (id, units) VALUES ('a', 1);
--@consume: OUT | a | {"UNITS":1,"ID":"a"}

--@test: generated names avoid those of the input
CREATE STREAM one AS SELECT id, units + 1, address->city, address->item, 'x' FROM orders;
ASSERT STREAM one (id STRING KEY, ksql_col_0 INT, city STRING, item_1 INT, ksql_col_1 STRING);
CREATE STREAM two AS SELECT id, LEN(city) FROM one;
ASSERT STREAM two (id STRING KEY, ksql_col_2 INT);

--@test: all fields of a struct
SELECT address->* FROM orders EMIT CHANGES;
INSERT INTO orders (address) VALUES (STRUCT(city := 'Leeds', item := 7));
INSERT INTO orders (id) VALUES ('a');
--@rows: ["Leeds",7], [null,null]

--@test: quoted names keep their case
CREATE STREAM `out` AS SELECT id, units AS `n of units` FROM orders;
INSERT INTO orders (id, units) VALUES ('a', 1);
--@consume: out | a | {"n of units":1}
SELECT * FROM out;
--@refused: OUT does not exist. Did you mean `out`?

--@test: pseudo columns, and times as strings
SELECT ROWTIME, ROWPARTITION, ROWOFFSET, ROWKEY FROM orders WHERE ROWTIME >= '1970-01-01T01:00:02+0100' EMIT CHANGES;
INSERT INTO orders (ROWTIME, id) VALUES (1999, 'a');
INSERT INTO orders (ROWTIME, id) VALUES (2000, 'b');
--@rows: [2000,0,1,"b"]
SELECT id FROM orders WHERE ROWTIME BETWEEN '1970' AND '1970-01-01T00:00:01.999';
--@rows: ["a"]

--@test: an expression that fails gives no row and is logged
SELECT 6 / units, item FROM orders EMIT CHANGES;
INSERT INTO orders (item, units) VALUES ('nut', 0);
--@rows:
--@logged: division by zero

--@test: a push query starts at the end unless it is told otherwise; a pull query stops there
INSERT INTO orders (id) VALUES ('a');
SELECT id FROM orders EMIT CHANGES;
INSERT INTO orders (id) VALUES ('b');
--@rows: ["b"]
SELECT id FROM orders;
INSERT INTO orders (id) VALUES ('c');
--@rows: ["a"], ["b"]
SET 'auto.offset.reset'='earliest';
SELECT id FROM orders EMIT CHANGES LIMIT 2;
--@rows: ["a"], ["b"]

--@test: table functions run in lock-step
SELECT UCASE(EXPLODE(tags)), EXPLODE(SPLIT(item, '-')), units FROM orders EMIT CHANGES;
INSERT INTO orders (item, units, tags) VALUES ('x-y-z', 1, ARRAY['a', 'b']);
INSERT INTO orders (units) VALUES (2);
--@produce: orders | a | null
--@rows: ["A","x",1], ["B","y",1], [null,"z",1]

--@test: PARTITION BY the item of a table function
CREATE STREAM tagged AS SELECT EXPLODE(tags) AS tag, id FROM orders PARTITION BY tag;
INSERT INTO orders (id, tags) VALUES ('o', ARRAY['a', 'b']);
--@consume: TAGGED | a | {"ID":"o"}
--@consume: TAGGED | b | {"ID":"o"}

--@test: PARTITION BY a column moves the old key to the end of the value
CREATE STREAM out AS SELECT * FROM orders PARTITION BY units;
INSERT INTO orders (id, units) VALUES ('a', 258);
INSERT INTO orders (id) VALUES ('b');
--@consume: OUT | \x00\x00\x01\x02 | {"ITEM":null,"ADDRESS":null,"TAGS":null,"ID":"a"}
ASSERT VALUES out (units, id) VALUES (NULL, 'b');

--@test: PARTITION BY an expression of the key keeps tombstones
CREATE STREAM out AS SELECT * FROM orders PARTITION BY UCASE(id);
--@produce: orders | a | null
ASSERT NULL VALUES out (ksql_col_0) KEY ('A');

--@test: a record without a value gets no key from value columns
CREATE STREAM out AS SELECT * FROM orders PARTITION BY IFNULL(item, 'none');
CREATE STREAM mixed AS SELECT * FROM orders PARTITION BY CONCAT(id, item);
CREATE STREAM pair WITH (KEY_FORMAT='JSON') AS SELECT id, IFNULL(units, 0) AS n, item FROM orders PARTITION BY id, n;
--@produce: orders | a | null
--@consume: OUT | null | null
--@consume: MIXED | null | null
--@consume: PAIR | {"ID":"a","N":null} | null

--@test: a key of several NULLs is written, read and copied
CREATE STREAM out WITH (KEY_FORMAT='JSON') AS SELECT item, units, id FROM orders PARTITION BY item, units;
CREATE STREAM copy WITH (KEY_FORMAT='DELIMITED') AS SELECT * FROM out;
CREATE SOURCE TABLE last (item STRING PRIMARY KEY, units INT PRIMARY KEY, id STRING) WITH (KAFKA_TOPIC='OUT', FORMAT='JSON');
INSERT INTO orders (id) VALUES ('a');
INSERT INTO out (id) VALUES ('b');
--@consume: OUT | {"ITEM":null,"UNITS":null} | {"ID":"a"}
--@consume: OUT | {"ITEM":null,"UNITS":null} | {"ID":"b"}
--@consume: COPY | , | {"ID":"a"}
SELECT * FROM last;
--@rows: [null,null,"b"]

--@test: TRY makes only its part NULL
SELECT COALESCE(TRY(PARSE_DATE(item, 'yyyy-MM-dd')), PARSE_DATE(item, 'd/M/yyyy')), STRUCT(text := item, n := TRY(CAST(item AS INT)))
  FROM orders WHERE TRY(CAST(id AS INT)) IS NULL EMIT CHANGES;
INSERT INTO orders (id, item) VALUES ('a', '3/1/1970');
--@rows: [2,{"TEXT":"3/1/1970","N":null}]
SELECT id, SUM(IFNULL(TRY(CAST(item AS INT)), 10)) FROM orders GROUP BY id EMIT CHANGES;
INSERT INTO orders (id, item) VALUES ('a', '4/1/1970');
--@rows: ["a",10]
--@logged:
INSERT INTO orders (tags) VALUES (ARRAY['a', CAST(1 / 0 AS STRING)]);
--@refused: division by zero

--@test: INSERT and ASSERT without a list of columns take the keys first
CREATE STREAM seats (guest STRING, hall STRING KEY, meal STRING, seat STRING KEY) WITH (KAFKA_TOPIC='seats', FORMAT='JSON');
INSERT INTO seats VALUES ('east', '4b', 'Ida', 'fish');
INSERT INTO seats (hall, seat, guest) VALUES ('west', '1a', 'Max');
--@consume: seats | {"HALL":"east","SEAT":"4b"} | {"GUEST":"Ida","MEAL":"fish"}
ASSERT VALUES seats VALUES ('west', '1a', 'Max', NULL);

--@test: PARTITION BY several expressions
CREATE STREAM out AS SELECT * FROM orders PARTITION BY item, units;
--@refused: The key format KAFKA only supports a single column. Use another format, for example WITH (KEY_FORMAT='JSON')
CREATE STREAM out WITH (KEY_FORMAT='JSON') AS SELECT id, address->city, units FROM orders PARTITION BY units, address->city;
INSERT INTO orders (id, units) VALUES ('a', 1);
--@consume: OUT | {"UNITS":1,"CITY":null} | {"ID":"a"}

--@test: PARTITION BY NULL, and a new key after that
CREATE STREAM keyless WITH (KEY_FORMAT='NONE') AS SELECT id, item FROM orders PARTITION BY NULL;
CREATE STREAM keyed AS SELECT * FROM keyless PARTITION BY item;
INSERT INTO orders (id, item) VALUES ('a', 'nut');
--@consume: KEYLESS | null | {"ID":"a","ITEM":"nut"}
--@consume: KEYED | nut | {"ID":"a"}

--@test: a row that leaves the filter of a table is deleted
CREATE TABLE latest (id STRING PRIMARY KEY, units INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
SELECT units, id FROM latest WHERE units > 1 EMIT CHANGES;
INSERT INTO latest VALUES ('a', 1);
INSERT INTO latest VALUES ('a', 2);
INSERT INTO latest VALUES ('a', 0);
INSERT INTO latest VALUES ('a', 3);
--@produce: orders | a | null
--@produce: orders | null | {"units":5}
--@logged: a row of a table needs one
--@rows: [2,"a"], -[null,"a"], [3,"a"], -[null,"a"]

--@test: EXPLAIN shows the columns that are decoded, and changes nothing
EXPLAIN CREATE STREAM out AS SELECT id, item FROM orders WHERE units > 1;
--@answer: > [ SOURCE ] | stream ORDERS | Reads: ITEM, UNITS
--@answer: Sub-topology: 0
CREATE STREAM out AS SELECT * FROM orders;
EXPLAIN csas_out_0;
--@answer: > [ SINK ] | topic OUT

--@test: mistakes
CREATE STREAM out AS SELECT item FROM orders;
--@refused: Key missing from projection. Add ID
CREATE STREAM out AS SELECT id FROM orders;
--@refused: no value columns
CREATE STREAM out AS SELECT id, id AS again, item FROM orders;
--@refused: write AS_VALUE(ID)
CREATE STREAM out AS SELECT *, ROWTIME FROM orders;
--@refused: Reserved column name
CREATE STREAM out AS SELECT * FROM orders LIMIT 1;
--@refused: cannot have a LIMIT
CREATE TABLE out AS SELECT * FROM orders;
--@refused: use CREATE STREAM AS SELECT
CREATE STREAM out WITH (KAFKA_TOPIC='orders') AS SELECT * FROM orders;
--@refused: would read its own output
SELECT *, item FROM orders;
--@refused: :11: Duplicate column name `ITEM`
SELECT NULL FROM orders;
--@refused: CAST(NULL AS type)
SELECT address.city FROM orders;
--@refused: write ADDRESS->FIELD
SELECT untis FROM orders;
--@refused: :8: Column 'UNTIS' cannot be resolved. Did you mean UNITS?
SELECT units->* FROM orders;
--@refused: needs a STRUCT
SELECT WINDOWSTART FROM orders;
--@refused: needs a WINDOW clause
SELECT * FROM orders WHERE units;
--@refused: BOOLEAN
SELECT * FROM orders WHERE EXPLODE(tags) = 'a';
--@refused: EXPLODE
SELECT * FROM orders PARTITION BY MAP('a' := 1) EMIT CHANGES;
--@refused: cannot contain a MAP

--@test: advice for habits from other databases
SELECT id FROM orders WHERE item = "nut";
--@refused: a string needs 'single quotes'
SELECT units * 2 AS twice FROM orders WHERE twice > 2;
--@refused: alias TWICE of SELECT. Repeat its expression.
SELECT id FROM orders WHERE COUNT(*) > 2 GROUP BY id EMIT CHANGES;
--@refused: in HAVING
SELECT UPPER(id) FROM orders;
--@refused: Did you mean UCASE?
SELECT SUBSTR(id, 2) FROM orders;
--@refused: Did you mean SUBSTRING?
SELECT CAST(units AS LONG) FROM orders;
--@refused: BIGINT

--@test: GREATEST and LEAST write a DECIMAL with the scale of the chosen argument
CREATE STREAM bids (k INT KEY, low DECIMAL(3, 1), high DECIMAL(5, 3)) WITH (KAFKA_TOPIC='bids', FORMAT='JSON');
CREATE TABLE kept AS SELECT k, LEAST(MAX(low), MAX(high)) AS least, RANDOM() < 2 AS stored FROM bids GROUP BY k;
CREATE TABLE grouped AS SELECT GREATEST(low, high) AS most, COUNT(*) AS n FROM bids GROUP BY GREATEST(low, high);
INSERT INTO bids VALUES (1, 4.5, 4.5);
INSERT INTO bids VALUES (1, 1.5, 4.5);
--@consume: KEPT | 1 | {"LEAST":4.5,"STORED":true}
SELECT least FROM kept;
--@rows: [4.5]
SELECT * FROM grouped;
--@rows: [4.500,2]
