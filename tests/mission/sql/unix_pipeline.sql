-- S3-02: cat < in.txt | grep "ksql" | tr a-z A-Z > out.txt, as a query
-- Open: the file connectors; millrace produce and consume take their place
-- The input is this file.
--$ millrace produce in < unix_pipeline.sql
CREATE STREAM in_txt (line VARCHAR) WITH (KAFKA_TOPIC='in', VALUE_FORMAT='KAFKA');
CREATE STREAM out_txt AS SELECT UCASE(line) FROM in_txt WHERE line LIKE '%ksql%';
--$ diff <(millrace consume OUT_TXT --exit-at-end) <(cat < unix_pipeline.sql | grep "ksql" | tr a-z A-Z) && echo equal
--> equal
