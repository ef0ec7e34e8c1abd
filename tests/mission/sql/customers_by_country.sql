-- S4-05: customersByCountry: UK 2, Germany 1
-- Erratum E1: an aggregate needs CREATE TABLE, as the error says
RUN SCRIPT 'data/card_holders.sql';
CREATE STREAM customersByCountry AS SELECT country, COUNT(*) AS customerCount FROM customer
  WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY country;
--! CREATE TABLE
CREATE TABLE customersByCountry AS SELECT country, COUNT(*) AS customerCount FROM customer
  WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY country;
SELECT country, customerCount FROM customersByCountry;
--> "UK", 2
--> "Germany", 1
