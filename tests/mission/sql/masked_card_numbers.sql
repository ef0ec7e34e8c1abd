-- S4-04: CREATE STREAM customerNoCC: the topic has no card numbers
RUN SCRIPT 'data/card_holders.sql';
CREATE STREAM customerNoCC AS SELECT ID, NAME FROM customer;
--$ millrace consume CUSTOMERNOCC --exit-at-end
--> {"ID":1,"NAME":"Ada"}
--> {"ID":2,"NAME":"Bo"}
--> {"ID":3,"NAME":"Cy"}
