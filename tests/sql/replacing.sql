-- CREATE OR REPLACE with new fields and columns. The state that exists was written without them.
CREATE STREAM trips (id STRING KEY, cab STRING, km INT, tip INT) WITH (KAFKA_TOPIC='trips', VALUE_FORMAT='JSON');
CREATE TABLE cabs (id STRING PRIMARY KEY, car STRUCT<make STRING, seats INT>, owner STRING, __deleted BOOLEAN)
  WITH (KAFKA_TOPIC='cabs', VALUE_FORMAT='JSON');

--@test: a table gets a field and a column that are not last, twice
CREATE TABLE fleet WITH (VALUE_FORMAT='AVRO') AS SELECT * FROM cabs;
INSERT INTO cabs VALUES ('a', STRUCT(make := 'Kia', seats := 4), 'Ida', false);
CREATE OR REPLACE TABLE cabs (id STRING PRIMARY KEY, car STRUCT<make STRING, km BIGINT, seats INT>, owner STRING,
  city STRING, __deleted BOOLEAN) WITH (KAFKA_TOPIC='cabs', VALUE_FORMAT='JSON');
CREATE OR REPLACE TABLE fleet WITH (VALUE_FORMAT='AVRO') AS SELECT * FROM cabs;
INSERT INTO cabs VALUES ('b', STRUCT(make := 'VW', km := 90, seats := 7), 'Jon', 'Oslo', true);
CREATE OR REPLACE TABLE cabs (id STRING PRIMARY KEY, zip INT, car STRUCT<red BOOLEAN, make STRING, km BIGINT, seats INT>,
  owner STRING, city STRING, __deleted BOOLEAN) WITH (KAFKA_TOPIC='cabs', VALUE_FORMAT='JSON');
CREATE OR REPLACE TABLE fleet WITH (VALUE_FORMAT='AVRO') AS SELECT * FROM cabs;
INSERT INTO cabs (id, zip, car) VALUES ('c', 5, STRUCT(red := true));
--@restart
SELECT id, zip, car->red, car->make, car->km, car->seats, owner, city, __deleted FROM fleet;
--@rows: ["a",null,null,"Kia",null,4,"Ida",null,false], ["b",null,null,"VW",90,7,"Jon","Oslo",true], ["c",5,true,null,null,null,null,null,null]
--@logged:

--@test: the state of an aggregate gets a field inside an array
CREATE STREAM seen (id STRING KEY, car STRUCT<make STRING>) WITH (KAFKA_TOPIC='seen', VALUE_FORMAT='JSON');
CREATE TABLE lists AS SELECT id, COLLECT_LIST(car) AS cars, COUNT(*) AS n FROM seen GROUP BY id;
INSERT INTO seen VALUES ('a', STRUCT(make := 'Kia'));
CREATE OR REPLACE STREAM seen (id STRING KEY, car STRUCT<km INT, make STRING>) WITH (KAFKA_TOPIC='seen', VALUE_FORMAT='JSON');
CREATE OR REPLACE TABLE lists AS SELECT id, COLLECT_LIST(car) AS cars, COUNT(*) AS n FROM seen GROUP BY id;
INSERT INTO seen VALUES ('a', STRUCT(km := 3, make := 'VW'));
SELECT cars, n FROM lists;
--@rows: [[{"KM":null,"MAKE":"Kia"},{"KM":3,"MAKE":"VW"}],2]

--@test: a stream-table join selects a column of the rows that it has stored
CREATE STREAM rides AS SELECT t.cab, km FROM trips t JOIN cabs c ON t.cab = c.id;
INSERT INTO cabs (id, owner) VALUES ('a', 'Ida');
CREATE OR REPLACE STREAM rides AS SELECT t.cab, owner, km, tip FROM trips t JOIN cabs c ON t.cab = c.id;
--@answer: CSAS_RIDES_0
INSERT INTO trips VALUES ('1', 'a', 12, 3);
--@consume: RIDES | a | {"OWNER":"Ida","KM":12,"TIP":3}

--@test: a stream-stream join selects a column of a record in its window
CREATE STREAM fares (id STRING KEY, eur INT) WITH (KAFKA_TOPIC='fares', VALUE_FORMAT='JSON');
CREATE STREAM paid AS SELECT t.id, eur FROM trips t JOIN fares f WITHIN 1 HOUR ON t.id = f.id;
INSERT INTO trips VALUES ('1', 'a', 12, 3);
CREATE OR REPLACE STREAM paid AS SELECT t.id, eur, tip FROM trips t JOIN fares f WITHIN 1 HOUR ON t.id = f.id;
INSERT INTO fares VALUES ('1', 20);
--@consume: PAID | 1 | {"EUR":20,"TIP":3}

--@test: the left table of a foreign-key join gets a column
CREATE TABLE drivers (name STRING PRIMARY KEY, cab STRING) WITH (KAFKA_TOPIC='drivers', VALUE_FORMAT='JSON');
CREATE TABLE shifts AS SELECT name, owner FROM drivers d JOIN cabs c ON d.cab = c.id;
INSERT INTO cabs (id, owner, __deleted) VALUES ('a', 'Ida', false);
INSERT INTO drivers VALUES ('Ole', 'a');
CREATE OR REPLACE TABLE drivers (name STRING PRIMARY KEY, age INT, cab STRING) WITH (KAFKA_TOPIC='drivers', VALUE_FORMAT='JSON');
CREATE OR REPLACE TABLE shifts AS SELECT name, age, owner, __deleted FROM drivers d JOIN cabs c ON d.cab = c.id;
SELECT * FROM shifts;
--@rows: ["Ole",null,"Ida",false]
INSERT INTO drivers VALUES ('Pia', 30, 'a');
INSERT INTO cabs (id, owner) VALUES ('a', 'Jon');
SELECT * FROM shifts;
--@rows: ["Ole",null,"Jon",null], ["Pia",30,"Jon",null]
--@logged:

--@test: what stays fixed
CREATE STREAM rides AS SELECT t.id, km FROM trips t JOIN cabs c ON t.id = c.id;
CREATE OR REPLACE STREAM rides AS SELECT t.id, km FROM trips t LEFT JOIN cabs c ON t.id = c.id;
--@refused: joins cannot change
CREATE OR REPLACE TABLE cabs (id STRING PRIMARY KEY, car STRUCT<seats INT, make STRING>, owner STRING, __deleted BOOLEAN)
  WITH (KAFKA_TOPIC='cabs', VALUE_FORMAT='JSON');
--@refused: can only be added
CREATE OR REPLACE TABLE cabs (id STRING PRIMARY KEY, car STRUCT<make STRING, seats BIGINT>, owner STRING, __deleted BOOLEAN)
  WITH (KAFKA_TOPIC='cabs', VALUE_FORMAT='JSON');
--@refused: can only be added
CREATE STREAM line WITH (VALUE_FORMAT='DELIMITED') AS SELECT id, tip FROM trips;
CREATE OR REPLACE STREAM line WITH (VALUE_FORMAT='DELIMITED') AS SELECT id, km, tip FROM trips;
--@refused: only be added at the end
CREATE STREAM wire WITH (VALUE_FORMAT='PROTOBUF') AS SELECT id, STRUCT(b := tip) AS s FROM trips;
CREATE OR REPLACE STREAM wire WITH (VALUE_FORMAT='PROTOBUF') AS SELECT id, STRUCT(a := km, b := tip) AS s FROM trips;
--@refused: only be added at the end
CREATE OR REPLACE STREAM wire WITH (VALUE_FORMAT='PROTOBUF') AS SELECT id, STRUCT(b := tip, a := km) AS s FROM trips;
