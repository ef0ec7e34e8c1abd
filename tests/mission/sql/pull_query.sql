-- S0-45: A pull query by ROWKEY prints one row and "Query terminated"
RUN SCRIPT 'data/person_movements.sql';
--$ millrace sql $SQL -e "SELECT LOCATION_CHANGES, UNIQUE_LOCATIONS FROM PERSON_MOVEMENTS WHERE ROWKEY='robin';"
--~ ^\W*LOCATION_CHANGES\W+UNIQUE_LOCATIONS\W+4\W+3\W+Query terminated$
