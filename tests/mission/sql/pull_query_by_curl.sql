-- S0-47: curl posts a pull query to /query
-- Erratum E4: the slide's quoting and answer are a sketch; the answer is an array with a header and rows
RUN SCRIPT 'data/person_movements.sql';
--$ curl -s -X POST $SQL/query -H 'Content-Type: application/vnd.ksql.v1+json; charset=utf-8' \
--    -d "{\"ksql\": \"SELECT UNIQUE_LOCATIONS FROM PERSON_MOVEMENTS WHERE ROWKEY='robin';\"}"
--~ ^\[{"header":{.*"schema":"`UNIQUE_LOCATIONS` BIGINT"}},\s{"row":{"columns":\[3]}}]$
