-- S0-35: A push query streams the heavy widgets
-- Erratum E5: the column is WIDGET_WEIGHT_G, as the error says
RUN SCRIPT 'data/widgets.sql';
SELECT * FROM WIDGETS WHERE WEIGHT_G > 120;
--! line 1:29.*WIDGET_WEIGHT_G
SELECT * FROM WIDGETS WHERE WIDGET_WEIGHT_G > 120 EMIT CHANGES;
--> "2020-02-14T12:19:21Z", "aa-102", "w01", "acme94", 18, 121, "BLUE"
--> "2020-02-14T12:19:23Z", "aa-101", "w01", "acme95", 26, 150, "RED"
