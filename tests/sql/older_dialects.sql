-- Statements as they appear in talks and in KSQL 5: they work, or the error says what to write instead.
CREATE STREAM ratings (user_id INT, widget_weight_g INT) WITH (KAFKA_TOPIC='ratings', VALUE_FORMAT='JSON');
CREATE TABLE customers (customer_id STRING PRIMARY KEY, id INT) WITH (KAFKA_TOPIC='customers', VALUE_FORMAT='JSON');

--@test: an aggregate is a table
--@expected.error: io.confluent.ksql.util.KsqlException
--@expected.message: Please use CREATE TABLE AS SELECT
CREATE STREAM x AS SELECT user_id, COUNT(*) FROM ratings WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY user_id;

--@test: the errors lead to a correct join
SELECT * FROM ratings LEFT JOIN customers ON r.user_id = c.id;
--@refused: as in RATINGS R
SELECT * FROM ratings r LEFT JOIN customers ON r.user_id = c.id;
--@refused: as in CUSTOMERS C
SELECT * FROM ratings r LEFT JOIN customers c ON r.user_id = c.id;
--@refused: Write C.CUSTOMER_ID instead of C.ID
SELECT * FROM ratings r LEFT JOIN customers c ON r.user_id = c.customer_id;
--@refused: Write CAST(R.USER_ID AS STRING) = C.CUSTOMER_ID
SELECT * FROM ratings r LEFT JOIN customers c ON CAST(r.user_id AS STRING) = c.customer_id;
--@refused: Add EMIT CHANGES
SELECT * FROM ratings r LEFT JOIN customers c ON CAST(r.user_id AS STRING) = c.ROWKEY EMIT CHANGES;

--@test: columns that the records do not have
SELECT * FROM ratings WHERE weight_g > 120;
--@refused: Did you mean WIDGET_WEIGHT_G?
SELECT * FROM ratings WHERE colour = 'RED';
--@refused: The columns are USER_ID, WIDGET_WEIGHT_G.

--@test: an aggregate needs EMIT CHANGES
--@expected.message: Pull queries don't support GROUP BY clauses. Add EMIT CHANGES
SELECT COUNT(*) FROM ratings GROUP BY user_id;

--@test: the property KEY and WindowStart()
CREATE STREAM rekeyed WITH (VALUE_FORMAT='AVRO') AS SELECT * FROM ratings PARTITION BY user_id;
CREATE TABLE latest WITH (KAFKA_TOPIC='REKEYED', VALUE_FORMAT='AVRO', KEY='user_id');
SELECT WindowStart(), COUNT(*) FROM ratings WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY user_id EMIT CHANGES;
INSERT INTO ratings (ROWTIME, user_id, widget_weight_g) VALUES (1500, 1, 2);
--@rows: [1000,1]
ASSERT TABLE latest (user_id INT PRIMARY KEY, widget_weight_g INT);
ASSERT VALUES latest VALUES (1, 2);
