-- Tests of the functions in sql_functions.c, for `millrace sql test --extension-dir DIR`.

--@test: REPEAT
CREATE STREAM ratings (stars INT) WITH (KAFKA_TOPIC='ratings', FORMAT='JSON');
CREATE STREAM bars AS SELECT REPEAT('*', stars) AS bar FROM ratings;
INSERT INTO ratings VALUES (3);
INSERT INTO ratings VALUES (0);
ASSERT VALUES bars VALUES ('***');
ASSERT VALUES bars VALUES ('');

--@test: WEIGHTED_AVG of a table forgets a row that is replaced
CREATE TABLE lots (id INT PRIMARY KEY, item STRING, price DOUBLE, units INT) WITH (KAFKA_TOPIC='lots', FORMAT='JSON');
CREATE TABLE prices AS SELECT item, WEIGHTED_AVG(price, units) AS price FROM lots GROUP BY item;
INSERT INTO lots VALUES (1, 'tea', 10, 1);
INSERT INTO lots VALUES (2, 'tea', 2, 3);
INSERT INTO lots VALUES (1, 'rum', 10, 1);
ASSERT VALUES prices VALUES ('tea', 10);
ASSERT VALUES prices VALUES ('tea', 4);
ASSERT VALUES prices VALUES ('tea', 2);
ASSERT VALUES prices VALUES ('rum', 10);

--@test: WEIGHTED_AVG of two sessions that merge
CREATE STREAM trades (item STRING KEY, price DOUBLE, units INT) WITH (KAFKA_TOPIC='trades', FORMAT='JSON');
CREATE TABLE prices AS SELECT item, WEIGHTED_AVG(price, units) AS price
  FROM trades WINDOW SESSION (1 SECOND, GRACE PERIOD 5 SECONDS) GROUP BY item EMIT FINAL;
INSERT INTO trades (ROWTIME, item, price, units) VALUES (0, 'tea', 10, 1);
INSERT INTO trades (ROWTIME, item, price, units) VALUES (2000, 'tea', 2, 3);
INSERT INTO trades (ROWTIME, item, price, units) VALUES (1000, 'tea', 6, 4);
INSERT INTO trades (ROWTIME, item, price, units) VALUES (60000, 'tea', 1, 1);
ASSERT VALUES prices (item, price) VALUES ('tea', 5);
