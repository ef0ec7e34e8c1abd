-- S0-42: COUNT(*) and COUNT_DISTINCT(LOCATION): 4 and 3
-- Erratum E7: the query needs EMIT CHANGES
RUN SCRIPT 'data/movements.sql';
SELECT PERSON, COUNT(*), COUNT_DISTINCT(LOCATION) FROM MOVEMENTS GROUP BY PERSON EMIT CHANGES;
--> "robin", 1, 1
--> "robin", 2, 2
--> "robin", 3, 3
--> "robin", 4, 3
