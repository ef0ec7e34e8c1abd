-- S1-27: RATINGS_BY_CLUB_STATUS counts for each minute
-- Erratum E8: the name has no _1MIN, and the unnamed count is KSQL_COL_0
RUN SCRIPT 'ratings_with_customers.sql';
-- An unknown customer has no status, and NULL cannot be the key of a row. So the query says what to do with such ratings.
CREATE TABLE RATINGS_BY_CLUB_STATUS AS SELECT CLUB_STATUS, COUNT(*) FROM RATINGS_WITH_CUSTOMER_DATA
  WINDOW TUMBLING (SIZE 1 MINUTES) WHERE CLUB_STATUS IS NOT NULL GROUP BY CLUB_STATUS;
--$ head -1 data/ratings.txt | millrace produce ratings --avro --timestamp 1594050420000 --allow-expired
SELECT * FROM RATINGS_BY_CLUB_STATUS_1MIN;
--! RATINGS_BY_CLUB_STATUS\b
SELECT CLUB_STATUS, TIMESTAMPTOSTRING(WINDOWSTART, 'HH:mm', 'UTC'), KSQL_COL_0 FROM RATINGS_BY_CLUB_STATUS;
--> "bronze", "15:46", 1
--> "platinum", "15:46", 3
--> "platinum", "15:47", 1
