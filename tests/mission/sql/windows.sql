-- S0-43: TUMBLING, HOPPING and SESSION windows, with late records
-- The record at 8 s is late but within the grace period, and connects two sessions. The one at 2 s is too late.
--$ printf 'robin:%s\n' 1000 14000 8000 61000 2000 62000 | millrace produce visits --key-separator :
CREATE STREAM visits (person VARCHAR KEY, ts BIGINT) WITH (KAFKA_TOPIC='visits', VALUE_FORMAT='DELIMITED', TIMESTAMP='ts');
CREATE TABLE tumbled AS SELECT person, COUNT(*) FROM visits
  WINDOW TUMBLING (SIZE 10 SECONDS, RETENTION 1 DAY, GRACE PERIOD 10 SECONDS) GROUP BY person;
CREATE TABLE hopped AS SELECT person, COUNT(*) FROM visits
  WINDOW HOPPING (SIZE 10 SECONDS, ADVANCE BY 5 SECONDS, RETENTION 1 DAY, GRACE PERIOD 10 SECONDS) GROUP BY person;
CREATE TABLE sessions AS SELECT person, COUNT(*) FROM visits
  WINDOW SESSION (10 SECONDS, RETENTION 1 DAY, GRACE PERIOD 10 SECONDS) GROUP BY person;
SELECT * FROM tumbled;
--> "robin", 0, 10000, 2
--> "robin", 10000, 20000, 1
--> "robin", 60000, 70000, 2
SELECT * FROM hopped;
--> "robin", 0, 10000, 2
--> "robin", 5000, 15000, 2
--> "robin", 10000, 20000, 1
--> "robin", 55000, 65000, 2
--> "robin", 60000, 70000, 2
SELECT * FROM sessions;
--> "robin", 1000, 14000, 3
--> "robin", 61000, 62000, 2
