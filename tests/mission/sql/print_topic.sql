-- S1-18: PRINT ratings shows the rating events
-- Open: the datagen connector; the events come from a file
RUN SCRIPT 'data/ratings.sql';
--$ millrace sql $SQL -e 'PRINT ratings FROM BEGINNING LIMIT 1;'
--~ Value format: AVRO.*"rating_id":5313,"user_id":3,"stars":4,"route_id":6975,"rating_time":1519304105213,"channel":"web"
