-- S1-25: RATINGS LEFT JOIN CUSTOMERS
-- Erratum E2: the slide declares no aliases and joins by the wrong key; the workshop's condition is used
RUN SCRIPT 'data/customers.sql';
RUN SCRIPT 'data/ratings.sql';
CREATE TABLE CUSTOMERS (CUSTOMER_ID VARCHAR PRIMARY KEY) WITH (KAFKA_TOPIC='asgard.demo.CUSTOMERS', VALUE_FORMAT='AVRO');
CREATE STREAM RATINGS_WITH_CUSTOMER_DATA AS SELECT * FROM RATINGS LEFT JOIN CUSTOMERS ON R.ID=C.ID;
--! Declare an alias.*RATINGS R
CREATE STREAM RATINGS_WITH_CUSTOMER_DATA WITH (KAFKA_TOPIC='ratings-enriched') AS
  SELECT C.CUSTOMER_ID, R.RATING_ID, R.STARS, C.FIRST_NAME + ' ' + C.LAST_NAME AS FULL_NAME, C.CLUB_STATUS
  FROM RATINGS R LEFT JOIN CUSTOMERS C ON CAST(R.USER_ID AS STRING) = C.CUSTOMER_ID;
-- An unknown customer has no name.
SELECT * FROM RATINGS_WITH_CUSTOMER_DATA;
--> "3", 5313, 4, "Merilyn Doughartie", "platinum"
--> "2", 5314, 3, "Bo Lind", "platinum"
--> "9", 5315, 1, null, null
--> "1", 5316, 2, "Ada Okafor", "bronze"
--> "3", 5317, 1, "Merilyn Doughartie", "platinum"
