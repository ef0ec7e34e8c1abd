-- S3-10: A table becomes a stream of changes, and that stream a table again
--$ printf '%s:1\n' Gwen Matthias Gwen Viktor | millrace produce talks --key-separator :
CREATE STREAM talks (speaker VARCHAR KEY, room INT) WITH (KAFKA_TOPIC='talks', VALUE_FORMAT='DELIMITED');
CREATE TABLE counts AS SELECT speaker, COUNT(*) FROM talks GROUP BY speaker;
--$ millrace consume COUNTS --exit-at-end -f '%k %s\n'
--> Gwen 1
--> Matthias 1
--> Gwen 2
--> Viktor 1
CREATE SOURCE TABLE rebuilt (speaker VARCHAR PRIMARY KEY, n BIGINT) WITH (KAFKA_TOPIC='COUNTS', VALUE_FORMAT='DELIMITED');
SELECT * FROM rebuilt;
--> "Gwen", 2
--> "Matthias", 1
--> "Viktor", 1
