-- S0-34: CREATE STREAM widgets_red AS SELECT ... WHERE colour='RED'
-- Erratum E5: the talk's sample event has no colour; ours has one
RUN SCRIPT 'data/widgets.sql';
CREATE STREAM widgets_red AS SELECT * FROM widgets WHERE colour='RED';
SELECT widget_weight_g, colour FROM widgets_red;
--> 100, "RED"
--> 150, "RED"
